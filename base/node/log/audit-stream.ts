/** An audit log that is standard output, a pipe or a device. */
import { constants, open } from 'node:fs';
import { promisify } from 'node:util';
import { escapeLines } from '../../encoding/escape-controls';
import { delay, type Clock } from '../../ports/clock';
import { RETRY_MS } from './audit-file';
import { sinkOf, type DescriptorSink, type WriteFailure } from './line-writer';

/** Appends to a descriptor. */
export class AuditStream {
  readonly #clock: Clock;
  readonly #pipe: string | undefined;
  #sink: DescriptorSink;

  /** `pipe` is the path of a named pipe, which may get another reader. */
  constructor(fd: number, clock: Clock, pipe?: string) {
    this.#pipe = pipe;
    this.#sink = sinkOf(fd);
    this.#clock = clock;
  }

  /** Like that of `AuditFile`. */
  async append(
    lines: string,
    signal: AbortSignal,
    onFailure: (error: Error) => void,
  ): Promise<void> {
    // A stream may end at a terminal. The escapes do not change the value of a JSON line.
    let rest: string | Uint8Array = escapeLines(lines);
    for (;;) {
      const failure: WriteFailure | undefined = await new Promise((end) => this.#sink(rest, end));
      if (failure === undefined) return;
      onFailure(failure.error);
      if (signal.aborted) return;
      rest = failure.rest;
      await delay(this.#clock, RETRY_MS, signal);
      await this.#reopen();
    }
  }

  /** A failed write has closed the pipe. Without a reader it stays closed, and fails again. */
  async #reopen(): Promise<void> {
    if (this.#pipe === undefined) return;
    const flags = constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK;
    const fd = await promisify(open)(this.#pipe, flags).catch(() => undefined);
    if (fd !== undefined) this.#sink = sinkOf(fd);
  }
}
