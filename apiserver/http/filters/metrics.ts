/** Request metrics, under Kubernetes' names (K65). */
import type { Counter, Gauge, Histogram, MetricsRegistry } from '../../../base/metrics';
import { DURATION_BUCKETS } from '../../storage';

/** The request metrics of one API server. */
export interface ApiMetrics {
  readonly registry: MetricsRegistry;
  readonly requests: Counter;
  readonly durations: Histogram;
  readonly sliDurations: Histogram;
  readonly inFlight: Gauge;
  readonly inQueue: Gauge;
  readonly longRunning: Gauge;
  readonly responseSizes: Histogram;
  readonly watchEvents: Counter;
  readonly watchEventSizes: Histogram;
  /** From the opening of a watch to the end of its initial events (K15). */
  readonly watchLists: Histogram;
  readonly terminations: Counter;
  readonly authentications: Counter;
  readonly authenticatedUsers: Counter;
  readonly authorizations: Counter;
  readonly decisions: Counter;
  readonly auditEvents: Counter;
  readonly auditErrors: Counter;
  readonly auditRejections: Counter;
}

/** Labels that name a request's target. */
const TARGET_LABELS = ['verb', 'group', 'version', 'resource', 'subresource', 'scope', 'component'];

const SLI_BUCKETS = DURATION_BUCKETS.filter((seconds) => seconds >= 0.05);
const WATCH_LIST_BUCKETS = [0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 2, 4, 6, 8, 10, 15, 20, 30, 45, 60];
const SIZE_BUCKETS = [1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9];
const EVENT_SIZE_BUCKETS = [1024, 2048, 4096, 8192, 16_384, 32_768, 65_536, 131_072];

/** Declares the metrics in a registry; once per API server. */
export function apiMetrics(registry: MetricsRegistry): ApiMetrics {
  const targetHistogram = (name: string, help: string, buckets: readonly number[]): Histogram =>
    registry.histogram({ name: `apiserver_${name}`, help, labelNames: TARGET_LABELS, buckets });
  const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
    registry.counter({ name, help, labelNames });
  return {
    registry,
    requests: registry.counter({
      name: 'apiserver_request_total',
      help: 'Requests completed, by target and HTTP code.',
      labelNames: [...TARGET_LABELS, 'dry_run', 'code'],
    }),
    durations: registry.histogram({
      name: 'apiserver_request_duration_seconds',
      help: 'Response latency; for long-running requests, until the headers.',
      labelNames: [...TARGET_LABELS, 'dry_run'],
      buckets: DURATION_BUCKETS,
    }),
    sliDurations: targetHistogram(
      'request_sli_duration_seconds',
      'Response latency, excluding watches.',
      SLI_BUCKETS,
    ),
    inFlight: registry.gauge({
      name: 'apiserver_current_inflight_requests',
      help: 'Requests being served that count against the limits.',
      labelNames: ['request_kind'],
    }),
    inQueue: registry.gauge({
      name: 'apiserver_current_inqueue_requests',
      help: 'Requests queued.',
      labelNames: ['request_kind'],
    }),
    longRunning: registry.gauge({
      name: 'apiserver_longrunning_requests',
      help: 'Open watches.',
      labelNames: TARGET_LABELS,
    }),
    responseSizes: targetHistogram('response_sizes', 'Bytes of gets and lists.', SIZE_BUCKETS),
    terminations: counter(
      'apiserver_request_terminations_total',
      'Requests terminated by the server.',
      ...TARGET_LABELS,
      'code',
    ),
    ...watchMetrics(registry),
    ...accessCounters(counter),
  };
}

function watchMetrics(
  registry: MetricsRegistry,
): Pick<ApiMetrics, 'watchEvents' | 'watchEventSizes' | 'watchLists'> {
  const eventLabels = ['group', 'version', 'resource'];
  return {
    watchEvents: registry.counter({
      name: 'apiserver_watch_events_total',
      help: 'Events sent to watchers.',
      labelNames: eventLabels,
    }),
    watchEventSizes: registry.histogram({
      name: 'apiserver_watch_events_sizes',
      help: 'Bytes of events sent to watchers.',
      labelNames: eventLabels,
      buckets: EVENT_SIZE_BUCKETS,
    }),
    watchLists: registry.histogram({
      name: 'apiserver_watch_list_duration_seconds',
      help: 'Time until initial events were sent.',
      labelNames: [...eventLabels, 'scope'],
      buckets: WATCH_LIST_BUCKETS,
    }),
  };
}

type AccessCounters = Pick<
  ApiMetrics,
  | 'authentications'
  | 'authenticatedUsers'
  | 'authorizations'
  | 'decisions'
  | 'auditEvents'
  | 'auditErrors'
  | 'auditRejections'
>;

/** Counters for authentication, authorization and audit. */
function accessCounters(
  counter: (name: string, help: string, ...labelNames: string[]) => Counter,
): AccessCounters {
  return {
    authentications: counter('authentication_attempts', 'Authentication attempts.', 'result'),
    authenticatedUsers: counter('authenticated_user_requests', 'Requests by user.', 'username'),
    authorizations: counter('authorization_attempts_total', 'Authorization attempts.', 'result'),
    decisions: counter(
      'apiserver_authorization_decisions_total',
      'Requests allowed by an authorizer.',
      'type',
      'name',
      'decision',
    ),
    auditEvents: counter('apiserver_audit_event_total', 'Audit events.'),
    auditErrors: counter('apiserver_audit_error_total', 'Audit events dropped.', 'plugin'),
    auditRejections: counter(
      'apiserver_audit_requests_rejected_total',
      'Requests rejected because the audit log is behind.',
    ),
  };
}

/** The `username` label. As in Kubernetes, only a few names are kept, to bound cardinality. */
export function userLabel(name: string): string {
  if (/^(admin|client|kube_proxy|kubelet)$/.test(name)) return name;
  return name.includes('@') ? 'email_id' : 'other';
}
