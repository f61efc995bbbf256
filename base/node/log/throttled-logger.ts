/**
 * Bounds repeated warnings and errors. Without quorum, every watch cache and every request of an
 * API server fails alike, which would bury the replica's few lines about the cause.
 */
import type { LogLevel } from './stderr-logger';
import type { Cancel, Clock } from '../../ports/clock';
import type { LogFields, Logger } from '../../ports/logger';

const WINDOW_MS = 60_000;
const CAUSES_PER_WINDOW = 5;

/** A logger that may hold back counts, and has timers while it does. */
export interface ThrottledLogger extends Logger {
  /** Logs the counts so far, and forgets which causes it has seen. */
  flush(): void;
  /** Logs the counts so far. Later lines pass unchanged. */
  close(): void;
}

/** Which lines are held back. */
export interface ThrottleOptions {
  /** The log level. At `debug`, no line is held back. */
  readonly level?: LogLevel | undefined;
  /** How many causes of one message pass each minute. */
  readonly causesMax?: number;
  /** Passes every line without a `cause` or `error`, as when an alarm is raised again. */
  readonly passesEvents?: boolean;
}

type Severity = 'warn' | 'error';

/** One message's lines within a minute. */
interface Window {
  readonly severity: Severity;
  readonly message: string;
  readonly causes: Set<string>;
  readonly cancel: Cancel;
  suppressed: number;
}

/** Each minute, passes a warning or error once for each cause, and counts the rest. */
export function throttleWarnings(
  root: Logger,
  clock: Clock,
  { level, causesMax = CAUSES_PER_WINDOW, passesEvents = false }: ThrottleOptions = {},
): ThrottledLogger {
  const windows = new Map<string, Window>();
  let passesAll = level === 'debug';
  const end = (key: string, { severity, message, cancel, suppressed: count }: Window): void => {
    cancel();
    windows.delete(key);
    if (count === 0) return;
    if (severity === 'error') root.error('suppressed repeated errors', { error: message, count });
    else root.warn('suppressed repeated warnings', { warning: message, count });
  };
  const admit = (severity: Severity, message: string, fields: LogFields = {}): boolean => {
    const failure = fields['cause'] ?? fields['error'];
    if (passesEvents && failure === undefined) return true;
    const key = `${severity} ${message}`;
    const window: Window = windows.get(key) ?? {
      severity,
      message,
      causes: new Set(),
      cancel: clock.after(WINDOW_MS, () => end(key, window)),
      suppressed: 0,
    };
    windows.set(key, window);
    // An error about one object may never be logged again.
    const subject = fields['peer'] ?? fields['from'] ?? (severity === 'error' && fields['name']);
    const cause = JSON.stringify([failure ?? fields, subject]);
    const isNew = !window.causes.has(cause) && window.causes.size < causesMax;
    if (isNew) window.causes.add(cause);
    else window.suppressed += 1;
    return isNew;
  };
  const wrap = (logger: Logger): Logger => ({
    hasDebug: logger.hasDebug,
    debug: (message, fields) => logger.debug(message, fields),
    info: (message, fields) => logger.info(message, fields),
    error: (message, fields) => {
      if (passesAll || admit('error', message, fields)) logger.error(message, fields);
    },
    with: (fields) => wrap(logger.with(fields)),
    warn: (message, fields) => {
      if (passesAll || admit('warn', message, fields)) logger.warn(message, fields);
    },
  });
  const flush = (): void => {
    for (const [key, window] of windows) end(key, window);
  };
  const close = (): void => {
    passesAll = true;
    flush();
  };
  return { ...wrap(root), flush, close };
}
