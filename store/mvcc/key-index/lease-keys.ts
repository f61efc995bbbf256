/**
 * Finds the keys of a lease. An entry of the index names its lease by a slot, and each lease lists
 * the pages in which it may have keys. Slot 0 stands for no lease.
 */
import { compareBytes } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ENTRY_WORDS, LEASE, type KeyPage } from './key-page';

/** A lease that has keys. */
interface Attached {
  readonly leaseId: string;
  readonly slot: number;
  keys: number;
  /** May name a page twice, or one that the lease has left, unless `isTidy`. */
  pages: KeyPage[];
  isTidy: boolean;
  /** With this many pages, the list is tidied. */
  pagesMax: number;
}

const PAGES_MIN = 16;
/** What the heap needs for a lease with one page. */
const LEASE_BYTES = 240;

/** The leases of the live keys. */
export class LeaseKeys {
  readonly #byId = new Map<string, Attached>();
  readonly #bySlot: (Attached | undefined)[] = [undefined];
  readonly #freeSlots: number[] = [];

  /** `leaseIds` are from {@link ids}. Each key must then be counted by {@link addKey}. */
  constructor(leaseIds: readonly string[] = []) {
    for (const [slot, leaseId] of leaseIds.entries()) {
      if (leaseId !== NO_ID) this.#add(leaseId, slot);
      else if (slot > 0) this.#freeSlots.push(this.#bySlot.push(undefined) - 1);
    }
  }

  get memoryBytes(): number {
    return LEASE_BYTES * this.#byId.size;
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
    this.#byId.delete(lease.leaseId);
    this.#bySlot[slot] = undefined;
    this.#freeSlots.push(slot);
  }

  /** Call it when an entry with this slot has come to a page. */
  notePage(slot: number, page: KeyPage): void {
    const lease = this.#bySlot[slot];
    if (lease === undefined || lease.pages.at(-1) === page) return;
    lease.isTidy = lease.pages.length === 0;
    // A literal takes no spare room, and most leases have one page.
    if (lease.isTidy) lease.pages = [page];
    else if (lease.pages.push(page) >= lease.pagesMax) tidy(lease);
  }

  /** In key order. A page may have none of its keys. */
  pagesOf(leaseId: string): readonly KeyPage[] {
    const lease = this.#byId.get(leaseId);
    if (lease?.isTidy === false) tidy(lease);
    return lease?.pages ?? [];
  }

  #add(leaseId: string, slot: number): Attached {
    const lease = { leaseId, slot, keys: 0, pages: [], isTidy: true, pagesMax: PAGES_MIN };
    this.#byId.set(leaseId, lease);
    this.#bySlot[slot] = lease;
    return lease;
  }
}

function tidy(lease: Attached): void {
  const pages = [...new Set(lease.pages)].filter((page) => hasSlot(page, lease.slot));
  lease.pages = pages.sort((a, b) => compareBytes(a.low, b.low));
  lease.isTidy = true;
  lease.pagesMax = PAGES_MIN + 4 * pages.length;
}

function hasSlot({ words, length }: KeyPage, slot: number): boolean {
  for (let at = 0; at < length; at++) if (words[at * ENTRY_WORDS + LEASE] === slot) return true;
  return false;
}
