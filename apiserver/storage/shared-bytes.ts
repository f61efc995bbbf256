/**
 * What `managedFields` costs the watch cache (K54). The fields that somebody owns are a third to a
 * half of an object's bytes, and the same in all objects made from one template. So the longest
 * `fieldsV1` of an object is kept once for all that have it; put together again it is the very
 * bytes that were read.
 *
 *   {…"managedFields":[{…"fieldsV1":{…},"manager":…}]…}
 *   own                              ^ shared, then own again
 */
import { equalBytes } from '../../base/encoding/bytes';

/** Bytes in two parts, the second of which others may have too. */
export interface SplitBytes {
  /** By themselves they are JSON too: the object with that `fieldsV1` empty. */
  readonly own: Uint8Array;
  /** Where in `own` the shared part is to be put in. */
  readonly at: number;
  readonly shared: Uint8Array;
}

const start = Buffer.from('"fieldsV1":{');
/** Names come in order; within the fields no name is just that, since all have a prefix. */
const end = Buffer.from('},"manager":');

/** Below this the bookkeeping would cost as much as it saves. */
const sharedBytesMin = 512;
/** Most objects of a kind come from few templates. */
const placesMax = 1024;

/** The bytes as they were. */
export function joinBytes({ own, at, shared }: SplitBytes): Uint8Array {
  const json = new Uint8Array(own.length + shared.length);
  json.set(own.subarray(0, at));
  json.set(shared, at);
  json.set(own.subarray(at), at + shared.length);
  return json;
}

/** The parts that objects of one resource share. */
export class SharedParts {
  /** By their hash; a place is taken by whoever came last, so this never grows without end. */
  readonly #places = new Map<number, Uint8Array>();

  /** Splits the bytes of an object; undefined if there is nothing worth sharing. */
  split(json: Uint8Array): SplitBytes | undefined {
    const bytes = Buffer.from(json.buffer, json.byteOffset, json.length);
    let [at, length] = [0, 0];
    for (let next = bytes.indexOf(start); next !== -1; next = bytes.indexOf(start, next + 1)) {
      const from = next + start.length;
      const to = bytes.indexOf(end, from);
      if (to - from > length) [at, length] = [from, to - from];
    }
    if (length < sharedBytesMin) return undefined;
    const own = new Uint8Array(json.length - length);
    own.set(json.subarray(0, at));
    own.set(json.subarray(at + length), at);
    return { own, at, shared: this.#shared(json.subarray(at, at + length)) };
  }

  #shared(bytes: Uint8Array): Uint8Array {
    const place = hashOf(bytes) % placesMax;
    const known = this.#places.get(place);
    if (known !== undefined && equalBytes(known, bytes)) return known;
    const copy = bytes.slice();
    this.#places.set(place, copy);
    return copy;
  }
}

/** Looks at every seventh byte: what is the same is compared in full anyway. */
function hashOf(bytes: Uint8Array): number {
  let hash = bytes.length;
  for (let i = 0; i < bytes.length; i += 7) hash = (Math.imul(hash, 31) + (bytes[i] ?? 0)) | 0;
  return hash >>> 0;
}
