/**
 * prom-client's counter, gauge and histogram behind the interface that `ApiServer.metrics` offers
 * to plugins. Label values are positional, in the order of `labelNames`.
 */
import * as prom from '../bundled/prom-client';
import { readSeries, readTexts, seriesKey, tryIncrement, tryObserve } from './stored-series';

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

/** A value that only increases. */
export class Counter {
  readonly #metric: prom.Counter;

  /** @internal */
  constructor(options: MetricOptions, registry: prom.Registry) {
    this.#metric = new prom.Counter(configuration(options, registry));
  }

  /** Returns the series of these labels, which is exposed from now on. */
  series(labels: readonly string[] = []): CounterSeries {
    const child = this.#metric.labels(...labels);
    const read = (): number => this.value(labels);
    const key = seriesKey(this.#metric, labels);
    child.inc(0);
    return {
      labels,
      increment: (by = 1) => {
        if (!tryIncrement(this.#metric, key, by)) child.inc(by);
      },
      get value() {
        return read();
      },
    };
  }

  increment(labels: readonly string[] = [], by = 1): void {
    const metric = this.#metric;
    if (!tryIncrement(metric, seriesKey(metric, labels), by)) metric.labels(...labels).inc(by);
  }

  /** Mirrors a total that is counted elsewhere. */
  set(labels: readonly string[], total: number): void {
    this.increment(labels, total - this.value(labels));
  }

  value(labels: readonly string[] = []): number {
    return readSeries(this.#metric, labels)?.value ?? 0;
  }

  expose(): string {
    return [...this.texts()].join('');
  }

  /** The text of `expose`, one series at a time. */
  texts(): Iterable<string> {
    return readTexts(this.#metric);
  }
}

/** A value that goes up and down. */
export class Gauge {
  readonly #metric: prom.Gauge;
  #collect: ((gauge: Gauge) => void) | undefined;

  /** @internal */
  constructor(options: MetricOptions, registry: prom.Registry) {
    const collect = (): void => this.#collect?.(this);
    this.#metric = new prom.Gauge({ ...configuration(options, registry), collect });
    // prom-client starts an unlabelled gauge at 0, but a value that is unknown has no sample.
    this.#metric.remove({});
  }

  set(labels: readonly string[], value: number): void {
    this.#metric.labels(...labels).set(value);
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
    return [...this.texts()].join('');
  }

  /** The text of `expose`, one series at a time. */
  texts(): Iterable<string> {
    this.#collect?.(this);
    return readTexts(this.#metric);
  }
}

/** A distribution of observed values. */
export class Histogram {
  readonly #metric: prom.Histogram;
  readonly #options: HistogramOptions;
  readonly #boundKeys: readonly string[];

  /** @internal */
  constructor(options: HistogramOptions, registry: prom.Registry) {
    const buckets = [...options.buckets];
    this.#metric = new prom.Histogram({ ...configuration(options, registry), buckets });
    this.#options = options;
    this.#boundKeys = buckets.map(String);
  }

  /** Returns the series of these labels, which is exposed from now on. */
  series(labels: readonly string[] = []): HistogramSeries {
    const { labelNames = [], buckets } = this.#options;
    const metric = this.#metric;
    const child = metric.labels(...labels);
    const key = seriesKey(metric, labels);
    if (readSeries(metric, labels) === undefined) {
      metric.zero(Object.fromEntries(labelNames.map((name, at) => [name, labels[at]])));
    }
    return {
      labels,
      observe: (value) => {
        if (!tryObserve(metric, key, this.#boundKeys, value)) child.observe(value);
      },
      get sum() {
        return readSeries(metric, labels)?.sum ?? 0;
      },
      get count() {
        return readSeries(metric, labels)?.count ?? 0;
      },
      get counts() {
        const { bucketValues = {}, count = 0 } = readSeries(metric, labels) ?? {};
        const finite = buckets.map((bound) => bucketValues[bound] ?? 0);
        return [...finite, finite.reduce((rest, each) => rest - each, count)];
      },
    };
  }

  observe(labels: readonly string[], value: number): void {
    const metric = this.#metric;
    if (tryObserve(metric, seriesKey(metric, labels), this.#boundKeys, value)) return;
    metric.labels(...labels).observe(value);
  }

  /** Returns the number of observations. */
  count(labels: readonly string[] = []): number {
    return readSeries(this.#metric, labels)?.count ?? 0;
  }

  expose(): string {
    return [...this.texts()].join('');
  }

  /** The text of `expose`, one series at a time. */
  texts(): Iterable<string> {
    return readTexts(this.#metric);
  }
}

function configuration(
  { name, help, labelNames = [] }: MetricOptions,
  registry: prom.Registry,
): Required<MetricOptions> & { readonly registers: prom.Registry[] } {
  // prom-client rejects an empty help text.
  return { name, help: help === '' ? name : help, labelNames, registers: [registry] };
}
