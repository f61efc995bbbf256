/**
 * Direct access to the series of prom-client's metrics. Its own reads all return promises, and its
 * updates validate and serialize the labels each time. Only this file relies on its internals; a
 * test compares the two.
 */
import type { Metric } from 'prom-client';

/** One series as prom-client stores it: a value, or the three fields of a histogram. */
export interface StoredSeries {
  readonly labels: Readonly<Record<string, string>>;
  value: number;
  sum: number;
  count: number;
  /** By upper bound; not cumulative. */
  readonly bucketValues: Record<number, number>;
}

interface Internals {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly labelNames: readonly string[];
  readonly sortedLabelNames: readonly string[];
  readonly upperBounds?: readonly number[];
  /** A histogram's empty buckets. */
  readonly bucketValues?: StoredSeries['bucketValues'];
  readonly hashMap: Record<string, StoredSeries>;
}

/** A trie of label values. */
interface Index {
  series: StoredSeries | undefined;
  next: Map<string, Index> | undefined;
}

const indexes = new WeakMap<Metric, Index>();

/** Returns the series with these label values, which exists from now on, to update it in place. */
export function openSeries(metric: Metric, values: readonly string[]): StoredSeries {
  let index = indexes.get(metric);
  for (let at = 0; at < values.length; at++) index = index?.next?.get(values[at] as string);
  return index?.series ?? indexSeries(metric, values);
}

function indexSeries(metric: Metric, values: readonly string[]): StoredSeries {
  // Throws if their number is wrong.
  metric.labels(...values);
  let index = indexes.get(metric) ?? { series: undefined, next: undefined };
  indexes.set(metric, index);
  for (const value of values) {
    const next = (index.next ??= new Map<string, Index>());
    index = next.get(value) ?? { series: undefined, next: undefined };
    next.set(value, index);
  }
  const { hashMap, labelNames, bucketValues } = metric as unknown as Internals;
  const texts = values.map(String);
  const labels = Object.fromEntries(labelNames.map((name, at) => [name, texts[at] ?? '']));
  const empty = { labels, value: 0, sum: 0, count: 0, bucketValues: { ...bucketValues } };
  index.series = hashMap[keyOf(metric, texts)] ??= empty;
  return index.series;
}

/** Returns the series with these label values, if it exists. */
export function readSeries(metric: Metric, values: readonly string[]): StoredSeries | undefined {
  return (metric as unknown as Internals).hashMap[keyOf(metric, values)];
}

function keyOf(metric: Metric, values: readonly string[]): string {
  const { labelNames, sortedLabelNames } = metric as unknown as Internals;
  return sortedLabelNames
    .map((name) => `${name}:${values[labelNames.indexOf(name)] ?? ''},`)
    .join('');
}

/** Removes the series of a metric that match. */
export function removeSeries(metric: Metric, matches: (series: StoredSeries) => boolean): void {
  for (const { labels } of Object.values((metric as unknown as Internals).hashMap).filter(
    matches,
  )) {
    metric.remove(labels);
    indexes.delete(metric);
  }
}

/** Returns a metric in the Prometheus text format. */
export function readText(metric: Metric): string {
  const { name, help, type, upperBounds, hashMap } = metric as unknown as Internals;
  const samples = Object.values(hashMap).flatMap(({ labels, value, sum, count, bucketValues }) => {
    if (upperBounds === undefined) return [sample(name, labels, value)];
    let cumulative = 0;
    const buckets = upperBounds.map((bound) => {
      cumulative += bucketValues[bound] ?? 0;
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

function sample(name: string, labels: StoredSeries['labels'], value: number): string {
  const pairs = Object.entries(labels).map(
    ([label, text]) => `${label}="${escapeText(text).replaceAll('"', '\\"')}"`,
  );
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
}

function escapeText(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
