/** A private prom-client registry. The global one belongs to the program that embeds keelson. */
import { Registry, type Metric } from '../bundled/prom-client';
import {
  Counter,
  Gauge,
  Histogram,
  type HistogramOptions,
  type MetricOptions,
} from './instruments';
import { readAllSeries, type StoredSeries } from './stored-series';

/** The metrics of one server. Declaring a name twice throws. */
export class MetricsRegistry {
  readonly #registry = new Registry();
  readonly #metrics: (Counter | Gauge | Histogram)[] = [];
  readonly #collectors: (() => void)[] = [];

  counter(options: MetricOptions): Counter {
    return this.#add(new Counter(options, this.#registry));
  }

  gauge(options: MetricOptions): Gauge {
    return this.#add(new Gauge(options, this.#registry));
  }

  histogram(options: HistogramOptions): Histogram {
    return this.#add(new Histogram(options, this.#registry));
  }

  /** Calls `collect` before each reading of all metrics. */
  beforeScrape(collect: () => void): void {
    this.#collectors.push(collect);
  }

  /** Returns the body of `/metrics`. */
  scrape(): Promise<string> {
    for (const collect of this.#collectors) collect();
    return this.#registry.metrics();
  }

  /** Returns the same samples as {@link scrape}, synchronously. */
  expose(): string {
    return [...this.texts()].join('');
  }

  /** The text of `expose`, one series at a time, for a reader that must not hold the thread. */
  *texts(): Generator<string> {
    for (const collect of this.#collectors) collect();
    for (const metric of this.#metrics) yield* metric.texts();
  }

  /** Removes the series that match. One that is used again restarts from zero. */
  removeSeries(matches: (name: string, series: StoredSeries) => boolean): void {
    for (const { name } of this.#registry.getMetricsAsArray()) {
      const metric = this.#registry.getSingleMetric(name) as Metric;
      for (const series of readAllSeries(metric)) {
        if (matches(name, series)) metric.remove(series.labels);
      }
    }
  }

  #add<T extends Counter | Gauge | Histogram>(metric: T): T {
    this.#metrics.push(metric);
    return metric;
  }
}
