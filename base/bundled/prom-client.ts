/** Prometheus metrics. The build replaces this file with a bundle. */
export { Counter, Gauge, Histogram, register, Registry } from 'prom-client';
export type { Metric } from 'prom-client';
