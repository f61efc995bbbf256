/**
 * A simulated run in which members of `startRaftNode` must catch up with a steady writer. After
 * power cuts and partitions, one member returns from a long outage, or a new one joins. The limits
 * are scaled down, so that a snapshot takes several times as long as the log in memory lasts.
 */
import { isRaftError } from '../../../raft/errors';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { EmbeddedCluster } from '../../../raft/test-support/embedded-cluster';
import {
  CatchUpCheck,
  SNAPSHOT_BEGUN,
  snapshotKey,
  type CatchUpVerdict,
  type MemberPosition,
} from '../../fault-injection/check/catch-up-check';

const BOUNDS = { withinMs: 45_000, lagMs: 500, snapshotsMax: 1 };
/** 40 kB a second. */
const COMMAND = 'c'.repeat(1_000);
const WRITE_EVERY_MS = 25;
/** A snapshot takes 4 s. */
const STATE = 's'.repeat(140_000);
const LIMITS = {
  snapshotEveryEntries: 20,
  memoryLogBytes: 10_000,
  snapshotStream: { chunkBytesMax: 4_000, bytesPerSecond: 35_000 },
};
const FAULTS = 6;

/** The verdict, and how many snapshots the members began to receive. */
export async function runCatchUpSeed(
  seed: string,
): Promise<CatchUpVerdict & { snapshots: number }> {
  const cluster = new EmbeddedCluster(seed);
  const { simulator, network, founders, lives } = cluster;
  const random = simulator.random.fork('run');
  const retainedLogBytes = random.pick([0, 0, 30_000, 'auto'] as const);
  const received: string[] = [];
  const lastSnapshots = new Map<string, string>();
  const machine = { apply: () => undefined, snapshot: () => STATE, restore: () => undefined };
  const start = async (name: string): Promise<void> => {
    const info: Logger['info'] = (message, fields) => {
      if (message !== SNAPSHOT_BEGUN || lastSnapshots.get(name) === snapshotKey(fields)) return;
      lastSnapshots.set(name, snapshotKey(fields));
      received.push(name);
    };
    const logger = { ...nullLogger, info };
    await cluster.start(name, { ...LIMITS, retainedLogBytes, machine, logger });
  };
  const leader = (): string => cluster.roles()[0];
  const writeFor = async (ms: number): Promise<void> => {
    for (let leftMs = ms; leftMs > 0; leftMs -= WRITE_EVERY_MS) {
      cluster.at(leader()).propose(COMMAND).catch(ignoreRaftError);
      await simulator.runFor(WRITE_EVERY_MS);
    }
  };
  const sample = (): MemberPosition[] =>
    [...lives].map(([name, { member }]) => {
      const { term, appliedIndex } = member.status();
      return { name, term, appliedIndex, snapshots: received.filter((x) => x === name).length };
    });

  for (const name of founders) await start(name);
  for (let i = 1; i <= FAULTS; i++) {
    await writeFor(random.below(1_000));
    const name = random.pick(founders);
    if (random.below(2) === 0) cluster.powerCut(name);
    else network.partition([name], founders);
    await writeFor(i === FAULTS ? 4_000 : random.below(1_000));
    network.heal();
    if (!lives.has(name)) await start(name);
  }
  const check = new CatchUpCheck(BOUNDS, simulator.nowMs, sample());
  const isJoining = random.below(2) === 0;
  if (isJoining) await start('x');
  for (let round = 0; ; round++) {
    // Adding is repeated, since there may be no leader yet.
    if (isJoining && round % 20 === 0) {
      cluster.at(leader()).addMember('x', 'x:1', { learner: true }).catch(ignoreRaftError);
    }
    await writeFor(100);
    const verdict = check.see(simulator.nowMs, sample());
    if (verdict !== undefined) return { ...verdict, snapshots: received.length };
  }
}

function ignoreRaftError(error: unknown): void {
  if (!isRaftError(error)) throw error;
}
