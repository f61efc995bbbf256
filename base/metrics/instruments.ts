/**
 * prom-client's counter, gauge and histogram behind the interface that `ApiServer.metrics` offers
 * to plugins. Label values are positional, in the order of `labelNames`.
 */
import * as prom from 'prom-client';
import { addObservation, readSeries, readText, seriesAt, seriesKey } from './stored-series';

/** Options common to all metric types. */
export interface MetricOptions {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

/** A histogram also has upper bounds: ascending, without `+Inf`. */
export interface HistogramOptions extends MetricOptions {
  readonly buckets: readonly number[];
}

/** A counter bound to label values. */
export interface CounterSeries {
  readonly labels: readonly string[];
  readonly value: number;
  increment(by?: number): void;
}

/** A histogram bound to label values. */
export interface HistogramSeries {
  readonly labels: readonly string[];
  /** Observations per bucket, not cumulative; the last bucket is `+Inf`. */
  readonly counts: readonly number[];
  readonly sum: number;
  readonly count: number;
  observe(value: number): void;
}

/** Bounds a {@link SeriesKeys}, which would otherwise keep the keys of removed series. */
const KEYS_MAX = 1_024;

/** The keys of a metric's recent series, since computing one costs more than an update. */
class SeriesKeys {
  readonly #keys = new Map<string, string>();
  readonly #metric: prom.Counter | prom.Gauge | prom.Histogram;

  constructor(metric: prom.Counter | prom.Gauge | prom.Histogram) {
    this.#metric = metric;
  }

  /** Throws if the number of labels is wrong. */
  of(labels: readonly string[]): string {
    const joined = labels.join('\0');
    let key = this.#keys.get(joined);
    if (key !== undefined) return key;
    this.#metric.labels(...labels);
    key = seriesKey(this.#metric, labels);
    if (this.#keys.size >= KEYS_MAX) this.#keys.clear();
    this.#keys.set(joined, key);
    return key;
  }
}

/** A value that only increases. */
export class Counter {
  readonly #metric: prom.Counter;
  readonly #keys: SeriesKeys;

  constructor(options: MetricOptions, registry: prom.Registry) {
    this.#metric = new prom.Counter(configuration(options, registry));
    this.#keys = new SeriesKeys(this.#metric);
  }

  /** Returns the series of these labels, which is exposed from now on. */
  series(labels: readonly string[] = []): CounterSeries {
    const key = this.#keys.of(labels);
    const read = (): number => this.value(labels);
    this.#add(key, labels, 0);
    return {
      labels,
      increment: (by = 1) => this.#add(key, labels, by),
      get value() {
        return read();
      },
    };
  }

  increment(labels: readonly string[] = [], by = 1): void {
    this.#add(this.#keys.of(labels), labels, by);
  }

  /** Mirrors a total that is counted elsewhere. */
  set(labels: readonly string[], total: number): void {
    this.increment(labels, total - this.value(labels));
  }

  value(labels: readonly string[] = []): number {
    return readSeries(this.#metric, labels)?.value ?? 0;
  }

  expose(): string {
    return readText(this.#metric);
  }

  /** prom-client creates a series, and rejects invalid values. */
  #add(key: string, labels: readonly string[], by: number): void {
    const stored = seriesAt(this.#metric, key);
    if (stored?.value !== undefined && by >= 0 && Number.isFinite(by)) stored.value += by;
    else this.#metric.labels(...labels).inc(by);
  }
}

/** A value that goes up and down. */
export class Gauge {
  readonly #metric: prom.Gauge;
  readonly #keys: SeriesKeys;
  #collect: ((gauge: Gauge) => void) | undefined;

  constructor(options: MetricOptions, registry: prom.Registry) {
    const collect = (): void => this.#collect?.(this);
    this.#metric = new prom.Gauge({ ...configuration(options, registry), collect });
    this.#keys = new SeriesKeys(this.#metric);
    // prom-client starts an unlabelled gauge at 0, but a value that is unknown has no sample.
    this.#metric.remove({});
  }

  set(labels: readonly string[], value: number): void {
    const stored = seriesAt(this.#metric, this.#keys.of(labels));
    if (stored !== undefined && Number.isFinite(value)) stored.value = value;
    else this.#metric.labels(...labels).set(value);
  }

  add(labels: readonly string[], by: number): void {
    this.#metric.labels(...labels).inc(by);
  }

  value(labels: readonly string[] = []): number {
    return readSeries(this.#metric, labels)?.value ?? 0;
  }

  /** Calls `collect` before each scrape. */
  onExpose(collect: (gauge: Gauge) => void): void {
    this.#collect = collect;
  }

  expose(): string {
    this.#collect?.(this);
    return readText(this.#metric);
  }
}

/** A distribution of observed values. */
export class Histogram {
  readonly #metric: prom.Histogram;
  readonly #options: HistogramOptions;
  readonly #keys: SeriesKeys;
  readonly #bounds: Parameters<typeof addObservation>[1];

  constructor(options: HistogramOptions, registry: prom.Registry) {
    const buckets = [...options.buckets];
    this.#metric = new prom.Histogram({ ...configuration(options, registry), buckets });
    this.#options = options;
    this.#keys = new SeriesKeys(this.#metric);
    this.#bounds = buckets.map((bound) => ({ bound, text: String(bound) }));
  }

  /** Returns the series of these labels, which is exposed from now on. */
  series(labels: readonly string[] = []): HistogramSeries {
    const { labelNames = [], buckets } = this.#options;
    const metric = this.#metric;
    const key = this.#keys.of(labels);
    if (seriesAt(metric, key) === undefined) {
      metric.zero(Object.fromEntries(labelNames.map((name, at) => [name, labels[at]])));
    }
    return {
      labels,
      observe: (value) => this.#observe(key, labels, value),
      get sum() {
        return seriesAt(metric, key)?.sum ?? 0;
      },
      get count() {
        return seriesAt(metric, key)?.count ?? 0;
      },
      get counts() {
        const { bucketValues = {}, count = 0 } = seriesAt(metric, key) ?? {};
        const finite = buckets.map((bound) => bucketValues[bound] ?? 0);
        return [...finite, finite.reduce((rest, each) => rest - each, count)];
      },
    };
  }

  observe(labels: readonly string[], value: number): void {
    this.#observe(this.#keys.of(labels), labels, value);
  }

  /** Returns the number of observations. */
  count(labels: readonly string[] = []): number {
    return readSeries(this.#metric, labels)?.count ?? 0;
  }

  expose(): string {
    return readText(this.#metric);
  }

  /** prom-client creates a series, and rejects invalid values. */
  #observe(key: string, labels: readonly string[], value: number): void {
    const stored = seriesAt(this.#metric, key);
    if (stored !== undefined && Number.isFinite(value)) addObservation(stored, this.#bounds, value);
    else this.#metric.labels(...labels).observe(value);
  }
}

function configuration(
  { name, help, labelNames = [] }: MetricOptions,
  registry: prom.Registry,
): Required<MetricOptions> & { readonly registers: prom.Registry[] } {
  // prom-client rejects an empty help text.
  return { name, help: help === '' ? name : help, labelNames, registers: [registry] };
}
