/** Progress reporting for operations that read or write a whole store. */
import type { Clock } from '../../base/ports/clock';

/** Called with the current step and the bytes that it has processed so far. */
export type OnProgress = (step: string, bytes: number) => void;

const LOG_INTERVAL_MS = 5_000;

/** A progress line, such as `converting: 12 MiB`. */
export function describeProgress(step: string, bytes: number): string {
  return `${step}: ${Math.floor(bytes / 1024 ** 2)} MiB`;
}

/** Progress for a log: a line every few seconds, and none for a short operation. */
export function loggedProgress(clock: Clock, log: (line: string) => void): OnProgress {
  let dueMs = clock.monotonicMs() + LOG_INTERVAL_MS;
  return (step, bytes) => {
    if (clock.monotonicMs() < dueMs) return;
    dueMs = clock.monotonicMs() + LOG_INTERVAL_MS;
    log(describeProgress(step, bytes));
  };
}
