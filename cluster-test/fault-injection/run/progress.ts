/**
 * Progress output during a run: a line per fault, and the clients' throughput. On a terminal the
 * throughput is a status line that is updated in place; otherwise it is printed every ten seconds.
 */
import type { WriteStream } from 'node:tty';
import type { Observer } from '../harness/observer';
import type { FaultSpan } from '../harness/time-line';
import type { RunningWorkloads } from '../load/running-workloads';

/** The output stream, and the sources of the figures. */
export interface ProgressOptions {
  readonly out: Pick<WriteStream, 'isTTY' | 'columns' | 'write'>;
  readonly startMs: number;
  readonly observer: Observer;
  readonly workloads: Pick<RunningWorkloads, 'operations' | 'errors'>;
}

const TERMINAL_MS = 500;
const PLAIN_MS = 10_000;
const CLEAR_LINE = '\r\u001b[K';

/** Prints progress until it is closed. */
export class Progress {
  readonly #options: ProgressOptions;
  readonly #timer: NodeJS.Timeout;
  readonly #inForce = new Map<string, number>();
  #phase = 'load';
  #before = { atMs: performance.now(), operations: 0 };

  constructor(options: ProgressOptions) {
    this.#options = options;
    const everyMs = options.out.isTTY ? TERMINAL_MS : PLAIN_MS;
    this.#timer = setInterval(() => this.#tell(), everyMs);
  }

  /** Sets and prints the current phase, which is shown while no fault is active. */
  phase(phase: string): void {
    this.#phase = phase;
    this.say(phase);
  }

  /** Reports that a fault was injected or healed. */
  fault({ name, what, endMs }: FaultSpan): void {
    const count = this.#inForce.get(name) ?? 0;
    if (endMs === Infinity) {
      this.#inForce.set(name, count + 1);
      this.say(`${name}: ${what}`);
      return;
    }
    if (count > 1) this.#inForce.set(name, count - 1);
    else this.#inForce.delete(name);
    this.say(`${name} healed`);
  }

  /** Prints a permanent, timestamped line. */
  say(text: string): void {
    const { out, startMs } = this.#options;
    const line = `${clockText(performance.now() - startMs)}  ${text}\n`;
    out.write(out.isTTY ? CLEAR_LINE + line : line);
  }

  close(): void {
    clearInterval(this.#timer);
    if (this.#options.out.isTTY) this.#options.out.write(CLEAR_LINE);
  }

  #tell(): void {
    const { out, startMs } = this.#options;
    const line = this.#line();
    if (!out.isTTY) {
      this.say(line);
      return;
    }
    const text = `${clockText(performance.now() - startMs)}  ${line}`;
    out.write(CLEAR_LINE + text.slice(0, Math.max(1, out.columns - 1)));
  }

  #line(): string {
    const { observer, workloads } = this.#options;
    const nowMs = performance.now();
    const { operations, errors } = workloads;
    const seconds = (nowMs - this.#before.atMs) / 1_000;
    const rate = Math.round((operations - this.#before.operations) / seconds);
    this.#before = { atMs: nowMs, operations };
    const { leader } = observer;
    const failed = [...errors].map(([kind, count]) => `${kind} ${count}`).join(', ');
    return [
      [...this.#inForce.keys()].join(' + ') || this.#phase,
      `${rate} operations/s`,
      leader === undefined ? 'no leader' : `${leader.name} leads in term ${leader.term}`,
      failed === '' ? 'no errors' : `errors: ${failed}`,
    ].join(' · ');
  }
}

/** Formats minutes and seconds, such as `03:07`. */
function clockText(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${two(Math.floor(seconds / 60))}:${two(seconds % 60)}`;
}
