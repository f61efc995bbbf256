/**
 * Reduces the memory that `managedFields` takes in the watch cache (K54). It is a third to a half
 * of an object's bytes, and is identical in objects created from one template. So each object's
 * longest `fieldsV1` is stored once and shared. Rejoining yields exactly the original bytes.
 *
 *   {…"managedFields":[{…"fieldsV1":{…},"manager":…}]…}
 *   own                              ^ shared, then own again
 */
import { equalBytes } from '../../base/encoding/bytes';
import { endOfValue } from '../machinery/json-bytes';

/** An object's bytes, split into its own part and a part that other objects may share. */
export interface SplitBytes {
  /** Valid JSON by itself: the object with that `fieldsV1` empty. */
  readonly own: Uint8Array;
  /** The offset in `own` at which the shared part belongs. */
  readonly at: number;
  readonly shared: Uint8Array;
}

const start = Buffer.from('"fieldsV1":{');
/**
 * `manager` follows `fieldsV1` in sorted order, and cannot occur in it, where names are prefixed.
 * This is only a guess: an entry may lack its manager, and a custom resource may use both names.
 */
const end = Buffer.from('},"manager":');

/** Below this the bookkeeping would cost as much as it saves. */
const sharedBytesMin = 512;
/** The most shared parts that are remembered. Most objects of a kind come from few templates. */
const placesMax = 1024;

/** Restores the original bytes. */
export function joinBytes({ own, at, shared }: SplitBytes): Uint8Array {
  const json = new Uint8Array(own.length + shared.length);
  json.set(own.subarray(0, at));
  json.set(shared, at);
  json.set(own.subarray(at), at + shared.length);
  return json;
}

/** The parts that objects of one resource share. */
export class SharedParts {
  /** By hash. A colliding part replaces the earlier one, which bounds the map. */
  readonly #places = new Map<number, Uint8Array>();

  /** Splits the bytes of an object; undefined if there is nothing worth sharing. */
  split(json: Uint8Array): SplitBytes | undefined {
    const bytes = Buffer.from(json.buffer, json.byteOffset, json.length);
    let at = 0;
    let length = 0;
    for (let next = bytes.indexOf(start); next !== -1; next = bytes.indexOf(start, next + 1)) {
      const from = next + start.length;
      const to = bytes.indexOf(end, from);
      if (to - from > length) [at, length] = [from, to - from];
    }
    if (length < sharedBytesMin) return undefined;
    const shared = this.#shared(json, at, length);
    if (shared === undefined) return undefined;
    const own = new Uint8Array(json.length - length);
    own.set(json.subarray(0, at));
    own.set(json.subarray(at + length), at);
    return { own, at, shared };
  }

  /** Undefined unless the part is the whole inside of one object. */
  #shared(json: Uint8Array, at: number, length: number): Uint8Array | undefined {
    const bytes = json.subarray(at, at + length);
    const place = hashOf(bytes) % placesMax;
    const known = this.#places.get(place);
    if (known !== undefined && equalBytes(known, bytes)) return known;
    if (endOfValue(json, at - 1) !== at + length + 1) return undefined;
    const copy = bytes.slice();
    this.#places.set(place, copy);
    return copy;
  }
}

/** Samples every seventh byte. That is enough, because a match is compared in full. */
function hashOf(bytes: Uint8Array): number {
  let hash = bytes.length;
  for (let i = 0; i < bytes.length; i += 7) hash = (Math.imul(hash, 31) + (bytes[i] ?? 0)) | 0;
  return hash >>> 0;
}
