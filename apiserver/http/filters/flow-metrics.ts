/**
 * Flow control metrics, under Kubernetes' names (K65, K71). The priority levels are `readOnly` and
 * `mutating`, and each has one flow schema of the same name.
 */
import type {
  Counter,
  Gauge,
  Histogram,
  MetricOptions,
  MetricsRegistry,
} from '../../../base/metrics';

/** The flow control metrics of one API server. */
export interface FlowMetrics {
  readonly waits: Histogram;
  readonly executions: Histogram;
  readonly dispatched: Counter;
  readonly refusals: Counter;
  readonly executing: Gauge;
  readonly waiting: Gauge;
  readonly limits: Gauge;
}

/** The `priority_level` and `flow_schema` labels of a priority level. */
export function flowLabels(level: string): readonly string[] {
  return [level, level];
}

/** Declares the metrics in a registry; once per API server. */
export function flowMetrics(registry: MetricsRegistry): FlowMetrics {
  const described = (name: string, help: string, ...more: string[]): MetricOptions => ({
    name: `apiserver_flowcontrol_${name}`,
    help,
    labelNames: ['priority_level', 'flow_schema', ...more],
  });
  return {
    waits: registry.histogram({
      ...described(
        'request_wait_duration_seconds',
        'Time in the queue, by whether the request was served after it.',
        'execute',
      ),
      buckets: [0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30],
    }),
    executions: registry.histogram({
      ...described('request_execution_seconds', 'Execution time of requests after queueing.'),
      buckets: [0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30],
    }),
    dispatched: registry.counter(described('dispatched_requests_total', 'Requests dispatched.')),
    refusals: registry.counter(
      described('rejected_requests_total', 'Requests rejected, by reason.', 'reason'),
    ),
    executing: registry.gauge(described('current_executing_requests', 'Requests executing.')),
    waiting: registry.gauge(described('current_inqueue_requests', 'Requests queued.')),
    limits: registry.gauge({
      name: 'apiserver_flowcontrol_nominal_limit_seats',
      help: 'Concurrency limit.',
      labelNames: ['priority_level'],
    }),
  };
}
