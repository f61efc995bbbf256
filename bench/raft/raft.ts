/**
 * `npm run bench -- raft`: what Raft costs when things go wrong, in parts that can be run alone.
 * Each part prints its own lines; where a peer is named, it runs in the same part.
 */
import { cpus } from 'node:os';
import { benchBusy } from './busy';
import { benchCatchUp } from './catch-up';
import { benchElections } from './elections';
import { benchFailover } from './failover';
import type { RaftBenchOptions } from './options';
import { benchPartition } from './partition';
import { benchRestart } from './restart';
import { benchTransfer } from './transfer';
import { benchWalFlood } from './wal-flood';

/** The parts by name, in the order in which they run. */
export const RAFT_PARTS = {
  failover: benchFailover,
  busy: benchBusy,
  partition: benchPartition,
  restart: benchRestart,
  transfer: benchTransfer,
  'catch-up': benchCatchUp,
  elections: benchElections,
  'wal-flood': benchWalFlood,
} as const satisfies Record<string, (options: RaftBenchOptions) => Promise<void>>;

/** Runs parts, one after the other. */
export async function benchRaft(
  parts: readonly (keyof typeof RAFT_PARTS)[],
  options: RaftBenchOptions,
): Promise<void> {
  console.log(
    `raft: 3 servers, plaintext on loopback, synced; ${String(cpus().length)} CPUs, ` +
      `Node ${process.version}`,
  );
  for (const part of parts) {
    console.log(`\n${part}`);
    await RAFT_PARTS[part](options);
  }
}
