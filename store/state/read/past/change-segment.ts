/**
 * Some consecutive changes of the index, by key. Their numbers lie in one array outside the
 * heap, where each change links to the one before it of the same key.
 */
import { OrderedMap } from '../../../../base/collections/ordered-map';
import { bytesId } from '../../../../base/encoding/bytes';
import type { LoggedChange } from '../../../mvcc';

/** The keys from one `bytesId` to another, and their changes after `revision` up to `upTo`. */
interface ChangeQuery {
  readonly from: string;
  readonly to: string | undefined;
  readonly revision: number;
  readonly upTo: number;
}

/** A version in the history. */
export interface VersionName {
  readonly id: string;
  readonly main: number;
  readonly sub: number;
}

// The positions of a change's numbers.
const MAIN = 0;
const PREVIOUS_MAIN = 1;
const PREVIOUS_SUB = 2;
const EARLIER = 3;
const FIELDS = 4;
const NONE = -1;
/** What the heap needs for a key beside its bytes, and for an empty segment. */
const OVERHEAD_BYTES = { key: 64, segment: 512 } as const;

/** A segment only grows, in the order of revisions. */
export class ChangeSegment {
  lastRevision = 0;
  /** The memory that it takes, once it is trimmed. */
  bytes: number = OVERHEAD_BYTES.segment;
  /** Where the newest change of each key is. */
  readonly #newest = new OrderedMap<string, number>(compareIds);
  #numbers = new Float64Array(FIELDS);
  #length = 0;

  add({ key, main, previousMain, previousSub }: LoggedChange): void {
    const id = bytesId(key);
    const at = this.#length;
    if (at === this.#numbers.length) this.#resize(2 * at);
    const earlier = this.#newest.get(id) ?? NONE;
    const numbers = this.#numbers;
    numbers[at + MAIN] = main;
    numbers[at + PREVIOUS_MAIN] = previousMain;
    numbers[at + PREVIOUS_SUB] = previousSub;
    numbers[at + EARLIER] = earlier;
    this.#newest.set(id, at);
    this.#length += FIELDS;
    this.lastRevision = main;
    this.bytes += FIELDS * numbers.BYTES_PER_ELEMENT;
    if (earlier === NONE) this.bytes += id.length + OVERHEAD_BYTES.key;
  }

  /** Frees the room for further changes. */
  trim(): void {
    this.#resize(this.#length);
  }

  /**
   * Adds to `found` the versions that were visible at the revision, and that one of these changes
   * has replaced. Stops after `keysMax` keys, and returns where the searched keys end.
   */
  findVersions(query: ChangeQuery, keysMax: number, found: VersionName[]): string | undefined {
    const { revision, upTo } = query;
    let keys = 0;
    for (const [id, newest] of this.#newest.entries(query)) {
      if (keys++ === keysMax) return id;
      let first = NONE;
      for (let at = newest; this.#isAfter(at, revision); at = this.#get(at, EARLIER)) first = at;
      if (first === NONE || this.#isAfter(first, upTo)) continue;
      const main = this.#get(first, PREVIOUS_MAIN);
      if (main <= revision) found.push({ id, main, sub: this.#get(first, PREVIOUS_SUB) });
    }
    return query.to;
  }

  #isAfter(at: number, revision: number): boolean {
    return at !== NONE && this.#get(at, MAIN) > revision;
  }

  #get(at: number, field: number): number {
    return this.#numbers[at + field] as number;
  }

  #resize(length: number): void {
    const numbers = new Float64Array(length);
    numbers.set(this.#numbers.subarray(0, this.#length));
    this.#numbers = numbers;
  }
}

/** The order of keys, for their `bytesId`. */
export function compareIds(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
