/** Tables that compare keelson with a peer, in Markdown. A ratio above 1 always favours keelson. */
import { cpus } from 'node:os';

/** One side's result. */
export interface Result {
  readonly value: number;
  /** The servers' CPU time per operation, in the same unit on all sides. */
  readonly cpu?: number | undefined;
}

/** One row of a table. */
export interface Comparison {
  readonly title: string;
  /** Follows each value, as in `/s` or ` ms`. */
  readonly unit: string;
  readonly better: 'higher' | 'lower';
  /** The peer's, then that of each build of keelson. */
  readonly results: readonly Result[];
}

/** Operations, and the wall-clock and CPU time that they took. */
export interface Sample {
  readonly requests: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
}

const ROUNDS = 2;

/** Measures the sides in turns, so that a change in the machine's speed affects all of them. */
export async function alternate<Side>(
  sides: readonly Side[],
  measure: (side: Side) => Promise<Sample>,
  rounds: number = ROUNDS,
): Promise<readonly Sample[]> {
  const totals = sides.map((side) => ({ side, requests: 0, seconds: 0, cpuSeconds: 0 }));
  for (let round = 0; round < rounds; round++) {
    for (const total of totals) {
      const { requests, seconds, cpuSeconds } = await measure(total.side);
      total.requests += requests;
      total.seconds += seconds;
      total.cpuSeconds += cpuSeconds;
    }
  }
  return totals;
}

/** Compares rates, and CPU time per request. */
export function compareRates(title: string, samples: readonly Sample[]): Comparison {
  const results = samples.map(({ requests, seconds, cpuSeconds }) => ({
    value: requests / seconds,
    cpu: cpuSeconds / requests,
  }));
  return { title, unit: '/s', better: 'higher', results };
}

/** The number and the model of the processors. */
export function describeProcessors(): string {
  return `${cpus().length} x ${cpus()[0]?.model ?? 'unknown CPU'}`;
}

/** Prints the processors and the version of Node.js. */
export function printMachine(): void {
  console.log(`${describeProcessors()}, Node.js ${process.versions.node}\n`);
}

/** Prints the machine, and the head of a table with these builds of keelson. */
export function printHead(
  peer: string,
  builds: readonly { readonly name: string }[] = [{ name: 'keelson' }],
): void {
  printMachine();
  printColumns(['workload', peer, ...builds.flatMap(({ name }) => [name, 'ratio', 'CPU ratio'])]);
}

/** Prints the head of any table. */
export function printColumns(titles: readonly string[]): void {
  printCells(titles);
  console.log(`|${'---|'.repeat(titles.length)}`);
}

/** Prints a row of any table. */
export function printCells(cells: readonly (string | number | undefined)[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

/** Prints a row of a table. */
export function printComparison(comparison: Comparison): void {
  console.log(formatComparison(comparison));
}

/** A row of a table. */
export function formatComparison({ title, unit, better, results }: Comparison): string {
  const [peer, ...ours] = results;
  if (peer === undefined) throw new Error(`No results for "${title}"`);
  const cells = ours.flatMap(({ value, cpu }) => [
    formatValue(value) + unit,
    formatRatio(better === 'higher' ? value / peer.value : peer.value / value),
    cpu === undefined || peer.cpu === undefined ? '' : formatRatio(peer.cpu / cpu),
  ]);
  return `| ${[title, formatValue(peer.value) + unit, ...cells].join(' | ')} |`;
}

/** A figure with separators, and a decimal if it is small. */
export function formatValue(value: number): string {
  return value.toLocaleString('en-US', { maximumFractionDigits: value < 100 ? 1 : 0 });
}

/** A ratio with two or three digits, or nothing if it is unknown. */
export function formatRatio(ratio: number): string {
  if (!Number.isFinite(ratio)) return '';
  if (ratio >= 10) return ratio.toFixed(0);
  return ratio.toFixed(ratio < 2 ? 2 : 1);
}
