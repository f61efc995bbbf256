/**
 * Leases by the moment something is due about them. A deadline that moves back, as each renewal
 * makes it, costs no place of its own in the heap: the old place is looked at when its time comes,
 * and put where it belongs by then. So a lease that is renewed every second for a year has one.
 */
import { Heap } from 'heap-js';

interface Place {
  readonly leaseId: string;
  readonly atMs: number;
}

interface Deadline {
  atMs: number;
  /** Its one valid place in the heap. Invariant: place.atMs <= atMs. */
  place: Place;
}

/** Invalid places that may lie in the heap beside as many as are valid. */
const SPARE_PLACES = 100;

const newHeap = (): Heap<Place> => new Heap<Place>((a, b) => a.atMs - b.atMs);

/** A queue of deadlines, at most one for each lease. */
export class LeaseQueue {
  #heap = newHeap();
  readonly #deadlines = new Map<string, Deadline>();

  /** Places in the heap, valid or not. */
  get places(): number {
    return this.#heap.length;
  }

  /** Sets or moves the deadline of a lease. */
  set(leaseId: string, atMs: number): void {
    const deadline = this.#deadlines.get(leaseId);
    if (deadline !== undefined && deadline.place.atMs <= atMs) deadline.atMs = atMs;
    else this.#deadlines.set(leaseId, { atMs, place: this.#add(leaseId, atMs) });
  }

  delete(leaseId: string): void {
    this.#deadlines.delete(leaseId);
    if (this.#heap.length > 2 * this.#deadlines.size + SPARE_PLACES) this.#tidy();
  }

  /** The deadline of a lease; undefined if it has none. */
  deadline(leaseId: string): number | undefined {
    return this.#deadlines.get(leaseId)?.atMs;
  }

  /** The first deadline; undefined if there is none. */
  firstMs(): number | undefined {
    for (;;) {
      const place = this.#heap.peek();
      if (place === undefined) return undefined;
      const deadline = this.#deadlines.get(place.leaseId);
      const isValid = deadline?.place === place;
      if (isValid && deadline.atMs === place.atMs) return place.atMs;
      this.#heap.pop();
      if (isValid) deadline.place = this.#add(place.leaseId, deadline.atMs);
    }
  }

  /** Takes the first lease whose deadline is at or before `nowMs`; it then has none. */
  takeDue(nowMs: number): string | undefined {
    const firstMs = this.firstMs();
    if (firstMs === undefined || firstMs > nowMs) return undefined;
    const leaseId = this.#heap.pop()?.leaseId;
    if (leaseId !== undefined) this.#deadlines.delete(leaseId);
    return leaseId;
  }

  clear(): void {
    this.#deadlines.clear();
    this.#heap.clear();
  }

  /** Leases that were granted for years and revoked at once would keep their places for years. */
  #tidy(): void {
    this.#heap = newHeap();
    for (const [leaseId, deadline] of this.#deadlines) {
      deadline.place = this.#add(leaseId, deadline.atMs);
    }
  }

  #add(leaseId: string, atMs: number): Place {
    const place = { leaseId, atMs };
    this.#heap.push(place);
    return place;
  }
}
