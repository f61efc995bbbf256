/**
 * Bounds repeated warnings. Without quorum, every watch cache and every request of an API server
 * fails alike, which would bury the replica's few lines about the cause.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';

const WINDOW_MS = 60_000;
const LINES_PER_WINDOW = 5;

/** Passes five warnings with the same message a minute, then reports how many it dropped. */
export function throttleWarnings(root: Logger, clock: Clock): Logger {
  const counts = new Map<string, number>();
  const endWindow = (message: string): void => {
    const count = (counts.get(message) ?? 0) - LINES_PER_WINDOW;
    counts.delete(message);
    if (count > 0) root.warn('suppressed repeated warnings', { warning: message, count });
  };
  const wrap = (logger: Logger): Logger => ({
    debug: (message, fields) => logger.debug(message, fields),
    info: (message, fields) => logger.info(message, fields),
    error: (message, fields) => logger.error(message, fields),
    with: (fields) => wrap(logger.with(fields)),
    warn: (message, fields) => {
      const count = (counts.get(message) ?? 0) + 1;
      counts.set(message, count);
      if (count === 1) clock.after(WINDOW_MS, () => endWindow(message));
      if (count <= LINES_PER_WINDOW) logger.warn(message, fields);
    },
  });
  return wrap(root);
}
