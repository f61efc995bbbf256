/**
 * Direct access to prom-client's series. Its own reads all return promises, and its updates check
 * and hash the labels each time. Only this file relies on its internals; a test compares the two.
 */
import type { Metric } from '../bundled/prom-client';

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

/** @internal The key under which the series with these label values is stored. */
export function seriesKey(metric: Metric, values: readonly string[]): string {
  const { labelNames, sortedLabelNames } = metric as unknown as Internals;
  // No series has this key, so an update gets prom-client's error.
  if (values.length !== labelNames.length) return '?';
  let key = '';
  for (const name of sortedLabelNames) key += `${name}:${values[labelNames.indexOf(name)] ?? ''},`;
  return key;
}

/** @internal Returns the series with these label values, if it exists. */
export function readSeries(metric: Metric, values: readonly string[]): StoredSeries | undefined {
  return (metric as unknown as Internals).hashMap[seriesKey(metric, values)];
}

/** @internal Adds to a counter's series. Returns false if it is absent, or the amount invalid. */
export function tryIncrement(metric: Metric, key: string, by: number): boolean {
  const series = (metric as unknown as Internals).hashMap[key] as { value: number } | undefined;
  if (series === undefined || !Number.isFinite(by) || by < 0) return false;
  series.value += by;
  return true;
}

/**
 * @internal Adds to a histogram's series. Returns false if it is absent, or the value invalid.
 * `boundKeys` are its upper bounds as property names.
 */
export function tryObserve(
  metric: Metric,
  key: string,
  boundKeys: readonly string[],
  value: number,
): boolean {
  const { hashMap, upperBounds = [] } = metric as unknown as Internals;
  const series = hashMap[key] as
    { sum: number; count: number; bucketValues: Record<string, number> } | undefined;
  if (series === undefined || !Number.isFinite(value)) return false;
  series.sum += value;
  series.count += 1;
  let at = 0;
  while (value > (upperBounds[at] ?? Infinity)) at += 1;
  const bound = boundKeys[at];
  if (bound !== undefined) series.bucketValues[bound] = (series.bucketValues[bound] ?? 0) + 1;
  return true;
}

/** @internal Returns every series of a metric. */
export function readAllSeries(metric: Metric): readonly StoredSeries[] {
  return Object.values((metric as unknown as Internals).hashMap);
}

/** @internal Yields a metric in the Prometheus text format: its head, then one series at a time. */
export function* readTexts(metric: Metric): Generator<string> {
  const { name, help, type, upperBounds, hashMap } = metric as unknown as Internals;
  yield `# HELP ${name} ${escapeText(help)}\n# TYPE ${name} ${type}\n`;
  for (const series of Object.values(hashMap)) {
    yield upperBounds === undefined
      ? sample(name, pairsOf(series), series.value)
      : histogramText(name, upperBounds, series);
  }
}

function histogramText(name: string, upperBounds: readonly number[], series: StoredSeries): string {
  const { sum, count, bucketValues } = series;
  const pairs = pairsOf(series);
  const bucket = (bound: string, value?: number): string =>
    sample(`${name}_bucket`, [...pairs, `le="${bound}"`], value);
  let cumulative = 0;
  return [
    ...upperBounds.map((bound) =>
      bucket(boundText(bound), (cumulative += bucketValues?.[bound] ?? 0)),
    ),
    bucket('+Inf', count),
    sample(`${name}_sum`, pairs, sum),
    sample(`${name}_count`, pairs, count),
  ].join('');
}

/** As Go prints it, `1e+06`: before Prometheus 3, a query selects a bucket by this text. */
function boundText(bound: number): string {
  const isPlain = bound === 0 || (Math.abs(bound) >= 1e-4 && Math.abs(bound) < 1e6);
  return isPlain ? String(bound) : bound.toExponential().replace(/(?<=e[+-])\d$/, '0$&');
}

function pairsOf({ labels }: StoredSeries): readonly string[] {
  return Object.entries(labels).map(
    ([label, text]) => `${label}="${escapeText(text).replaceAll('"', '\\"')}"`,
  );
}

function sample(name: string, pairs: readonly string[], value = 0): string {
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
}

function escapeText(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
