/** Aggregates the reports of many seeds. */
import { MARK_NAMES } from '../../base/mark-names';
import { showFailure } from './failure-report';
import { NOT_REQUIRED, REQUIRED_MARKS } from './required-marks';
import type { RunReport } from './run-report';

const SUMMED = [
  'events',
  'revisions',
  'elections',
  'entries',
  'answered',
  'unknown',
  'refused',
  'batches',
  'leasesExpired',
] as const;

/** Accumulates statistics and failures, and formats the summary. */
export class SimTotals {
  readonly failures: string[] = [];
  readonly #sums = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #marks = new Map<string, number>();
  readonly #sizes = new Map<string, number>();
  readonly #paces = new Map<string, number>();
  #seeds = 0;
  #virtualMs = 0;
  #cpuMs = 0;
  #slowest: { seed: string; ms: number } = { seed: '', ms: 0 };

  /** The number of required marks that no seed hit. */
  get missed(): number {
    return this.#missed().length;
  }

  add(report: RunReport & { readonly cpuMs: number }): void {
    this.#seeds += 1;
    this.#virtualMs += report.virtualMs;
    this.#cpuMs += report.cpuMs;
    for (const name of SUMMED) count(this.#sums, name, report[name] ?? 0);
    for (const [name, times] of Object.entries(report.faults)) count(this.#faults, name, times);
    for (const [name, times] of Object.entries(report.marks)) count(this.#marks, name, times);
    count(this.#sizes, `${report.swarm.size}`, 1);
    count(this.#paces, report.swarm.pace, report.virtualMs / 3_600_000);
    if (report.recoveryMs > this.#slowest.ms) {
      this.#slowest = { seed: report.seed, ms: report.recoveryMs };
    }
    if (report.violations.length > 0) {
      this.failures.push(showFailure(report));
    }
  }

  show(): string {
    const hours = this.#virtualMs / 3_600_000;
    const minutes = this.#cpuMs / 60_000;
    const lines = [
      ...this.failures,
      `${this.#seeds} seeds, ${this.failures.length} failed; members ${showCounts(this.#sizes)}`,
      `${hours.toFixed(2)} simulated hours in ${minutes.toFixed(2)} CPU minutes: ` +
        `${(hours / minutes).toFixed(2)} hours per CPU minute`,
      // An hour of a calm cluster is cheap, and shows less than one of a busy one.
      `hours by pace: ${[...this.#paces].map(([pace, h]) => `${pace} ${h.toFixed(2)}`).join(', ')}; ` +
        `in each simulated hour ${this.#anHour('events', hours)} events, ` +
        `${this.#anHour('answered', hours)} calls served, ${this.#anHour('elections', hours)} elections`,
      showCounts(this.#sums),
      `slowest recovery ${this.#slowest.ms.toFixed(0)} ms (seed ${this.#slowest.seed})`,
      `faults: ${showCounts(this.#faults)}`,
      `marks hit, per million events: ${this.#showMarks()}`,
      `required marks missed: ${this.#missed().join(', ') || 'none'}`,
      `other marks missed: ${this.#missedOthers().join(', ') || 'none'}`,
    ];
    return `${lines.join('\n')}\n`;
  }

  #anHour(name: string, hours: number): string {
    return ((this.#sums.get(name) ?? 0) / hours).toFixed(0);
  }

  #showMarks(): string {
    const millions = (this.#sums.get('events') ?? 0) / 1_000_000;
    return [...this.#marks]
      .sort()
      .map(([name, times]) => `${name} ${(times / millions).toPrecision(3)}`)
      .join(', ');
  }

  #missedOthers(): string[] {
    return MARK_NAMES.filter((name) => NOT_REQUIRED[name] !== undefined && !this.#marks.has(name));
  }

  #missed(): string[] {
    return REQUIRED_MARKS.filter((name) => !this.#marks.has(name));
  }
}

function count(counts: Map<string, number>, name: string, times: number): void {
  counts.set(name, (counts.get(name) ?? 0) + times);
}

function showCounts(counts: ReadonlyMap<string, number>): string {
  return [...counts]
    .sort()
    .map(([name, times]) => `${name} ${times}`)
    .join(', ');
}
