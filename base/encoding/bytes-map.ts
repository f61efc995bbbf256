/**
 * A map with keys of bytes, for hot paths with many short-lived keys. V8 interns each string that
 * becomes the key of a `Map`, which takes five times as long and leaves it in the old generation.
 */
import { bytesId, compareBytes } from './bytes';

interface Entry<Value> {
  readonly key: Uint8Array;
  value: Value;
}

/** The map keeps the keys that it is given, so their bytes must not change. */
export class BytesMap<Value> {
  /** A key whose hash another key has taken goes by its text, so chosen collisions cost little. */
  readonly #entries = new Map<number | string, Entry<Value>>();

  get size(): number {
    return this.#entries.size;
  }

  get(key: Uint8Array): Value | undefined {
    const entry = this.#entries.get(shortHash(key));
    if (entry === undefined || compareBytes(entry.key, key) === 0) return entry?.value;
    return this.#entries.get(bytesId(key))?.value;
  }

  /** Returns the value that it has replaced. */
  set(key: Uint8Array, value: Value): Value | undefined {
    let id: number | string = shortHash(key);
    let entry = this.#entries.get(id);
    if (entry !== undefined && compareBytes(entry.key, key) !== 0) {
      id = bytesId(key);
      entry = this.#entries.get(id);
    }
    const replaced = entry?.value;
    if (entry === undefined) this.#entries.set(id, { key, value });
    else entry.value = value;
    return replaced;
  }

  /** In the order in which their keys were first set. */
  values(): Value[] {
    return Array.from(this.#entries.values(), ({ value }) => value);
  }
}

/** FNV-1a, cut to the 30 bits that V8 holds without an allocation. */
export function shortHash(bytes: Uint8Array): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < bytes.length; at++) {
    hash = Math.imul(hash ^ (bytes[at] as number), 0x0100_0193);
  }
  return hash >> 2;
}
