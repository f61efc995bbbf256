/**
 * Finds the keys of a lease. An entry of the index names its lease by a slot, and each lease lists
 * the pages in which it may have keys. Slot 0 stands for no lease.
 */
import { compareBytes } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ENTRY_WORDS, LEASE, KeyPage } from './key-page';

/** A lease that has keys. */
interface Attached {
  readonly leaseId: string;
  readonly slot: number;
  keys: number;
  /** Most leases have one page, which needs no list. */
  pages: KeyPage | SeveralPages | undefined;
}

interface SeveralPages {
  /** May name a page twice, or one that the lease has left, unless `isTidy`. */
  list: KeyPage[];
  isTidy: boolean;
  /** With this many pages, the list is tidied. */
  pagesMax: number;
}

const PAGES_MIN = 16;
/** What the heap needs for a lease with one page. */
const LEASE_BYTES = 160;
/** What it needs more for a list of pages, which V8 gives room for 20. */
const LIST_BYTES = 304;

/** The leases of the live keys. */
export class LeaseKeys {
  readonly #byId = new Map<string, Attached>();
  readonly #bySlot: (Attached | undefined)[] = [undefined];
  readonly #freeSlots: number[] = [];
  /** How many leases have a list of pages. */
  #lists = 0;

  /** `leaseIds` are from {@link ids}. Each key must then be counted by {@link addKey}. */
  constructor(leaseIds: readonly string[] = []) {
    for (const [slot, leaseId] of leaseIds.entries()) {
      if (leaseId !== NO_ID) this.#add(leaseId, slot);
      else if (slot > 0) this.#freeSlots.push(this.#bySlot.push(undefined) - 1);
    }
  }

  get memoryBytes(): number {
    return LEASE_BYTES * this.#byId.size + LIST_BYTES * this.#lists;
  }

  /** The lease of each slot. */
  ids(): string[] {
    return this.#bySlot.map((lease) => lease?.leaseId ?? NO_ID);
  }

  idOf(slot: number): string {
    return this.#bySlot[slot]?.leaseId ?? NO_ID;
  }

  /** 0 for a lease without keys. */
  slotOf(leaseId: string): number {
    return this.#byId.get(leaseId)?.slot ?? 0;
  }

  count(leaseId: string): number {
    return this.#byId.get(leaseId)?.keys ?? 0;
  }

  /** Counts a key, and returns the slot for its entry. Then {@link notePage} must be called. */
  attach(leaseId: string): number {
    if (leaseId === NO_ID) return 0;
    const lease =
      this.#byId.get(leaseId) ?? this.#add(leaseId, this.#freeSlots.pop() ?? this.#bySlot.length);
    lease.keys += 1;
    return lease.slot;
  }

  addKey(slot: number): void {
    const lease = this.#bySlot[slot];
    if (lease !== undefined) lease.keys += 1;
  }

  detach(slot: number): void {
    const lease = this.#bySlot[slot];
    if (lease === undefined || --lease.keys > 0) return;
    if (isSeveral(lease.pages)) this.#lists -= 1;
    this.#byId.delete(lease.leaseId);
    this.#bySlot[slot] = undefined;
    this.#freeSlots.push(slot);
  }

  /** Call it when an entry with this slot has come to a page. */
  notePage(slot: number, page: KeyPage): void {
    const lease = this.#bySlot[slot];
    if (lease === undefined || lease.pages === page) return;
    const { pages } = lease;
    if (pages === undefined || lease.keys === 1) {
      if (isSeveral(pages)) this.#lists -= 1;
      lease.pages = page;
    } else if (!isSeveral(pages)) {
      lease.pages = { list: [pages, page], isTidy: false, pagesMax: PAGES_MIN };
      this.#lists += 1;
    } else if (pages.list.at(-1) !== page) {
      pages.isTidy = false;
      if (pages.list.push(page) >= pages.pagesMax) tidy(pages, slot);
    }
  }

  /** In key order. A page may have none of its keys. */
  pagesOf(leaseId: string): readonly KeyPage[] {
    const lease = this.#byId.get(leaseId);
    if (lease?.pages === undefined) return [];
    const { pages, slot } = lease;
    if (!isSeveral(pages)) return [pages];
    if (!pages.isTidy) tidy(pages, slot);
    return pages.list;
  }

  #add(leaseId: string, slot: number): Attached {
    const lease = { leaseId, slot, keys: 0, pages: undefined };
    this.#byId.set(leaseId, lease);
    this.#bySlot[slot] = lease;
    return lease;
  }
}

function isSeveral(pages: Attached['pages']): pages is SeveralPages {
  return pages !== undefined && !(pages instanceof KeyPage);
}

function tidy(pages: SeveralPages, slot: number): void {
  const list = [...new Set(pages.list)].filter((page) => hasSlot(page, slot));
  pages.list = list.sort((a, b) => compareBytes(a.low, b.low));
  pages.isTidy = true;
  pages.pagesMax = PAGES_MIN + 4 * list.length;
}

function hasSlot({ words, length }: KeyPage, slot: number): boolean {
  for (let at = 0; at < length; at++) if (words[at * ENTRY_WORDS + LEASE] === slot) return true;
  return false;
}
