/**
 * Rereads a whole state to find corruption that the check at open does not cover or that arose
 * later. It runs an export, which compares the records with the index, through the checks of a
 * snapshot receiver.
 */
import { addHash128, emptyHash128 } from '../../../base/encoding/hash128';
import type { StoreError } from '../../errors';
import { corrupt, hashPair, type IndexReader } from '../../mvcc';
import { isVisible } from '../read/change-scan';
import { ReceivedRecords } from '../snapshot/received-records';
import { SnapshotStreamParser, type StreamRecord } from '../snapshot/snapshot-format';
import type { StateExport } from '../snapshot/state-export';

/** Half a millisecond of work between two pauses. */
const PIECE_BYTES = 64 * 1024;

/** Verifies and closes `source`. Resolves with the bytes read, or fails with `STORE_CORRUPT`. */
export async function scrubState(
  source: StateExport,
  index: IndexReader,
  location: string,
  pause: (bytes: number) => Promise<void>,
): Promise<number> {
  const refuse = (what: string): StoreError => corrupt(location, what);
  const { applied } = await source.meta();
  const records = new ReceivedRecords(applied, { location, refuse });
  const parser = new SnapshotStreamParser();
  const keysHash = emptyHash128();
  const add = (record: StreamRecord): void => {
    const change = records.add(record);
    if (change === undefined || !isVisible(index, change, applied.revision)) return;
    addHash128(keysHash, hashPair(change.lendPair(), change.sub));
  };
  let bytes = 0;
  try {
    for (;;) {
      const piece = await source.next(PIECE_BYTES);
      if (piece === undefined) break;
      parser.take(piece, add);
      if (parser.counts !== undefined) records.end(parser.counts);
      bytes += piece.length;
      await pause(piece.length);
    }
    records.checkSums(keysHash);
    return bytes;
  } finally {
    source.close();
  }
}
