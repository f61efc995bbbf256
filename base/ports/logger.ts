/** The injected structured logger. Logging never blocks and never affects behaviour (R69). */

/** Values beside a message. */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** Writes lines with fields; implementations drop and count rather than wait. */
export interface Logger {
  /** Set if debug lines are written. A hot path checks it before it builds their fields. */
  readonly hasDebug?: boolean | undefined;
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** A logger that adds these fields to each line. */
  with(fields: LogFields): Logger;
}

/** A logger that discards everything. */
export const nullLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  with() {
    return nullLogger;
  },
};
