/** An audit log that is standard output, a pipe or a device. */
import { escapeLines } from '../../encoding/escape-controls';
import { delay, type Clock } from '../../ports/clock';
import { RETRY_MS } from './audit-file';
import { sinkOf, type DescriptorSink, type WriteFailure } from './line-writer';

/** Appends to a descriptor. */
export class AuditStream {
  readonly #sink: DescriptorSink;
  readonly #clock: Clock;

  constructor(fd: number, clock: Clock) {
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
    }
  }
}
