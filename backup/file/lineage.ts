/**
 * The history that a backup is of (S91). Each election has a random ID, which stands for one
 * sequence of entries (R73). So logs with an entry of the same election are equal up to it.
 */
import { crc32 } from '../../base/encoding/crc32';
import type { Index, Term } from '../../raft';
import type { TermStart } from '../../raft/core/lineage';
import { decodeHistory, encodeHistory } from '../../raft/transport/codec';
import { decodeSnapshotHeader } from '../../store/state';
import type { SnapshotReading } from '../../store/wire';

/** A log up to `index`. */
export interface BackupLineage {
  readonly index: number;
  /** Newest first, from the term of that entry on. Older ones are unknown. Never empty. */
  readonly starts: readonly TermStart[];
}

const CRC_BYTES = 4;

/** Undefined if the term of the entry at `index` is older than all of `starts`. */
export function lineageAt(index: number, starts: readonly TermStart[]): BackupLineage | undefined {
  const earlier = starts.filter((start) => start.index <= index);
  return earlier.length === 0 ? undefined : { index, starts: earlier };
}

/** Undefined if the member is of 0.10.0 or older, which sends none. */
export function lineageOfReading({
  header,
  history,
}: Pick<SnapshotReading, 'header' | 'history'>): BackupLineage | undefined {
  if (history === undefined || history.length === 0) return undefined;
  const { index } = decodeSnapshotHeader('a snapshot', header).applied;
  return lineageAt(index, decodeHistory(history).starts);
}

/** For a temporary copy of a store, whose own election the original never sees. */
export function beforeLastElection({ starts }: BackupLineage): BackupLineage | undefined {
  return lineageAt((starts[0]?.index ?? 0) - 1, starts);
}

/** Whether `newer` is known to have all entries of `older`. */
export function isAncestor(older: BackupLineage, newer: BackupLineage): boolean {
  const start = newer.starts.find(({ index }) => index <= older.index);
  return older.index <= newer.index && start !== undefined && start.id === older.starts[0]?.id;
}

/** Whether both know one election, so that neither being an ancestor proves a fork. */
export function shareElection(a: BackupLineage, b: BackupLineage): boolean {
  const ids = new Set(a.starts.map(({ id }) => id));
  return b.starts.some(({ id }) => ids.has(id));
}

/** With a checksum of its own, because it is read without the rest of the file. */
export function encodeLineage({ index, starts }: BackupLineage): Uint8Array {
  const term = (starts[0]?.term ?? 0) as Term;
  const position = { commitIndex: index as Index, commitTerm: term };
  const history = encodeHistory({ term, isLeader: false, ...position, starts });
  const bytes = Buffer.concat([history, Buffer.alloc(CRC_BYTES)]);
  bytes.writeUInt32BE(crc32(history) >>> 0, history.length);
  return bytes;
}

/** Undefined for any other bytes. */
export function decodeLineage(bytes: Buffer): BackupLineage | undefined {
  if (bytes.length <= CRC_BYTES) return undefined;
  const history = bytes.subarray(0, -CRC_BYTES);
  if (crc32(history) >>> 0 !== bytes.readUInt32BE(history.length)) return undefined;
  const { commitIndex, starts } = decodeHistory(history);
  return lineageAt(commitIndex, starts);
}
