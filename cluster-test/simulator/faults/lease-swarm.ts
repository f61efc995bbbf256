/** What a seed of leases and locks draws, on top of a busy seed's limits. */
import { SeededRandom } from '../../../base/ports/random';
import { DEFAULT_LOG_RETENTION, RAFT_DEFAULTS } from '../../../raft';
import { drawSwarm, type FaultKind, type Swarm } from './swarm';

/** Each seed has one of these often, beside slow storage and its other faults. */
const FAILOVERS: readonly FaultKind[] = ['kill', 'powerCutAll', 'pause', 'isolate', 'transfer'];

/** The keys of all aligned leases together: more than one step of an expiry takes. */
const ALIGNED_KEYS_MAX = 1_500;

/** Draws the swarm of a seed such as `leases.17`; undefined for any other seed. */
export function drawLeaseSwarm(seed: string): Swarm | undefined {
  if (!seed.startsWith('leases.')) return undefined;
  const swarm = drawSwarm(`none.${seed}`);
  const random = new SeededRandom(`${seed}/swarm`);
  const weights = { ...swarm.weights, blackout: 0, slowEngine: 12, slowDisk: 4 };
  weights[random.pick(FAILOVERS)] += 2;
  const alignedMax = random.pick([3, 10, 30]);
  const { maxUncommittedBytes } = RAFT_DEFAULTS;
  return {
    ...swarm,
    leases: { choosers: 20, alignedMax, keysMax: random.pick([10, ALIGNED_KEYS_MAX / alignedMax]) },
    size: random.pick([1, 3]),
    damageable: [],
    churnEveryMs: 0,
    raft: { ...swarm.raft, tickMs: 30, maxUncommittedBytes },
    retention: random.pick([swarm.retention, DEFAULT_LOG_RETENTION]),
    periods: { leaseCheckpointMs: random.pick([1_000, 300_000, 300_000]), watchProgressMs: 5_000 },
    safetyMs: 30_000,
    faultEveryMs: random.pick([1_000, 2_000]),
    faultLastsMs: random.pick([1_000, 3_000]),
    weights,
    clients: 0,
    watchers: 0,
  };
}
