/** Reads the single keys of one transaction, without keeping heartbeats waiting (S9). */
import type { KeyValue, Revision } from '../../kv';
import type { RangeReader } from './range-reader';

/** A few milliseconds of reading and checking. */
const BYTES_PER_TURN = 1024 * 1024;

/** Looks up a key, at the latest revision by default. */
export type PacedGet = (key: Uint8Array, revision?: Revision) => Promise<KeyValue | undefined>;

/** Small values are read at once. After many bytes, the event loop takes a turn. */
export function pacedGet(ranges: Pick<RangeReader, 'get'>): PacedGet {
  let bytes = 0;
  return async (key, revision) => {
    const yields = bytes >= BYTES_PER_TURN;
    const { keyValue } = await ranges.get(key, revision, yields);
    bytes = (yields ? 0 : bytes) + (keyValue?.value.length ?? 0);
    return keyValue;
  };
}
