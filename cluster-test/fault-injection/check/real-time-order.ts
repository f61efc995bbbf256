/**
 * Real-time order by revision (Herlihy, Wing 1990): a request that starts after any client has seen
 * a revision must not get an older one. The store reports its own order, so no search is needed.
 */
import { firstWhere } from '../../../base/collections/binary-search';
import type { HistoryRecord } from '../history/record';

/** A client's observation of a revision. */
export interface Sight {
  readonly atMs: number;
  readonly revision: number;
  readonly record: HistoryRecord;
}

/** Stands in for a `Sight` when no revision has been seen. */
export interface Nothing {
  readonly revision: 0;
  readonly record: undefined;
}

const NOTHING: Nothing = { revision: 0, record: undefined };

/**
 * The number of recent observations kept. That covers minutes, while requests last seconds. A
 * longer request would be checked against too low a bound, never too high a one.
 */
const KEPT = 100_000;

/** Tracks which revision had been seen by when. Records must be added in time order. */
export class RealTimeOrder {
  /** Ascending by both time and revision. */
  #sights: Sight[] = [];
  readonly #byClient = new Map<string, Sight>();

  /** Records that the record's client saw `revision` at `atMs`. */
  saw(atMs: number, revision: number, record: HistoryRecord): void {
    const { client } = record;
    if (revision > this.ownBefore(client).revision) {
      this.#byClient.set(client, { atMs, revision, record });
    }
    const last = this.#sights.at(-1);
    if (last !== undefined && revision <= last.revision) return;
    this.#sights.push({ atMs: Math.max(atMs, last?.atMs ?? 0), revision, record });
    if (this.#sights.length > 2 * KEPT) this.#sights = this.#sights.slice(-KEPT);
  }

  /** The newest revision that any client had seen before `startMs`. */
  before(startMs: number): Sight | Nothing {
    const sights = this.#sights;
    const next = firstWhere(0, sights.length, (at) => (sights[at] as Sight).atMs >= startMs);
    return sights[next - 1] ?? NOTHING;
  }
  /** The newest revision that this client itself has seen. */
  ownBefore(client: string): Sight | Nothing {
    return this.#byClient.get(client) ?? NOTHING;
  }
}
