/** Keeps a stream moving while its source skips compacted history, which a member retains (S71). */
import { concatBytes } from '../../../base/encoding/bytes';

/** The end of the stream so far that is held back, for that many stretches without a record. */
const HELD_BYTES = 256;

/**
 * Passes the bytes on, with one in place of each empty piece. Skipping gigabytes takes longer than
 * a client waits for a piece, and an empty one would end its download.
 */
export async function* withoutPauses(
  pieces: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, undefined> {
  let held: Uint8Array = new Uint8Array(0);
  for await (const piece of pieces) {
    const all = piece.length === 0 ? held : concatBytes(held, piece);
    const length = piece.length === 0 ? 1 : Math.max(0, all.length - HELD_BYTES);
    held = all.subarray(length);
    if (all.length > held.length) yield all.subarray(0, length);
  }
  if (held.length > 0) yield held;
}
