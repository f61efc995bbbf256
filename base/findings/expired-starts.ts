/**
 * Finds a watch that is opened again and again at a start that has expired. A client with several
 * watches of the same keys is told once for each, so a few failures in a short time prove nothing.
 */
import { RecentTable } from './recent-table';
import { evidenceLine } from './wording';

const REPEATED = { count: 5, ms: 1000, countAtAnySpeed: 50 } as const;
const WATCHES_MAX = 2000;
const EVIDENCE_LINES = 3;

/** The failures of watches with one start. */
export interface ExpiredStart {
  readonly start: string;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly count: number;
  readonly evidence: readonly string[];
}

/** A watch that was told that its start has expired. */
export interface ExpiredWatch {
  readonly start: string;
  readonly sentMs: number;
  readonly toldMs: number;
  readonly text: string;
}

/** A `key` is equal for one client's watches of the same keys or objects. */
export class ExpiredStarts {
  readonly #watches = new RecentTable<string, ExpiredStart>(WATCHES_MAX);

  /** Returns the failures at this start, if they are too many. */
  onExpired(key: string, { start, sentMs, toldMs, text }: ExpiredWatch): ExpiredStart | undefined {
    const last = this.#watches.get(key);
    const known = last?.start === start ? last : undefined;
    if (known !== undefined && sentMs < known.lastMs) return undefined;
    const evidence = [...(known?.evidence ?? []), evidenceLine(toldMs, text)];
    const expired = {
      start,
      firstMs: known?.firstMs ?? toldMs,
      lastMs: toldMs,
      count: (known?.count ?? 0) + 1,
      evidence: evidence.slice(-EVIDENCE_LINES),
    };
    this.#watches.set(key, expired);
    const isBrief = toldMs - expired.firstMs < REPEATED.ms;
    const countMin = isBrief ? REPEATED.countAtAnySpeed : REPEATED.count;
    return expired.count >= countMin ? expired : undefined;
  }

  /** The start that has expired last. */
  startOf(key: string): string | undefined {
    return this.#watches.peek(key)?.start;
  }

  /** The client has had a reason to use the same start again. */
  forgive(key: string): void {
    this.#watches.delete(key);
  }
}
