/**
 * Bounds repeated warnings. Without quorum, every watch cache and every request of an API server
 * fails alike, which would bury the replica's few lines about the cause.
 */
import type { LogLevel } from '../../base/node/stderr-logger';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { LogFields, Logger } from '../../base/ports/logger';

const WINDOW_MS = 60_000;
const CAUSES_PER_WINDOW = 5;

/** A logger that may hold back counts, and has timers while it does. */
export interface ThrottledLogger extends Logger {
  /** Logs the counts so far. Later warnings pass unchanged. */
  close(): void;
}

/** One message's warnings within a minute. */
interface Window {
  readonly causes: Set<string>;
  readonly cancel: Cancel;
  suppressed: number;
}

/** Each minute, passes a warning once for each of up to five causes, and counts the others. */
export function throttleWarnings(root: Logger, clock: Clock, level?: LogLevel): ThrottledLogger {
  const windows = new Map<string, Window>();
  let passesAll = level === 'debug';
  const end = (message: string, { cancel, suppressed: count }: Window): void => {
    cancel();
    windows.delete(message);
    if (count > 0) root.warn('suppressed repeated warnings', { warning: message, count });
  };
  const admit = (message: string, fields: LogFields = {}): boolean => {
    const window: Window = windows.get(message) ?? {
      causes: new Set(),
      cancel: clock.after(WINDOW_MS, () => end(message, window)),
      suppressed: 0,
    };
    windows.set(message, window);
    const cause = JSON.stringify(fields['cause'] ?? fields);
    const isNew = !window.causes.has(cause) && window.causes.size < CAUSES_PER_WINDOW;
    if (isNew) window.causes.add(cause);
    else window.suppressed += 1;
    return isNew;
  };
  const wrap = (logger: Logger): Logger => ({
    debug: (message, fields) => logger.debug(message, fields),
    info: (message, fields) => logger.info(message, fields),
    error: (message, fields) => logger.error(message, fields),
    with: (fields) => wrap(logger.with(fields)),
    warn: (message, fields) => {
      if (passesAll || admit(message, fields)) logger.warn(message, fields);
    },
  });
  const close = (): void => {
    passesAll = true;
    for (const [message, window] of windows) end(message, window);
  };
  return { ...wrap(root), close };
}
