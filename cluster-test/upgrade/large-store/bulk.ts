/** Incompressible values that make a store large, and what each key must hold. */
import { createHash, randomBytes } from 'node:crypto';
import { fromUtf8 } from '../../../base/encoding/bytes';
import type { StoreClient } from '../../../runtime/store-entry';
import type { KeyState } from '../../fault-injection/check';

const VALUES_PER_MIB = 4;
const VALUE_BYTES = 2 ** 20 / VALUES_PER_MIB;

/** A value as a history records it: the bulk by its hash, and any other as text. */
export function describeValue(value: Uint8Array): string {
  if (value.length < VALUE_BYTES) return fromUtf8(value);
  return createHash('sha256').update(value).digest('hex');
}

/** A fixed number of keys, which are written in turn. */
export class Bulk {
  readonly #store: StoreClient;
  readonly #keys: number;
  /** By key, the hash of the last value that was acknowledged. */
  readonly #hashes = new Map<string, string>();
  #written = 0;

  constructor(store: StoreClient, mib: number) {
    this.#store = store;
    this.#keys = Math.ceil(mib) * VALUES_PER_MIB;
  }

  /** Creates the next keys, or overwrites the oldest once all exist. */
  async write(mib: number): Promise<void> {
    for (let done = 0; done < mib; done++) {
      await Promise.all(Array.from({ length: VALUES_PER_MIB }, () => this.#writeNext()));
    }
  }

  /** The keys that a member's state lacks, or has with another value. */
  wrongKeysIn(state: ReadonlyMap<string, KeyState>): readonly string[] {
    const wrong = [...this.#hashes].filter(([key, hash]) => state.get(key)?.value !== hash);
    return wrong.map(([key]) => key);
  }

  async #writeNext(): Promise<void> {
    const key = `/bulk/${this.#written++ % this.#keys}`;
    const value = randomBytes(VALUE_BYTES);
    await this.#store.put(key, value);
    this.#hashes.set(key, describeValue(value));
  }
}
