/**
 * Sums load by name in bounded memory. A full table keeps the rows with the largest share of any
 * one counter, and adds each other row to its parent. So no count is lost, and a flood of
 * distinct names shows as one heavy parent.
 */

const COUNTERS = [
  'requests',
  'bytesIn',
  'bytesOut',
  'keysScanned',
  'rejections',
  'slow',
  'watches',
] as const;

/** The load of one name, or of one request. */
export interface LoadRow extends Record<(typeof COUNTERS)[number], number> {
  name: string;
  lastRejection: string;
  /** The prefix with most of the load, if there is one. */
  prefix: string;
}

/** A row without load. The empty name is the parent of all others. */
export const emptyRow = (name = ''): LoadRow & { lead: number } => ({
  name,
  requests: 0,
  bytesIn: 0,
  bytesOut: 0,
  keysScanned: 0,
  rejections: 0,
  slow: 0,
  watches: 0,
  lastRejection: '',
  prefix: '',
  lead: 0,
});

const ROWS_MAX = 512;

/** A rough measure of a row's work, in small requests. */
export function costOf(row: LoadRow): number {
  const { requests, bytesIn, bytesOut, keysScanned, watches } = row;
  return requests + (bytesIn + bytesOut) / 4096 + keysScanned / 10 + watches / 100;
}

/** Rows by name. */
export class LoadTable {
  readonly #parentOf: (name: string) => string;
  readonly #rows = new Map<string, LoadRow & { lead: number }>();

  /** Repeated, `parentOf` must lead to the empty name. */
  constructor(parentOf: (name: string) => string = () => '') {
    this.#parentOf = parentOf;
  }

  /** Adds `load`, multiplied by `weight`. */
  add(name: string, load: LoadRow, weight = 1): void {
    this.#add(name, load, weight);
    this.#fold(ROWS_MAX);
  }

  /** Shrinks the table to `rowsMax`, and returns it with the heaviest row first. */
  rows(rowsMax = ROWS_MAX): readonly LoadRow[] {
    this.#fold(rowsMax);
    return [...this.#rows.values()].sort((a, b) => costOf(b) - costOf(a));
  }

  #add(name: string, load: LoadRow, weight: number): void {
    let row = this.#rows.get(name);
    if (row === undefined) this.#rows.set(name, (row = emptyRow(name)));
    // A loop over the names would be several times slower.
    row.requests += weight * load.requests;
    row.bytesIn += weight * load.bytesIn;
    row.bytesOut += weight * load.bytesOut;
    row.keysScanned += weight * load.keysScanned;
    row.rejections += weight * load.rejections;
    row.slow += weight * load.slow;
    row.watches += weight * load.watches;
    if (load.lastRejection !== '') row.lastRejection = load.lastRejection;
    // Boyer and Moore's majority vote, with weights.
    row.lead += (row.prefix === load.prefix ? weight : -weight) * costOf(load);
    if (row.lead < 0) [row.prefix, row.lead] = [load.prefix, -row.lead];
  }

  #fold(rowsMax: number): void {
    if (this.#rows.size <= rowsMax) return;
    // Going well below the limit makes this rare.
    while (this.#rows.size > 0.75 * rowsMax) {
      const ranked = [...this.#rows.values()].map((row) => ({ row, share: 0 }));
      for (const counter of COUNTERS) {
        const total = ranked.reduce((sum, { row }) => sum + row[counter], Number.EPSILON);
        if (total === Number.EPSILON) continue;
        for (const each of ranked) each.share = Math.max(each.share, each.row[counter] / total);
      }
      const light = ranked.sort((a, b) => b.share - a.share).slice(rowsMax / 2);
      for (const { row } of light) this.#rows.delete(row.name);
      for (const { row } of light) this.#add(this.#parentOf(row.name), row, 1);
    }
  }
}
