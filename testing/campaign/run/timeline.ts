/** What happened in one run: faults, leaders and the programs' output, in one order. */
import { escapeLines } from '../../../base/encoding/escape-controls';
import type { Clock } from '../../../base/ports/clock';

export interface TimelineOptions {
  readonly clock: Clock;
  /** Gets every line, and whether it is a program's output. */
  readonly write: (line: string, isOutput: boolean) => void;
}

/** Between two events, a report shows this many of the first lines of output, and of the last. */
const OUTPUT_LINES = 4;
const SHOWN_LENGTH_MAX = 200;

/** Writes all lines, and keeps those that a report shows. */
export class Timeline {
  round = 0;
  readonly #options: TimelineOptions;
  readonly #startMs: number;
  #kept: string[] = [];
  #outputSinceEvent = 0;
  /** The newest lines that follow the first ones. */
  #later: string[] = [];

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
    this.#kept = [...this.lastRound, line];
    this.#outputSinceEvent = 0;
    this.#later = [];
  }

  /** Notes a line that a program printed. */
  output(source: string, text: string): void {
    const line = this.#format(source, `| ${text}`);
    this.#options.write(line, true);
    const shown = line.slice(0, SHOWN_LENGTH_MAX);
    if (++this.#outputSinceEvent <= OUTPUT_LINES) this.#kept.push(shown);
    else this.#later = [...this.#later, shown].slice(-OUTPUT_LINES);
  }

  /** The events of the last round, with the ends of the output between them. */
  get lastRound(): readonly string[] {
    const omitted = this.#outputSinceEvent - OUTPUT_LINES - this.#later.length;
    const gap = omitted > 0 ? [`          … ${omitted} more in timeline.log`] : [];
    return [...this.#kept, ...gap, ...this.#later];
  }

  /** Begins the next round. */
  nextRound(): void {
    this.round += 1;
    this.#kept = [];
    this.#later = [];
    this.#outputSinceEvent = 0;
  }

  #format(source: string, text: string): string {
    const seconds = (this.elapsedMs / 1000).toFixed(1);
    return `${seconds.padStart(6)} s  ${source.padEnd(8)} ${escapeLines(text)}`;
  }
}
