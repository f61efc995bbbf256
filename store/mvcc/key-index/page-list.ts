/** The pages of the index in key order. It splits full pages, and joins those that have shrunk. */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { KeyRange } from '../../kv';
import type { StoreTuning } from '../../tuning';
import { ENTRY_NUMBERS, ENTRY_WORDS, HISTORY, KeyPage, LEASE, MAIN } from './key-page';
import { sharedLength, type MovedEntry } from './key-page';
import type { LeaseKeys } from './lease-keys';

/** The entries of a page from `from`, and before `to`. */
export interface PagePart {
  readonly page: KeyPage;
  readonly from: number;
  readonly to: number;
}

/** There is always a page, and the first one's `low` is empty. */
export class PageList {
  readonly pages: KeyPage[];
  readonly #leases: LeaseKeys;
  readonly #limits: StoreTuning['index'];
  #memoryBytes: number;

  constructor(leases: LeaseKeys, limits: StoreTuning['index'], pages: readonly KeyPage[] = []) {
    this.#leases = leases;
    this.#limits = limits;
    this.pages = pages.length > 0 ? [...pages] : [new KeyPage(EMPTY_BYTES)];
    for (const page of pages.slice(1)) page.low = new Uint8Array(page.keyAt(0));
    for (const page of pages) this.#recount(page);
    this.#memoryBytes = this.pages.reduce((sum, page) => sum + page.memoryBytes, 0);
  }

  /** What the pages take. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** The number of the page that has the key, or would have it. */
  numberOf(key: Uint8Array): number {
    const { pages } = this;
    let low = 0;
    let high = pages.length;
    // Every page between two others shares with the key what both of those share with it.
    let sharedLow = 0;
    let sharedHigh = 0;
    // The last page comes first, since keys that are written in order all belong there.
    for (let middle = high - 1; high - low > 1; middle = (low + high) >>> 1) {
      const bound = (pages[middle] as KeyPage).low;
      const shared = sharedLength(key, bound, Math.min(sharedLow, sharedHigh));
      const isAtOrAbove =
        shared === bound.length ||
        (shared < key.length && (key[shared] as number) > (bound[shared] as number));
      if (isAtOrAbove) {
        low = middle;
        sharedLow = shared;
      } else {
        high = middle;
        sharedHigh = shared;
      }
    }
    return low;
  }

  pageOf(key: Uint8Array): KeyPage {
    return this.pages[this.numberOf(key)] as KeyPage;
  }

  /** The parts that a range covers. No key may be inserted or pruned while they are used. */
  *partsOf({ start, end }: KeyRange, reverse = false): Generator<PagePart> {
    const first = this.numberOf(start);
    const last = end === undefined ? this.pages.length - 1 : this.numberOf(end);
    for (let done = 0; done <= last - first; done++) {
      const number = reverse ? last - done : first + done;
      const page = this.pages[number] as KeyPage;
      const from = number === first ? page.countBelow(start) : 0;
      const to = number === last && end !== undefined ? page.countBelow(end) : page.length;
      if (from < to) yield { page, from, to };
    }
  }

  /** See {@link KeyPage.insert}. */
  insert(page: KeyPage, at: number, key: Uint8Array): void {
    const before = page.memoryBytes;
    page.insert(at, key);
    this.#memoryBytes += page.memoryBytes - before;
  }

  /** Splits a full page, into which `key` is to be inserted at `at`. False if it has room. */
  splitIfFull(page: KeyPage, at: number, key: Uint8Array): boolean {
    const { pageKeys, pageKeyBytes } = this.#limits;
    const isFull = page.length >= pageKeys || (page.length > 1 && page.suffixBytes > pageKeyBytes);
    if (!isFull) return false;
    mark('index page split');
    const entries = page.entries();
    // Keys that come in order leave full pages behind.
    const moved = entries.splice(at === page.length ? at - 1 : page.length >>> 1);
    const next = new KeyPage(new Uint8Array((moved[0] as MovedEntry).key));
    next.keySetRevision = page.keySetRevision;
    this.pages.splice(this.numberOf(key) + 1, 0, next);
    this.#memoryBytes += next.memoryBytes;
    this.#refill(next, moved);
    this.#refill(page, entries);
    return true;
  }

  /**
   * Forgets the deleted keys whose history lies below `firstHistory`, in some pages. Returns
   * whether others may be left.
   */
  prune(firstHistory: number): boolean {
    const { pages } = this;
    let left = this.#limits.prunedPages;
    for (let number = 0; number < pages.length; number++) {
      const page = pages[number] as KeyPage;
      if (page.oldestDeleted >= firstHistory) continue;
      if (left-- === 0) return true;
      const { numbers } = page;
      const kept = page.entries(
        (at) =>
          numbers[at * ENTRY_NUMBERS + MAIN] !== 0 ||
          (numbers[at * ENTRY_NUMBERS + HISTORY] as number) >= firstHistory,
      );
      this.#refill(page, kept);
      this.#joinIfSmall(number);
      if (this.#joinIfSmall(number - 1)) number -= 1;
      // The page here may now be one that was not looked at.
      number -= 1;
    }
    return false;
  }

  /** Joins a page and the next one. */
  #joinIfSmall(number: number): boolean {
    const page = this.pages[number];
    const next = this.pages[number + 1];
    if (page === undefined || next === undefined) return false;
    const isEmpty = page.length === 0 || next.length === 0;
    if (!isEmpty && page.length + next.length > this.#limits.pageKeys / 2) return false;
    mark('index pages joined');
    page.keySetRevision = Math.max(page.keySetRevision, next.keySetRevision);
    const moved = next.entries();
    // Emptied first, so that a lease that tidies its pages meanwhile drops it.
    this.#refill(next, []);
    if (moved.length > 0) this.#refill(page, [...page.entries(), ...moved]);
    this.pages.splice(number + 1, 1);
    this.#memoryBytes -= next.memoryBytes;
    return true;
  }

  #refill(page: KeyPage, entries: readonly MovedEntry[]): void {
    const before = page.memoryBytes;
    page.refill(entries);
    this.#memoryBytes += page.memoryBytes - before;
    this.#recount(page);
  }

  #recount(page: KeyPage): void {
    const { numbers, words } = page;
    page.live = 0;
    page.oldestDeleted = Infinity;
    for (let at = 0; at < page.length; at++) {
      if (numbers[at * ENTRY_NUMBERS + MAIN] === 0) {
        const history = numbers[at * ENTRY_NUMBERS + HISTORY] as number;
        page.oldestDeleted = Math.min(page.oldestDeleted, history);
      } else {
        page.live += 1;
        this.#leases.notePage(words[at * ENTRY_WORDS + LEASE] as number, page);
      }
    }
  }
}
