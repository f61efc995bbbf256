/**
 * A priority queue of lease deadlines. Postponing a deadline, as each renewal does, adds no heap
 * entry: the old entry is moved when it reaches the top. A lease therefore has one entry however
 * often it is renewed.
 */
import { Heap } from '../../base/bundled/heap-js';

interface Place {
  readonly leaseId: string;
  readonly atMs: number;
}

interface Deadline {
  atMs: number;
  /** The lease's one valid heap entry. Invariant: place.atMs <= atMs. */
  place: Place;
}

/** The heap is rebuilt when stale entries outnumber valid ones by more than this. */
const SPARE_PLACES = 100;

const newHeap = (): Heap<Place> => new Heap<Place>((a, b) => a.atMs - b.atMs);

/** A queue of deadlines, at most one for each lease. */
export class LeaseQueue {
  #heap = newHeap();
  readonly #deadlines = new Map<string, Deadline>();

  /** The number of heap entries, including stale ones. */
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

  /** Removes and returns the first `limit` leases whose deadlines are at or before `nowMs`. */
  takeDue(nowMs: number, limit: number): string[] {
    const due: string[] = [];
    while (due.length < limit && (this.firstMs() ?? Infinity) <= nowMs) {
      const { leaseId } = this.#heap.pop() as Place;
      this.#deadlines.delete(leaseId);
      due.push(leaseId);
    }
    return due;
  }

  /** Drops stale entries. Those of revoked leases with long TTLs could otherwise stay for years. */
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
