/**
 * Reads a whole state again (spec: store 6, points 1 to 3): what rots after the open check, or was
 * never covered by it, shows here, keys too that a damaged block of LevelDB hides without an error.
 * It is a snapshot that nobody receives: the same stream, and the same check as at its receiver.
 */
import { hash128ToHex } from '../../../base/encoding/hash128';
import type { StoreError } from '../../errors';
import { corrupt } from '../../mvcc';
import { ReceivedRecords } from '../snapshot/received-records';
import { SnapshotStreamParser } from '../snapshot/snapshot-format';
import type { StateExport } from '../snapshot/state-export';

/** Half a millisecond of work between two pauses. */
const PIECE_BYTES = 64 * 1024;

/** Takes over `source`. Resolves with the bytes read; `STORE_CORRUPT` for whatever is wrong. */
export async function scrubState(
  source: StateExport,
  location: string,
  pause: (bytes: number) => Promise<void>,
): Promise<number> {
  const refuse = (what: string): StoreError => corrupt(location, what);
  const records = new ReceivedRecords(source.applied, { location, refuse });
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
    const [found, expected] = [records.stateHash, source.applied.stateHash].map(hash128ToHex);
    if (found !== expected) {
      throw refuse(`state hash mismatch: got ${String(found)}, expected ${String(expected)}`);
    }
    return bytes;
  } finally {
    source.close();
  }
}
