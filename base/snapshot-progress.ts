/** Logs how far the reception of a snapshot has come. */
import type { Clock } from './ports/clock';
import type { Logger } from './ports/logger';

const INTERVAL_MS = 5_000;

/** Takes the bytes received so far, and the sender's estimate of the total, or 0 without one. */
export type SnapshotProgress = (bytes: number, estimatedBytes: number) => void;

/** Call it when a transfer begins. The result logs at most every five seconds. */
export function logSnapshotProgress(clock: Clock, logger: Logger): SnapshotProgress {
  const startMs = clock.monotonicMs();
  let loggedMs = startMs;
  return (bytes, estimatedBytes) => {
    const nowMs = clock.monotonicMs();
    if (nowMs - loggedMs < INTERVAL_MS) return;
    loggedMs = nowMs;
    const bytesPerSecond = Math.ceil((1000 * bytes) / (nowMs - startMs));
    const secondsLeft = Math.ceil((estimatedBytes - bytes) / bytesPerSecond);
    const estimate = estimatedBytes >= bytes && { estimatedBytes, secondsLeft };
    logger.info('still receiving a snapshot', { bytes, bytesPerSecond, ...estimate });
  };
}
