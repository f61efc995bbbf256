/** Finds the versions of another store that are too large to keep, or to write again. */
import { bytesId } from '../../../base/encoding/bytes';
import { storeError } from '../../errors';
import { STORE_LIMITS } from '../../limits';
import { describeKey } from '../../mvcc';
import { VALUE_BYTES_MAX } from './snapshot-format';

/** More than a record adds to its key and value. */
const FIELDS_BYTES = 64;

interface Large {
  readonly description: string;
  readonly isTooLarge: boolean;
}

/** Sees each change in order. A version that is not kept may have any size. */
export class ForeignSizes {
  readonly #requestBytesMax: number;
  /** The first revision whose previous versions are kept. */
  readonly #keptFrom: number;
  /** By key, the latest versions that are large. */
  readonly #latest = new Map<string, Large>();
  readonly #keptVersions: string[] = [];
  #isRejected = false;

  constructor(requestBytesMax: number, keptFrom: number) {
    this.#requestBytesMax = requestBytesMax;
    this.#keptFrom = keptFrom;
  }

  /** Whether to store a change. Once {@link finish} must fail, it only collects names. */
  admit(main: number, key: Uint8Array, value: Uint8Array | undefined): boolean {
    if (this.#latest.size > 0) this.#supersede(main, bytesId(key));
    const bytes = key.length + (value?.length ?? 0);
    const isTooLarge =
      key.length > STORE_LIMITS.keyBytesMax || bytes + FIELDS_BYTES > VALUE_BYTES_MAX;
    if (value !== undefined && (isTooLarge || bytes > this.#requestBytesMax)) {
      const name = describeKey(Uint8Array.of(0, ...key.subarray(0, 200))).replace(/^\w+ /, '');
      this.#latest.set(bytesId(key), { description: `${name} (${bytes} bytes)`, isTooLarge });
      this.#isRejected ||= isTooLarge && main >= this.#keptFrom;
    }
    return !isTooLarge && !this.#isRejected;
  }

  /** The keys that one request could not write again, each with its size. */
  finish(): readonly string[] {
    const latest = [...this.#latest.values()];
    const tooLarge = latest.filter((each) => each.isTooLarge).map((each) => each.description);
    tooLarge.push(...this.#keptVersions);
    if (tooLarge.length === 0) return latest.map(({ description }) => description);
    throw storeError(
      'STORE_TOO_LARGE',
      `The limits are ${STORE_LIMITS.keyBytesMax} bytes for a key and ${VALUE_BYTES_MAX} for a ` +
        `value. Too large: ${tooLarge.join(', ')}. Delete such a key in etcd. To drop old ` +
        'versions, compact etcd, or restore without history by a --bump-revision above 0',
    );
  }

  #supersede(main: number, id: string): void {
    const previous = this.#latest.get(id);
    this.#latest.delete(id);
    if (previous?.isTooLarge !== true || main < this.#keptFrom) return;
    this.#keptVersions.push(`an old version of ${previous.description}`);
    this.#isRejected = true;
  }
}
