/**
 * Computes a run's load statistics in one pass over its history: requests and latencies per
 * interval, errors by kind, and the periods in which no write succeeded.
 */
import type { History, HistoryRecord } from '../history/record';

/** One interval of the run. */
export interface Interval {
  readonly answered: number;
  readonly failed: number;
  /** Over the requests that got a response; 0 if none did. */
  readonly medianMs: number;
  readonly slowestMs: number;
}

/** A period without a successful write. */
export interface Gap {
  readonly startMs: number;
  readonly endMs: number;
}

/** The statistics of a run. Times are on the history's clock. */
export interface LoadFigures {
  readonly startMs: number;
  readonly endMs: number;
  readonly intervalMs: number;
  readonly intervals: readonly Interval[];
  readonly requests: number;
  /** Most frequent first. */
  readonly errors: readonly (readonly [error: string, count: number])[];
  /** Gaps longer than `NOTICED_MS`, in time order. */
  readonly gaps: readonly Gap[];
}

const INTERVALS = 240;
const NOTICED_MS = 200;
/** Latency histogram buckets: four per doubling, from 0.1 ms to 22 s. */
const STEPS = 72;
const SLOWEST = 0.99;

/** Counts all requests between two times. */
export function loadFigures(history: History, startMs: number, endMs: number): LoadFigures {
  const intervalMs = (endMs - startMs) / INTERVALS;
  const failed = new Uint32Array(INTERVALS);
  const steps = new Uint32Array(INTERVALS * STEPS);
  const errors = new Map<string, number>();
  const gaps: Gap[] = [];
  let requests = 0;
  let lastWriteMs = startMs;
  // Clients only read at the end of a run, which must not count as a gap.
  let lastTriedMs = startMs;
  const wrote = (atMs: number): void => {
    if (atMs - lastWriteMs > NOTICED_MS) gaps.push({ startMs: lastWriteMs, endMs: atMs });
    lastWriteMs = atMs;
  };
  for (const record of history) {
    if (!isRequest(record) || record.endMs < startMs || record.endMs > endMs) continue;
    requests += 1;
    if (record.kind === 'write') lastTriedMs = Math.max(lastTriedMs, record.endMs);
    const at = Math.min(INTERVALS - 1, Math.floor((record.endMs - startMs) / intervalMs));
    if (record.error !== '') {
      failed[at] = (failed[at] ?? 0) + 1;
      errors.set(record.error, (errors.get(record.error) ?? 0) + 1);
      continue;
    }
    const step = at * STEPS + stepOf(record.endMs - record.startMs);
    steps[step] = (steps[step] ?? 0) + 1;
    if (record.kind === 'write' && record.outcome === 'done') wrote(record.endMs);
  }
  wrote(lastTriedMs);
  const intervals = Array.from(failed, (count, at): Interval => {
    const own = steps.subarray(at * STEPS, (at + 1) * STEPS);
    const answered = own.reduce((sum, each) => sum + each, 0);
    const medianMs = quantile(own, answered, 0.5);
    const slowestMs = quantile(own, answered, SLOWEST);
    return { answered, failed: count, medianMs, slowestMs };
  });
  const sorted = [...errors].sort((a, b) => b[1] - a[1]);
  return { startMs, endMs, intervalMs, intervals, requests, errors: sorted, gaps };
}

/** The longest gap attributable to a fault: from its start until `RECOVERY_MS` after its end. */
export function longestGapMs(
  gaps: readonly Gap[],
  fault: { readonly startMs: number; readonly endMs: number },
): number {
  const untilMs = fault.endMs + RECOVERY_MS;
  return gaps
    .filter(({ startMs, endMs }) => endMs > fault.startMs && startMs < untilMs)
    .reduce((most, gap) => Math.max(most, gap.endMs - Math.max(gap.startMs, fault.startMs)), 0);
}

/** How long a restarted process may still affect availability. */
const RECOVERY_MS = 3_000;

type Request = Extract<HistoryRecord, { readonly kind: 'write' | 'read' | 'lease' | 'lock' }>;

function isRequest(record: HistoryRecord): record is Request {
  return ['write', 'read', 'lease', 'lock'].includes(record.kind);
}

function stepOf(ms: number): number {
  return Math.max(0, Math.min(STEPS - 1, Math.round(4 * Math.log2(Math.max(ms, 0.1) / 0.1))));
}

function quantile(steps: Uint32Array, count: number, share: number): number {
  let left = Math.ceil(count * share);
  if (left === 0) return 0;
  const step = steps.findIndex((each) => (left -= each) <= 0);
  return 0.1 * 2 ** (step / 4);
}
