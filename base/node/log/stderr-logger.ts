/**
 * Log lines on standard error: JSON for machines, or one readable line each. Logging never blocks
 * and never affects behaviour (R69): see `line-writer.ts`. Values of secrets are never passed to a
 * logger.
 */
import { escapeControls } from '../../encoding/escape-controls';
import type { LogFields, Logger } from '../../ports/logger';

/** The log levels, from most to least verbose. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

/** The form of a line. */
export type LogFormat = 'human' | 'json';

export interface StderrLoggerOptions {
  readonly writer: { write(line: string): unknown };
  readonly level: LogLevel;
  readonly format: LogFormat;
  readonly wallMs: () => number;
  readonly fields?: LogFields;
}

/** A logger that writes lines through a {@link LineWriter}. */
export class StderrLogger implements Logger {
  readonly #options: StderrLoggerOptions;
  readonly #fields: LogFields;
  readonly #threshold: number;

  constructor(options: StderrLoggerOptions) {
    this.#options = options;
    this.#fields = options.fields ?? {};
    this.#threshold = LOG_LEVELS.indexOf(options.level);
  }

  get hasDebug(): boolean {
    return this.#threshold <= 0;
  }

  debug(message: string, fields?: LogFields): void {
    if (this.#threshold <= 0) this.#write('debug', message, fields);
  }

  info(message: string, fields?: LogFields): void {
    if (this.#threshold <= 1) this.#write('info', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    if (this.#threshold <= 2) this.#write('warn', message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#write('error', message, fields);
  }

  with(fields: LogFields): Logger {
    return new StderrLogger({ ...this.#options, fields: { ...this.#fields, ...fields } });
  }

  #write(level: LogLevel, message: string, fields: LogFields = {}): void {
    const time = new Date(this.#options.wallMs()).toISOString();
    const all = { ...this.#fields, ...fields };
    const line =
      this.#options.format === 'json'
        ? JSON.stringify({ time, level, message, ...all })
        : humanLine(time, level, message, all);
    this.#options.writer.write(escapeControls(line));
  }
}

/** The line that reports dropped lines, in either format. */
export function droppedLine(format: LogFormat, count: number): string {
  const message = 'log lines dropped: output is blocked';
  return format === 'json'
    ? JSON.stringify({ level: 'warn', message, count })
    : `WARN  ${message} count=${count}`;
}

function humanLine(time: string, level: LogLevel, message: string, fields: LogFields): string {
  const values = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` ${name}=${quoteIfNeeded(String(value))}`);
  // A line feed inside a message would let a peer forge lines of its own.
  return `${time} ${level.toUpperCase().padEnd(5)} ${message.replaceAll('\n', '\\n')}${values.join('')}`;
}

function quoteIfNeeded(value: string): string {
  return /^[^\s"=\p{Cc}]+$/u.test(value) ? value : JSON.stringify(value);
}
