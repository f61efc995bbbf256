/**
 * Synchronous reads of prom-client metrics. `ApiServer.metrics` offers them, but prom-client's own
 * reads all return promises. Only this file relies on its internals; a test compares the two.
 */
import type { Metric } from 'prom-client';

/** One series as prom-client stores it: a value, or the three fields of a histogram. */
export interface StoredSeries {
  readonly labels: Readonly<Record<string, string>>;
  readonly value?: number;
  readonly sum?: number;
  readonly count?: number;
  /** By upper bound; not cumulative. */
  readonly bucketValues?: Readonly<Record<number, number>>;
}

interface Internals {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly labelNames: readonly string[];
  readonly sortedLabelNames: readonly string[];
  readonly upperBounds?: readonly number[];
  readonly hashMap: Readonly<Record<string, StoredSeries>>;
}

/** Returns the series with these label values, if it exists. */
export function readSeries(metric: Metric, values: readonly string[]): StoredSeries | undefined {
  const { hashMap, labelNames, sortedLabelNames } = metric as unknown as Internals;
  const key = sortedLabelNames.map((name) => `${name}:${values[labelNames.indexOf(name)] ?? ''},`);
  return hashMap[key.join('')];
}

/** Returns every series of a metric. */
export function readAllSeries(metric: Metric): readonly StoredSeries[] {
  return Object.values((metric as unknown as Internals).hashMap);
}

/** Returns a metric in the Prometheus text format. */
export function readText(metric: Metric): string {
  const { name, help, type, upperBounds, hashMap } = metric as unknown as Internals;
  const samples = Object.values(hashMap).flatMap(({ labels, value, sum, count, bucketValues }) => {
    if (upperBounds === undefined) return [sample(name, labels, value)];
    let cumulative = 0;
    const buckets = upperBounds.map((bound) => {
      cumulative += bucketValues?.[bound] ?? 0;
      return sample(`${name}_bucket`, { ...labels, le: String(bound) }, cumulative);
    });
    return [
      ...buckets,
      sample(`${name}_bucket`, { ...labels, le: '+Inf' }, count),
      sample(`${name}_sum`, labels, sum),
      sample(`${name}_count`, labels, count),
    ];
  });
  return `# HELP ${name} ${escapeText(help)}\n# TYPE ${name} ${type}\n${samples.join('')}`;
}

function sample(name: string, labels: StoredSeries['labels'], value = 0): string {
  const pairs = Object.entries(labels).map(
    ([label, text]) => `${label}="${escapeText(text).replaceAll('"', '\\"')}"`,
  );
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
}

function escapeText(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
