/** Tells which keys exist at a revision, and which record holds each. It changes nothing. */
import { EMPTY_BYTES, keyAfter } from '../../../base/encoding/bytes';
import { countBelow } from '../../key-range';
import type { KeyRange, KeyValue, Revision, Selection } from '../../kv';
import type { HistoryQueue, RecordName } from './history-queue';
import { BYTES, CREATE, ENTRY_NUMBERS, ENTRY_WORDS, HISTORY, LEASE, MAIN } from './key-page';
import { SUB, VERSION, type KeyPage } from './key-page';
import type { LeaseKeys } from './lease-keys';
import type { PageList, PagePart } from './page-list';
import { boundsOf, isEntryWithin, type RevisionBounds } from './revision-bounds';

/** One version of a key. */
export interface Version extends RecordName {
  readonly key: Uint8Array;
  /** The revision that has overwritten or deleted it; Infinity if none has. */
  readonly endMain: number;
  /** With an empty value. Only for a version that has not ended. */
  readonly pair: KeyValue | undefined;
}

/** The records of some versions, without an object for each. */
export class RecordNames {
  readonly mains: number[] = [];
  readonly subs: number[] = [];
  /** The sum of their sizes. */
  bytes = 0;
  /** If the index has listed them, the key of the last. */
  lastKey: Uint8Array = EMPTY_BYTES;

  get length(): number {
    return this.mains.length;
  }

  push(main: number, sub: number, bytes: number): void {
    this.mains.push(main);
    this.subs.push(sub);
    this.bytes += bytes;
  }
}

/** How many versions to list. The list ends with the one that reaches `bytesMax`. */
export interface VersionLimits {
  readonly limit?: number;
  readonly bytesMax?: number;
  readonly reverse?: boolean;
  /** Leaves out the current versions beyond these. Versions that have ended are all listed. */
  readonly bounds?: RevisionBounds | undefined;
}

/** In place of an ID of the history queue. */
const CURRENT = -1;

/** A revision must not be below what the history queue still has. */
export class IndexReader {
  readonly history: HistoryQueue;
  protected readonly list: PageList;
  protected readonly leases: LeaseKeys;

  constructor(list: PageList, history: HistoryQueue, leases: LeaseKeys) {
    this.list = list;
    this.history = history;
    this.leases = leases;
  }

  /** The key's version at a revision. The result refers to `key`. */
  find(key: Uint8Array, revision: number): Version | undefined {
    const page = this.list.pageOf(key);
    const at = page.search(key);
    const id = at < 0 ? 0 : this.#visible(page, at, revision);
    return id === 0 ? undefined : this.#version(page, at, id, key);
  }

  /**
   * The revision that ended the key's version `main`, or Infinity. 0 unless that is the key's
   * version at `revision`.
   */
  endOf(key: Uint8Array, main: number, revision: number): number {
    const page = this.list.pageOf(key);
    const at = page.search(key);
    const id = at < 0 ? 0 : this.#visible(page, at, revision);
    if (id === CURRENT) return page.numbers[at * ENTRY_NUMBERS + MAIN] === main ? Infinity : 0;
    return id !== 0 && this.history.mainOf(id) === main ? this.history.endOf(id) : 0;
  }

  count(range: KeyRange, revision: number): number {
    let count = 0;
    for (const part of this.list.partsOf(range)) count += this.#countPart(part, revision);
    return count;
  }

  /** Bounds for {@link versions} that admit the first `count` pairs of a selection; 0: all. */
  bounds(range: KeyRange, revision: number, selection: Selection, count: number): RevisionBounds {
    return boundsOf(this.list.partsOf(range), revision, selection, count);
  }

  /** The leading versions of a range at a revision, in key order or its reverse. */
  versions(range: KeyRange, revision: number, limits: VersionLimits = {}): Version[] {
    const { limit = Infinity, bytesMax = Infinity } = limits;
    const versions: Version[] = [];
    let bytes = 0;
    this.#walk(range, revision, limits, (page, at, id) => {
      const version = this.#version(page, at, id, page.keyAt(at));
      bytes += version.bytes;
      return versions.push(version) < limit && bytes < bytesMax;
    });
    return versions;
  }

  /** Like {@link versions}, for a caller that needs only the records. */
  names(range: KeyRange, revision: number, limits: VersionLimits): RecordNames {
    const { limit = Infinity, bytesMax = Infinity } = limits;
    const { history } = this;
    const names = new RecordNames();
    const last = { page: undefined as KeyPage | undefined, at: 0 };
    this.#walk(range, revision, limits, (page, at, id) => {
      if (id === CURRENT) {
        const word = at * ENTRY_WORDS;
        const main = page.numbers[at * ENTRY_NUMBERS + MAIN] as number;
        names.push(main, page.words[word + SUB] as number, page.words[word + BYTES] as number);
      } else names.push(history.mainOf(id), history.subOf(id), history.bytesOf(id));
      last.page = page;
      last.at = at;
      return names.length < limit && names.bytes < bytesMax;
    });
    if (last.page !== undefined) names.lastKey = last.page.keyAt(last.at);
    return names;
  }

  /**
   * The versions of a range that ended at `endedFrom` or later: in key order, and newest first.
   * Those of the key `range.start` begin with the one that was written by `startRevision`.
   */
  *endedVersions(range: KeyRange, startRevision: number, endedFrom: number): Generator<Version> {
    const { history } = this;
    for (const { page, from, to } of this.list.partsOf(range)) {
      const startAt = page.search(range.start);
      for (let at = from; at < to; at++) {
        const newest = page.numbers[at * ENTRY_NUMBERS + HISTORY] as number;
        let id = history.writtenBy(newest, at === startAt ? startRevision : Infinity);
        for (; id !== 0 && history.endOf(id) >= endedFrom; id = history.previousOf(id)) {
          yield this.#version(page, at, id, page.keyAt(at));
        }
      }
    }
  }

  /** How many live keys a lease has. */
  countOfLease(leaseId: string): number {
    return this.leases.count(leaseId);
  }

  /** The live keys of a lease, in order. The index must not change while they are taken. */
  *keysOfLease(leaseId: string, from = EMPTY_BYTES): Generator<Uint8Array> {
    const slot = this.leases.slotOf(leaseId);
    const pages = this.leases.pagesOf(leaseId);
    const first = Math.max(0, countBelow(pages, from, ({ low }) => low) - 1);
    for (let number = first; number < pages.length; number++) {
      const page = pages[number] as KeyPage;
      for (let at = page.countBelow(from); at < page.length; at++) {
        if (page.words[at * ENTRY_WORDS + LEASE] === slot) yield page.keyAt(at);
      }
    }
  }

  /** The smallest range with all live keys of a lease, which must have one. */
  spanOfLease(leaseId: string): KeyRange {
    const [start = EMPTY_BYTES] = this.keysOfLease(leaseId);
    const last = this.leases
      .pagesOf(leaseId)
      .findLast(({ low }) => this.keysOfLease(leaseId, low).next().done !== true);
    return { start, end: keyAfter([...this.keysOfLease(leaseId, last?.low)].at(-1) ?? start) };
  }

  /** Passes each entry that has a version at `revision` to `take`, until that returns false. */
  #walk(
    range: KeyRange,
    revision: number,
    { reverse = false, bounds }: VersionLimits,
    take: (page: KeyPage, at: number, id: number) => boolean,
  ): void {
    for (const { page, from, to } of this.list.partsOf(range, reverse)) {
      if (page.live === 0 && page.keySetRevision <= revision) continue;
      for (let done = 0; done < to - from; done++) {
        const at = reverse ? to - 1 - done : from + done;
        const id = this.#visible(page, at, revision);
        if (id === 0 || (id === CURRENT && bounds && !isEntryWithin(page, at, bounds))) continue;
        if (!take(page, at, id)) return;
      }
    }
  }

  #countPart({ page, from, to }: PagePart, revision: number): number {
    if (to - from === page.length && page.keySetRevision <= revision) return page.live;
    let count = 0;
    for (let at = from; at < to; at++) if (this.#visible(page, at, revision) !== 0) count += 1;
    return count;
  }

  /** The ID of an entry's version at a revision: `CURRENT`, or 0 for none. */
  #visible({ numbers }: KeyPage, at: number, revision: number): number {
    const main = numbers[at * ENTRY_NUMBERS + MAIN] as number;
    if (main !== 0 && main <= revision) return CURRENT;
    const id = this.history.writtenBy(numbers[at * ENTRY_NUMBERS + HISTORY] as number, revision);
    return id !== 0 && this.history.endOf(id) > revision ? id : 0;
  }

  #version({ numbers, words }: KeyPage, at: number, id: number, key: Uint8Array): Version {
    if (id !== CURRENT) {
      const { main, sub, bytes } = this.history.nameOf(id);
      return { key, main, sub, bytes, endMain: this.history.endOf(id), pair: undefined };
    }
    const main = numbers[at * ENTRY_NUMBERS + MAIN] as Revision;
    const pair = {
      key,
      value: EMPTY_BYTES,
      createRevision: numbers[at * ENTRY_NUMBERS + CREATE] as Revision,
      modRevision: main,
      version: numbers[at * ENTRY_NUMBERS + VERSION] as number,
      leaseId: this.leases.idOf(words[at * ENTRY_WORDS + LEASE] as number),
    };
    const sub = words[at * ENTRY_WORDS + SUB] as number;
    const bytes = words[at * ENTRY_WORDS + BYTES] as number;
    return { key, main, sub, bytes, endMain: Infinity, pair };
  }
}
