/** The queue of an audit log. It tells a request when its lines are written, or cannot be. */
import type { Clock } from '../../ports/clock';
import type { Logger } from '../../ports/logger';
import type { AuditFile } from './audit-file';
import { LineWriter } from './line-writer';
import { droppedLine } from './stderr-logger';

/** Enough for some hundred requests with large objects. */
const BEHIND_LENGTH = 16 * 1024 * 1024;
/** A write that takes this long turns new requests away, or they would pile up behind it. */
const BEHIND_MS = 5_000;
/** How long a stop waits for the disk. */
const LAST_LINES_MS = 1_000;

/** Writes lines in order, one batch at a time. */
export class AuditWriter {
  readonly #output: Pick<AuditFile, 'append'>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #abandoned = new AbortController();
  readonly #lines = new LineWriter({
    // The requests that have begun still add their events.
    queuedMax: 4 * BEHIND_LENGTH,
    describeDropped: (count) => droppedLine('json', count),
    sink: (batch, done) => void this.#writeBatch(batch, done),
  });
  /** Whether the batch in flight gets written, and the lines that wait for it. */
  #current: PromiseWithResolvers<boolean> | undefined;
  #next = Promise.withResolvers<boolean>();
  #begunMs = 0;
  #failure: string | undefined;

  constructor(output: Pick<AuditFile, 'append'>, clock: Clock, logger: Logger) {
    this.#output = output;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Why the batch in flight is being repeated. */
  get failure(): string | undefined {
    return this.#failure;
  }

  get isBehind(): boolean {
    if (this.#lines.queuedLength >= BEHIND_LENGTH) return true;
    return this.#current !== undefined && this.#clock.monotonicMs() - this.#begunMs >= BEHIND_MS;
  }

  /** Queues a line, given without its line feed; false if it was dropped. */
  write(line: string): boolean {
    return this.#lines.write(line);
  }

  /** True once the system has all lines so far. False as soon as a write fails. */
  written(): Promise<boolean> {
    if (this.#failure !== undefined) return Promise.resolve(false);
    const last = this.#lines.queuedLength > 0 ? this.#next : this.#current;
    return last?.promise ?? Promise.resolve(true);
  }

  /** Waits a moment for the last lines, and repeats no write from then on. */
  async close(): Promise<void> {
    await this.#lines.flush(LAST_LINES_MS);
    this.#abandoned.abort();
  }

  async #writeBatch(batch: string, done: () => void): Promise<void> {
    const current = this.#next;
    this.#current = current;
    this.#next = Promise.withResolvers();
    this.#begunMs = this.#clock.monotonicMs();
    const { signal } = this.#abandoned;
    await this.#output.append(batch, signal, (error) => this.#fail(error));
    // The batch may have been given up.
    if (!signal.aborted) this.#failure = undefined;
    this.#current = undefined;
    current.resolve(true);
    done();
  }

  #fail({ message: cause }: Error): void {
    if (this.#failure === undefined) {
      this.#logger.error('cannot write the audit log: audited requests fail', { cause });
    }
    this.#failure = cause;
    this.#current?.resolve(false);
    this.#next.resolve(false);
    this.#next = Promise.withResolvers();
  }
}
