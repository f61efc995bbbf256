/** What happened in one run: faults, leaders and the programs' output, in one order. */
import { escapeLines } from '../../../base/encoding/escape-controls';
import type { Clock } from '../../../base/ports/clock';

export interface TimelineOptions {
  readonly clock: Clock;
  /** Gets every line, and whether it is a program's output. */
  readonly write: (line: string, isOutput: boolean) => void;
}

/** A report shows this many lines of output after each event of the last round. */
const OUTPUT_LINES_PER_EVENT = 4;
const SHOWN_LENGTH_MAX = 200;

/** Writes all lines, and keeps those that a report shows. */
export class Timeline {
  round = 0;
  readonly #options: TimelineOptions;
  readonly #startMs: number;
  #kept: string[] = [];
  #outputSinceEvent = 0;

  constructor(options: TimelineOptions) {
    this.#options = options;
    this.#startMs = options.clock.monotonicMs();
  }

  get elapsedMs(): number {
    return this.#options.clock.monotonicMs() - this.#startMs;
  }

  /** Notes what the campaign did or saw. */
  event(source: string, text: string): void {
    const line = this.#format(source, text);
    this.#options.write(line, false);
    this.#kept.push(line);
    this.#outputSinceEvent = 0;
  }

  /** Notes a line that a program printed. */
  output(source: string, text: string): void {
    const line = this.#format(source, `| ${text}`);
    this.#options.write(line, true);
    if (++this.#outputSinceEvent > OUTPUT_LINES_PER_EVENT) return;
    this.#kept.push(line.slice(0, SHOWN_LENGTH_MAX));
  }

  /** The events of the last round, each followed by the first lines of output after it. */
  get lastRound(): readonly string[] {
    return this.#kept;
  }

  /** Begins the next round. */
  nextRound(): void {
    this.round += 1;
    this.#kept = [];
  }

  #format(source: string, text: string): string {
    const seconds = (this.elapsedMs / 1000).toFixed(1);
    return `${seconds.padStart(6)} s  ${source.padEnd(8)} ${escapeLines(text)}`;
  }
}
