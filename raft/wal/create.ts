/**
 * Creates the log of a member that has never started but has restored state. The log starts after
 * that state, as if a snapshot had been installed (R41 to R44).
 */
import type { Index, SnapshotMeta } from '../core';
import { openWal, type WalOptions } from './wal';

/** Creates a log in a directory that holds none; it is durable when this resolves. */
export async function createLog(options: WalOptions, snapshot: SnapshotMeta): Promise<void> {
  const wal = await openWal({ ...options, durableAppliedIndex: 0 as Index });
  const { index, term } = snapshot;
  await wal.installSnapshot(snapshot, { term, vote: undefined, commitIndex: index });
  await wal.close();
}
