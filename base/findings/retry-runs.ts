/**
 * Finds a request that is repeated at once after each failure. Workers that each pause can together
 * send as often, but then their requests overlap, or arrive in bunches with pauses between them.
 */
import { RecentTable } from './recent-table';
import { evidenceLine } from './wording';

/** A round trip on one machine takes less. */
const AT_ONCE_MS = 3;
/** Some retries are late only because the machine is busy. */
const AT_ONCE_SHARE = 0.9;
const PAUSE_MS = 50;
/** Libraries make a few attempts at once, and a bunch of workers is over quickly. */
const LONG_RUN = { count: 100, ms: 250, countAtAnySpeed: 1000 } as const;
const REQUESTS_MAX = 2000;
const EVIDENCE_LINES = 3;

/** Failures without a pause between them. */
export interface RetryRun {
  readonly count: number;
  readonly durationMs: number;
  readonly evidence: readonly string[];
}

interface Repeats {
  inFlight: number;
  /** Two were once in flight together, so a request need not be the previous one's retry. */
  isConcurrent: boolean;
  count: number;
  atOnce: number;
  startMs: number;
  last: { readonly timeMs: number; readonly text: string }[];
}

/** A `key` is equal for equal requests of one client. */
export class RetryRuns {
  readonly #requests = new RecentTable<string, Repeats>(REQUESTS_MAX);

  /** The call may come as late as the request's end. */
  onRequest(key: string, timeMs: number): void {
    const known = this.#requests.get(key);
    if (known === undefined) {
      const repeats = { inFlight: 1, isConcurrent: false, count: 0, atOnce: 0, startMs: timeMs };
      this.#requests.set(key, { ...repeats, last: [] });
      return;
    }
    const gapMs = timeMs - (known.last.at(-1)?.timeMs ?? -Infinity);
    known.isConcurrent ||= known.inFlight > 0 || gapMs < 0;
    known.inFlight += 1;
    if (gapMs >= PAUSE_MS) Object.assign(known, { count: 0, atOnce: 0, startMs: timeMs });
    else if (gapMs < AT_ONCE_MS) known.atOnce += 1;
  }

  /** The request has ended, and its client has no reason to retry it. */
  onSuccess(key: string): void {
    const known = this.#requests.get(key);
    if (known === undefined) return;
    known.inFlight = Math.max(0, known.inFlight - 1);
    known.last = [];
  }

  /** Returns the run that this failure belongs to, if that is long. */
  onFailure(key: string, timeMs: number, text: string): RetryRun | undefined {
    const known = this.#requests.get(key);
    if (known === undefined) return undefined;
    known.inFlight = Math.max(0, known.inFlight - 1);
    known.count += 1;
    known.last = [...known.last, { timeMs, text }].slice(-EVIDENCE_LINES);
    const { count, atOnce, isConcurrent, last } = known;
    const durationMs = timeMs - known.startMs;
    const isLong = count >= (durationMs < LONG_RUN.ms ? LONG_RUN.countAtAnySpeed : LONG_RUN.count);
    if (isConcurrent || !isLong || atOnce < AT_ONCE_SHARE * count) return undefined;
    return { count, durationMs, evidence: last.map((it) => evidenceLine(it.timeMs, it.text)) };
  }
}
