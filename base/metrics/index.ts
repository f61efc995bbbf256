/** Prometheus metrics on prom-client, with one registry per server (K65). */
export type {
  Counter,
  CounterSeries,
  Gauge,
  Histogram,
  HistogramSeries,
  MetricOptions,
} from './instruments';
export { MetricsRegistry } from './registry';
