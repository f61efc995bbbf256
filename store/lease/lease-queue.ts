/**
 * A priority queue of the times of leases, which it knows by their rows in the lessor. It is a
 * binary heap in arrays of numbers: objects and a map for each lease would take five times as much.
 */
import { assert } from '../../base/assert';

const ABSENT = -1;

/** At most one time for each row. */
export class LeaseQueue {
  /** The heap: for each place, its time and its row. */
  readonly #timesMs: number[] = [];
  readonly #rows: number[] = [];
  /** For each row, its place in the heap. */
  readonly #places: number[] = [];

  /** Appends a row without a time. */
  addRow(): void {
    this.#places.push(ABSENT);
  }

  /** Removes a row. The last row takes its number. */
  removeRow(row: number): void {
    this.delete(row);
    const last = this.#places.length - 1;
    const place = this.#places[last] as number;
    this.#places[row] = place;
    if (place !== ABSENT) this.#rows[place] = row;
    this.#places.length = last;
  }

  /** Sets or moves the time of a row. */
  set(row: number, atMs: number): void {
    const place = this.#places[row];
    assert(place !== undefined, 'a row is added before it gets a time', { row });
    this.#settle(place === ABSENT ? this.#rows.length : place, row, atMs);
  }

  /** Removes the time of a row, if it has one. */
  delete(row: number): void {
    const place = this.#places[row] as number;
    if (place === ABSENT) return;
    const last = this.#rows.length - 1;
    const lastRow = this.#rows[last] as number;
    const lastMs = this.#timesMs[last] as number;
    // Unlike `pop`, this always gives spare memory back.
    this.#rows.length = last;
    this.#timesMs.length = last;
    this.#places[row] = ABSENT;
    if (place !== last) this.#settle(place, lastRow, lastMs);
  }

  /** The first time; undefined if there is none. */
  firstMs(): number | undefined {
    return this.#timesMs[0];
  }

  /** Removes the first `limit` times that are at or before `nowMs`, and returns their rows. */
  takeDue(nowMs: number, limit: number): number[] {
    const due: number[] = [];
    while (due.length < limit && (this.firstMs() ?? Infinity) <= nowMs) {
      const row = this.#rows[0] as number;
      this.delete(row);
      due.push(row);
    }
    return due;
  }

  /** Puts a row into the free place `from`, or as far above or below it as its time requires. */
  #settle(from: number, row: number, atMs: number): void {
    const timesMs = this.#timesMs;
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if ((timesMs[parent] as number) <= atMs) break;
      this.#move(parent, place);
      place = parent;
    }
    for (let left = 2 * place + 1; left < timesMs.length; left = 2 * place + 1) {
      const child = (timesMs[left + 1] ?? Infinity) < (timesMs[left] as number) ? left + 1 : left;
      if ((timesMs[child] as number) >= atMs) break;
      this.#move(child, place);
      place = child;
    }
    this.#put(place, row, atMs);
  }

  #move(from: number, to: number): void {
    this.#put(to, this.#rows[from] as number, this.#timesMs[from] as number);
  }

  #put(place: number, row: number, atMs: number): void {
    this.#timesMs[place] = atMs;
    this.#rows[place] = row;
    this.#places[row] = place;
  }
}
