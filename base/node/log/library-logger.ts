/** The logger of a library that was given none: failures must not pass unseen. */
import type { Clock } from '../../ports/clock';
import type { LogFields, Logger } from '../../ports/logger';
import { StderrLogger } from './stderr-logger';

/** A failure may repeat thousands of times a second, in a program that did not ask for logs. */
const REPEAT_AFTER_MS = 60_000;

/** Prints warnings and errors, each message once a minute at most. It keeps no timer. */
export function libraryLogger(name: string, clock: Clock): Pick<Logger, 'info' | 'warn' | 'error'> {
  const stderr = new StderrLogger({
    writer: { write: (line) => console.error(line) },
    level: 'warn',
    format: 'human',
    wallMs: () => clock.wallMs(),
  });
  const printed = new Map<string, { readonly atMs: number; suppressed?: number }>();
  const print = (level: 'warn' | 'error') => (message: string, fields?: LogFields) => {
    const atMs = clock.monotonicMs();
    const last = printed.get(message);
    if (last !== undefined && atMs - last.atMs < REPEAT_AFTER_MS) {
      last.suppressed = (last.suppressed ?? 0) + 1;
      return;
    }
    printed.set(message, { atMs });
    stderr[level](`${name}: ${message}`, { ...fields, suppressed: last?.suppressed });
  };
  return { info: () => undefined, warn: print('warn'), error: print('error') };
}
