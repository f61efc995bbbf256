/**
 * Rereads a whole state to find corruption that the check at open does not cover or that arose
 * later, including keys that a corrupt LevelDB block hides without an error. It runs a snapshot
 * export through the checks of a snapshot receiver.
 */
import { hash128ToHex } from '../../../base/encoding/hash128';
import type { StoreError } from '../../errors';
import { corrupt } from '../../mvcc';
import { ReceivedRecords } from '../snapshot/received-records';
import { SnapshotStreamParser } from '../snapshot/snapshot-format';
import type { StateExport } from '../snapshot/state-export';

/** Half a millisecond of work between two pauses. */
const PIECE_BYTES = 64 * 1024;

/** Verifies and closes `source`. Resolves with the bytes read, or fails with `STORE_CORRUPT`. */
export async function scrubState(
  source: StateExport,
  location: string,
  pause: (bytes: number) => Promise<void>,
): Promise<number> {
  const refuse = (what: string): StoreError => corrupt(location, what);
  const { applied } = await source.meta();
  const records = new ReceivedRecords(applied, { location, refuse });
  const parser = new SnapshotStreamParser();
  let bytes = 0;
  try {
    for (;;) {
      const piece = await source.next(PIECE_BYTES);
      if (piece === undefined) break;
      for (const item of parser.take(piece)) {
        if (item.kind === 'end') records.end(item.counts);
        else records.add(item.key, item.value);
      }
      bytes += piece.length;
      await pause(piece.length);
    }
    const [found, expected] = [records.stateHash, applied.stateHash].map(hash128ToHex);
    if (found !== expected) {
      throw refuse(`state hash mismatch: got ${String(found)}, expected ${String(expected)}`);
    }
    return bytes;
  } finally {
    source.close();
  }
}
