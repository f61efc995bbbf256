/**
 * What a seed of catching up draws, on top of a busy seed's faults. The limits are scaled down, so
 * that a snapshot takes several times as long as the log in memory lasts under the steady writes.
 */
import { SeededRandom } from '../../../base/ports/random';
import { RAFT_DEFAULTS } from '../../../raft';
import type { Fault } from './fault';
import { drawSwarm, RETAINED_BYTES, type Swarm } from './swarm';

/** The pause of the steady writer. It writes 40 kB a second, into a state of 100 to 200 kB. */
export const STEADY_PAUSE_MS = 20;
/** At this rate a snapshot takes 3 to 6 s, while the log in memory lasts a quarter of a second. */
const SNAPSHOT_BYTES_PER_SECOND = 35_000;
const LOG_BYTES = 10_000;
const REBUILD_MS = 4_000;
const SAFETY_MS = 12_000;
const OUTAGE_MS = 4_000;
/** With so many damaged values, the member notices one at its start. */
const FLIPS = 40;

/** Draws the swarm of a seed such as `catch-up.17`; undefined for any other seed. */
export function drawCatchUpSwarm(seed: string): Swarm | undefined {
  if (!seed.startsWith('catch-up.')) return undefined;
  const swarm = drawSwarm(`none.${seed}`);
  const random = new SeededRandom(`${seed}/swarm`);
  const isCorrupt = random.below(3) === 0;
  const retainedBytes = random.pick(RETAINED_BYTES);
  const { maxUncommittedBytes } = RAFT_DEFAULTS;
  return {
    ...swarm,
    catchUp: { victim: random.pick(['r1', 'r2', 'r3']), isCorrupt, rebuildMs: REBUILD_MS },
    size: random.pick([3, 3, 5]),
    damageable: [],
    churnEveryMs: 0,
    raft: { ...swarm.raft, tickMs: 30, maxUncommittedBytes },
    walSegmentBytes: 16 * 1024,
    retention: {
      catchUpEntries: 5,
      releaseEveryEntries: 10,
      releaseEveryBytes: LOG_BYTES,
      retainedBytes,
    },
    snapshotStream: { chunkBytesMax: 4_000, bytesPerSecond: SNAPSHOT_BYTES_PER_SECOND },
    flushEveryEntries: 10,
    safetyMs: SAFETY_MS,
    faultEveryMs: random.pick([1_000, 3_000]),
    weights: { ...swarm.weights, blackout: 0 },
    clients: 1,
    watchers: 1,
    keys: 100,
    valueBytes: 1_000,
    thinkMs: 100,
  };
}

/** The faults that leave the victim far behind, or with a corrupt state, when all are healed. */
export function lastFaults({ catchUp, safetyMs }: Swarm): readonly Fault[] {
  if (catchUp === undefined) return [];
  const common = { member: catchUp.victim, lastsMs: safetyMs };
  if (!catchUp.isCorrupt) return [{ ...common, kind: 'kill', atMs: safetyMs - OUTAGE_MS }];
  return Array.from({ length: FLIPS }, (_, i) => {
    return { ...common, kind: 'engineRot', atMs: safetyMs - 100, where: i / FLIPS, bit: i % 8 };
  });
}
