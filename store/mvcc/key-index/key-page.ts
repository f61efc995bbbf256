/**
 * Some neighbouring keys of the index, in order. Their common prefix is stored once, the rest of
 * each lies in one byte array, and each has an entry of 64 bytes in another. No key is an object.
 */
import { bytePool } from '../../../base/encoding/byte-pool';
import { copyRange, EMPTY_BYTES } from '../../../base/encoding/bytes';

/** The fields of an entry in `numbers`. The first is 0 for a deleted key that still has history. */
export const MAIN = 0;
export const CREATE = 1;
export const VERSION = 2;
/** The key's newest version in the history queue; 0 for none. */
export const HISTORY = 3;
export const ENTRY_NUMBERS = 8;

/** The fields of an entry in `words`. The hash takes four. */
export const HASH = 8;
export const SUB = 12;
export const BYTES = 13;
export const LEASE = 14;
const SUFFIX_END = 15;
export const ENTRY_WORDS = 16;

/** A full page grows by this many entries, and by a quarter of its suffixes. */
const GROWTH_ENTRIES = 32;
/** What the heap needs for a page and its arrays. */
const OVERHEAD_BYTES = 700;

const keyPool = bytePool();

/** The content of a page. */
export interface PageImage {
  readonly prefix: Uint8Array;
  readonly suffixes: Uint8Array;
  readonly entries: Uint8Array;
  /** Ends the use of the image, so that its page may change in place again. */
  readonly release?: () => void;
}

/** An entry that {@link KeyPage.refill} copies. */
export interface MovedEntry {
  readonly key: Uint8Array;
  readonly words: Int32Array;
  readonly at: number;
}

/** A page changes in place, so that the lists of leases can name it. */
export class KeyPage {
  /** No key of this page is below it, and every key of the page before is. */
  low: Uint8Array;
  length = 0;
  /** How many of its keys are not deleted. */
  live = 0;
  /** No key was created or deleted here after this revision. */
  keySetRevision = 0;
  /** No deleted key here has a lower `HISTORY`. */
  oldestDeleted = Infinity;
  numbers = new Float64Array(0);
  /** A second view on the bytes of `numbers`. */
  words = new Int32Array(0);
  #prefix = EMPTY_BYTES;
  #suffixes = EMPTY_BYTES;
  /** The images that refer to the arrays. With any, those are copied before they change. */
  #images = 0;

  constructor(low: Uint8Array) {
    this.low = low;
  }

  /** Takes over an image whose entries have a buffer of their own. The owner sets the counters. */
  static from({ prefix, suffixes, entries }: PageImage): KeyPage {
    const page = new KeyPage(EMPTY_BYTES);
    page.#prefix = prefix;
    page.#suffixes = suffixes;
    page.#setEntries(entries.buffer as ArrayBuffer);
    page.length = page.words.length / ENTRY_WORDS;
    return page;
  }

  get suffixBytes(): number {
    return this.#startOf(this.length);
  }

  get memoryBytes(): number {
    const keyBytes = this.low.length + this.#prefix.length + this.#suffixes.length;
    return this.words.byteLength + keyBytes + OVERHEAD_BYTES;
  }

  /** The position of a key, or else the complement of the position that it would take. */
  search(key: Uint8Array): number {
    const prefix = this.#prefix;
    const shared = sharedLength(key, prefix, 0);
    if (shared < prefix.length) {
      return (key[shared] ?? -1) < (prefix[shared] as number) ? ~0 : ~this.length;
    }
    // Not `firstWhere`: this stops at a match, and every read and write of a key runs it.
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.#compare(middle, key);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  /** How many keys are below this one. */
  countBelow(key: Uint8Array): number {
    const at = this.search(key);
    return at < 0 ? ~at : at;
  }

  /** A copy of a key, in pooled memory (R94). */
  keyAt(at: number): Uint8Array {
    const suffixes = this.#suffixes;
    const start = this.#startOf(at);
    const end = this.#startOf(at + 1);
    let to = this.#prefix.length;
    const key = keyPool(to + end - start);
    key.set(this.#prefix);
    for (let from = start; from < end; from++) key[to++] = suffixes[from] as number;
    return key;
  }

  /** Call it before an entry changes. */
  own(): void {
    if (this.#images === 0) return;
    this.#images = 0;
    this.#suffixes = this.#suffixes.slice();
    this.#setEntries(this.words.slice().buffer);
  }

  /** Inserts a key with an entry of zeros. */
  insert(at: number, key: Uint8Array): void {
    const shared = sharedLength(key, this.#prefix, 0);
    if (shared < this.#prefix.length) this.refill(this.entries(), shared);
    this.own();
    const length = key.length - this.#prefix.length;
    const start = this.#startOf(at);
    const end = this.suffixBytes;
    this.#makeRoom(end + length);
    const { words } = this;
    const first = at * ENTRY_WORDS;
    // The room after the last entry holds zeros.
    if (at < this.length) {
      this.#suffixes.copyWithin(start + length, start, end);
      words.copyWithin(first + ENTRY_WORDS, first, this.length * ENTRY_WORDS);
      words.fill(0, first, first + ENTRY_WORDS);
    }
    copyRange(key, this.#prefix.length, key.length, this.#suffixes, start);
    words[first + SUFFIX_END] = start;
    this.length += 1;
    for (let word = first + SUFFIX_END; word < this.length * ENTRY_WORDS; word += ENTRY_WORDS) {
      words[word] = (words[word] as number) + length;
    }
  }

  /** The entries that `keeps` selects. They stay valid while this page is only refilled. */
  entries(keeps?: (at: number) => boolean): MovedEntry[] {
    const entries: MovedEntry[] = [];
    for (let at = 0; at < this.length; at++) {
      if (keeps?.(at) !== false) entries.push({ key: this.keyAt(at), words: this.words, at });
    }
    return entries;
  }

  /** Replaces all entries, in new arrays. The owner sets the counters. */
  refill(entries: readonly MovedEntry[], prefixMax = Infinity): void {
    const first = entries[0]?.key ?? EMPTY_BYTES;
    const last = entries.at(-1)?.key ?? EMPTY_BYTES;
    const shared = Math.min(sharedLength(first, last, 0), prefixMax);
    const suffixes = new Uint8Array(entries.reduce((sum, { key }) => sum + key.length - shared, 0));
    const words = new Int32Array(entries.length * ENTRY_WORDS);
    let end = 0;
    let to = 0;
    for (const { key, words: source, at } of entries) {
      for (let from = shared; from < key.length; from++) suffixes[end++] = key[from] as number;
      for (let word = 0; word < SUFFIX_END; word++) {
        words[to++] = source[at * ENTRY_WORDS + word] as number;
      }
      words[to++] = end;
    }
    this.#prefix = new Uint8Array(first.subarray(0, shared));
    this.#suffixes = suffixes;
    this.#setEntries(words.buffer);
    this.#images = 0;
    this.length = entries.length;
  }

  /** The present content, which later changes of the page leave alone until it is released. */
  image(): PageImage {
    let shared: Int32Array | undefined = this.words;
    this.#images += 1;
    return {
      prefix: this.#prefix,
      suffixes: this.#suffixes.subarray(0, this.suffixBytes),
      entries: new Uint8Array(this.words.buffer, 0, 4 * ENTRY_WORDS * this.length),
      release: () => {
        if (shared === this.words) this.#images -= 1;
        shared = undefined;
      },
    };
  }

  #startOf(at: number): number {
    return at === 0 ? 0 : (this.words[(at - 1) * ENTRY_WORDS + SUFFIX_END] as number);
  }

  /** Compares an entry's key with one that has the prefix. */
  #compare(at: number, key: Uint8Array): number {
    const suffixes = this.#suffixes;
    const end = this.#startOf(at + 1);
    let own = this.#startOf(at);
    let other = this.#prefix.length;
    for (; own < end && other < key.length; own++, other++) {
      const difference = (suffixes[own] as number) - (key[other] as number);
      if (difference !== 0) return difference;
    }
    return end - own - (key.length - other);
  }

  #makeRoom(suffixBytes: number): void {
    if (this.length * ENTRY_WORDS === this.words.length) {
      const words = new Int32Array((this.length + GROWTH_ENTRIES) * ENTRY_WORDS);
      words.set(this.words);
      this.#setEntries(words.buffer);
    }
    if (suffixBytes > this.#suffixes.length) {
      const suffixes = new Uint8Array(Math.ceil(1.25 * suffixBytes) + 4 * GROWTH_ENTRIES);
      suffixes.set(this.#suffixes);
      this.#suffixes = suffixes;
    }
  }

  #setEntries(buffer: ArrayBuffer): void {
    this.numbers = new Float64Array(buffer);
    this.words = new Int32Array(buffer);
  }
}

/** The length of the common prefix, of which `known` bytes need no comparison. */
export function sharedLength(a: Uint8Array, b: Uint8Array, known: number): number {
  const end = Math.min(a.length, b.length);
  let at = known;
  while (at < end && a[at] === b[at]) at += 1;
  return at;
}
