/**
 * The index in memory of all keys and their versions (docs/internals/keyspace.md). It has what a
 * write needs of the version that it replaces, so a write reads nothing. Pure.
 *
 * Changes come in the order of revisions. Readers name their revision, so the index may be ahead.
 */
import { emptyHash128, type Hash128 } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KeyValue, Revision } from '../../kv';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import type { ChangePosition, StoredRangeDelete } from '../change-record';
import { hashPair } from '../state-hash';
import { HistoryQueue, type HistoryImage, type RecordName } from './history-queue';
import { IndexReader } from './index-reader';
import { BYTES, CREATE, ENTRY_NUMBERS, ENTRY_WORDS, HASH, HISTORY, KeyPage } from './key-page';
import { LEASE, MAIN, SUB, VERSION, type PageImage } from './key-page';
import { LeaseKeys } from './lease-keys';
import { PageList, type PagePart } from './page-list';

/** An index as it was. Later changes leave it alone. */
export interface IndexImage {
  readonly pages: readonly PageImage[];
  readonly history: HistoryImage;
  readonly leaseIds: readonly string[];
  readonly largestBytes: number;
}

/** For a delete whose version is gone already. */
const UNKNOWN: RecordName = { main: 0 as Revision, sub: 0, bytes: 0 };

/** The index of one state. */
export class KeyIndex extends IndexReader {
  /** The live keys' share of the state hash. */
  readonly hash: Hash128 = emptyHash128();
  readonly #deletedPerTurn: number;
  #keys = 0;
  #liveBytes = 0;
  #largestBytes: number;

  /** An empty index, or one that takes over a decoded image of `revision`. */
  constructor(
    limits: StoreTuning['index'] = DEFAULT_TUNING.index,
    stored?: { readonly image: IndexImage; readonly revision: number },
  ) {
    const image = stored?.image;
    const leases = new LeaseKeys(image?.leaseIds);
    const pages = image?.pages.map((page) => KeyPage.from(page)) ?? [];
    const history = image
      ? HistoryQueue.from(image.history)
      : new HistoryQueue(limits.chunkEntries);
    super(new PageList(leases, limits, pages), history, leases);
    this.#deletedPerTurn = limits.deletedPerTurn;
    this.#largestBytes = image?.largestBytes ?? 0;
    for (const page of pages) this.#countLoaded(page, stored?.revision ?? 0);
  }

  /** The number of live keys. */
  get keys(): number {
    return this.#keys;
  }

  /** The size of the live keys' records. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** No record of a put is larger. */
  get largestBytes(): number {
    return this.#largestBytes;
  }

  /** What the index takes. */
  get memoryBytes(): number {
    return this.list.memoryBytes + this.history.memoryBytes + this.leases.memoryBytes;
  }

  /** The part of {@link memoryBytes} that is for leases, and so on the heap. */
  get leaseBytes(): number {
    return this.leases.memoryBytes;
  }

  /** About how much of {@link memoryBytes} is for deleted keys. It takes time for each page. */
  deletedKeysBytes(): number {
    const share = ({ length, live }: KeyPage): number => (length === 0 ? 0 : 1 - live / length);
    return this.list.pages.reduce((sum, page) => sum + share(page) * page.memoryBytes, 0);
  }

  /** Whether {@link prune} has something to do. */
  get hasPrunable(): boolean {
    const { first } = this.history;
    return this.list.pages.some(({ oldestDeleted }) => oldestDeleted < first);
  }

  /** Adds a version, whose record has `bytes`. Returns the number of the one before; 0 for none. */
  put(pair: KeyValue, sub: number, bytes: number): number {
    const { key, modRevision } = pair;
    let page = this.list.pageOf(key);
    let at = page.search(key);
    if (at < 0) {
      if (this.list.splitIfFull(page, ~at, key)) {
        page = this.list.pageOf(key);
        at = page.search(key);
      }
      at = ~at;
      this.list.insert(page, at, key);
    }
    page.own();
    const { numbers, words } = page;
    const replaced = numbers[at * ENTRY_NUMBERS + VERSION] as number;
    const oldSlot = words[at * ENTRY_WORDS + LEASE];
    // Attached first, so that a lease whose only key is overwritten keeps its slot.
    const slot = this.leases.attach(pair.leaseId);
    if (numbers[at * ENTRY_NUMBERS + MAIN] === 0) page.keySetRevision = modRevision;
    else this.#end(page, at, modRevision, sub);
    numbers[at * ENTRY_NUMBERS + MAIN] = modRevision;
    numbers[at * ENTRY_NUMBERS + CREATE] = pair.createRevision;
    numbers[at * ENTRY_NUMBERS + VERSION] = pair.version;
    words.set(hashPair(pair, sub), at * ENTRY_WORDS + HASH);
    words[at * ENTRY_WORDS + SUB] = sub;
    words[at * ENTRY_WORDS + BYTES] = bytes;
    words[at * ENTRY_WORDS + LEASE] = slot;
    if (slot !== oldSlot) this.leases.notePage(slot, page);
    page.live += 1;
    this.#count(words, at, 1);
    this.#largestBytes = Math.max(this.#largestBytes, bytes);
    return replaced;
  }

  /** Deletes a key by a record of `bytes`. Returns whether it was live. */
  delete(key: Uint8Array, { main, sub }: ChangePosition, bytes: number): boolean {
    const page = this.list.pageOf(key);
    const at = page.search(key);
    const isLive = at >= 0 && page.numbers[at * ENTRY_NUMBERS + MAIN] !== 0;
    if (isLive) this.#delete(page, at, main, sub);
    else this.history.push(UNKNOWN, main, sub, 0);
    this.history.addDelete(sub, bytes);
    return isLive;
  }

  /**
   * Deletes many keys by one record of `bytes`, and returns their number. It yields where the event
   * loop needs a turn. Nothing else may change the index until it has ended.
   */
  *deleteRange(change: StoredRangeDelete, bytes: number): Generator<void, number> {
    const { main, sub, leaseId } = change;
    const slot = leaseId === NO_ID ? undefined : this.leases.slotOf(leaseId);
    const parts =
      slot === undefined
        ? this.list.partsOf(change.range)
        : this.leases.pagesOf(leaseId).map((page) => ({ page, from: 0, to: page.length }));
    let count = 0;
    let passed = 0;
    for (const part of parts) {
      count += this.#deletePart(part, slot, main, sub + count);
      passed += part.to - part.from;
      if (passed < this.#deletedPerTurn) continue;
      passed = 0;
      yield;
    }
    const lastSub = sub + change.count - 1;
    if (count === 0) this.history.push(UNKNOWN, main, lastSub, 0);
    this.history.addDelete(lastSub, bytes);
    return count;
  }

  /** Forgets some of the deleted keys whose history is gone. Returns whether others may be left. */
  prune(): boolean {
    return this.list.prune(this.history.first);
  }

  /** Takes time for each page and each lease, but copies no key. */
  image(): IndexImage {
    return {
      pages: this.list.pages.filter(({ length }) => length > 0).map((page) => page.image()),
      history: this.history.image(),
      leaseIds: this.leases.ids(),
      largestBytes: this.#largestBytes,
    };
  }

  #deletePart(part: PagePart, slot: number | undefined, main: number, firstSub: number): number {
    const { page, from, to } = part;
    let sub = firstSub;
    for (let at = from; at < to; at++) {
      if (page.numbers[at * ENTRY_NUMBERS + MAIN] === 0) continue;
      if (slot !== undefined && page.words[at * ENTRY_WORDS + LEASE] !== slot) continue;
      this.#delete(page, at, main, sub++);
    }
    return sub - firstSub;
  }

  #delete(page: KeyPage, at: number, main: number, sub: number): void {
    page.own();
    const id = this.#end(page, at, main, sub);
    const { numbers, words } = page;
    numbers[at * ENTRY_NUMBERS + MAIN] = 0;
    numbers[at * ENTRY_NUMBERS + VERSION] = 0;
    words[at * ENTRY_WORDS + LEASE] = 0;
    // The hash of a deleted value would let a guess at it be confirmed.
    for (let lane = 0; lane < 4; lane++) words[at * ENTRY_WORDS + HASH + lane] = 0;
    page.keySetRevision = main;
    page.oldestDeleted = Math.min(page.oldestDeleted, id);
  }

  /** Moves an entry's version to the history, and returns its ID there. */
  #end(page: KeyPage, at: number, endMain: number, endSub: number): number {
    const { numbers, words } = page;
    const version = {
      main: numbers[at * ENTRY_NUMBERS + MAIN] as Revision,
      sub: words[at * ENTRY_WORDS + SUB] as number,
      bytes: words[at * ENTRY_WORDS + BYTES] as number,
    };
    const previous = numbers[at * ENTRY_NUMBERS + HISTORY] as number;
    const id = this.history.push(version, endMain, endSub, previous);
    numbers[at * ENTRY_NUMBERS + HISTORY] = id;
    this.leases.detach(words[at * ENTRY_WORDS + LEASE] as number);
    page.live -= 1;
    this.#count(words, at, -1);
    return id;
  }

  /** Adds a live version to the sums, or takes it out. */
  #count(words: Int32Array, at: number, sign: 1 | -1): void {
    const { hash } = this;
    for (let lane = 0; lane < 4; lane++) {
      hash[lane] =
        (hash[lane] as number) + sign * (words[at * ENTRY_WORDS + HASH + lane] as number);
    }
    this.#keys += sign;
    this.#liveBytes += sign * (words[at * ENTRY_WORDS + BYTES] as number);
  }

  #countLoaded(page: KeyPage, revision: number): void {
    page.keySetRevision = revision;
    for (let at = 0; at < page.length; at++) {
      if (page.numbers[at * ENTRY_NUMBERS + MAIN] === 0) continue;
      this.#count(page.words, at, 1);
      this.leases.addKey(page.words[at * ENTRY_WORDS + LEASE] as number);
    }
  }
}
