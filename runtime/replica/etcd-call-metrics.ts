/**
 * The `grpc_server_*` metrics of etcd's stock alerts and dashboard, for gRPC and gateway calls.
 * Labels name only implemented methods, gRPC's codes and API versions, so they are bounded. A call
 * increments plain numbers, which a scrape copies; only its duration is observed directly.
 */
import type { Counter, Histogram, HistogramSeries, MetricsRegistry } from '../../base/metrics';
import type { Clock } from '../../base/ports/clock';
import type { MeterCall, MeteredMethod } from '../../store/etcd';
import { RequestCounts, type RequestCount } from '../../store/wire';

interface MethodCounts {
  readonly labels: readonly [type: string, service: string, method: string];
  readonly durations: HistogramSeries | undefined;
  readonly outcomes: Map<string, number>;
  started: number;
  receivedMessages: number;
  sentMessages: number;
}

const LABEL_NAMES = ['grpc_type', 'grpc_service', 'grpc_method'];
const TYPES = { unary: 'unary', serverStream: 'server_stream', duplex: 'bidi_stream' } as const;
/** The client chooses this label, so only ten values are accepted. */
const API_VERSION = /^3\.\d$/;
/** Prometheus' default buckets, which etcd uses. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const METHOD_TOTALS = [
  ['started', 'grpc_server_started_total', 'Calls of the etcd API that have started.'],
  ['receivedMessages', 'grpc_server_msg_received_total', 'Messages received from etcd clients.'],
  ['sentMessages', 'grpc_server_msg_sent_total', 'Messages sent to etcd clients.'],
] as const;
const BYTE_TOTALS = [
  ['received', 'etcd_network_client_grpc_received_bytes_total', 'Bytes from etcd clients.'],
  ['sent', 'etcd_network_client_grpc_sent_bytes_total', 'Bytes sent to etcd clients.'],
] as const;

/** Dashboards show these, so their series exist before the first call. */
const COMMON_METHODS: readonly MeteredMethod[] = [
  { path: '/etcdserverpb.KV/Range', kind: 'unary' },
  { path: '/etcdserverpb.KV/Put', kind: 'unary' },
  { path: '/etcdserverpb.KV/DeleteRange', kind: 'unary' },
  { path: '/etcdserverpb.KV/Txn', kind: 'unary' },
  { path: '/etcdserverpb.Watch/Watch', kind: 'duplex' },
  { path: '/etcdserverpb.Lease/LeaseKeepAlive', kind: 'duplex' },
];
/**
 * The codes that etcd's dashboard and alerts read. Their series start at 0, since `rate` misses the
 * calls with which a series first appears.
 */
const WATCHED_CODES = [
  'OK',
  'Unknown',
  'FailedPrecondition',
  'ResourceExhausted',
  'Internal',
  'Unavailable',
  'DataLoss',
  'DeadlineExceeded',
];

/** Counts the calls of one member's etcd API. */
export class EtcdCallMetrics {
  readonly #clock: Clock;
  readonly #methods = new Map<string, MethodCounts>();
  readonly #bytes = { received: 0, sent: 0 };
  readonly #methodTotals: readonly (readonly [(typeof METHOD_TOTALS)[number][0], Counter])[];
  readonly #byteTotals: readonly (readonly [(typeof BYTE_TOTALS)[number][0], Counter])[];
  /** Started calls, by type and by the client's API version. */
  readonly #versions = new RequestCounts();
  readonly #requests: Counter;
  readonly #handled: Counter;
  readonly #durations: Histogram;

  constructor(registry: MetricsRegistry, clock: Clock) {
    this.#clock = clock;
    this.#methodTotals = METHOD_TOTALS.map(([field, name, help]) => [
      field,
      registry.counter({ name, help, labelNames: LABEL_NAMES }),
    ]);
    this.#byteTotals = BYTE_TOTALS.map(([field, name, help]) => [
      field,
      registry.counter({ name, help }),
    ]);
    this.#requests = registry.counter({
      name: 'etcd_server_client_requests_total',
      help: 'Calls of the etcd API, by the version that the client announces.',
      labelNames: ['type', 'client_api_version'],
    });
    this.#handled = registry.counter({
      name: 'grpc_server_handled_total',
      help: 'Calls of the etcd API that have ended, by gRPC code.',
      labelNames: [...LABEL_NAMES, 'grpc_code'],
    });
    this.#durations = registry.histogram({
      name: 'grpc_server_handling_seconds',
      help: 'Duration of unary calls of the etcd API.',
      labelNames: LABEL_NAMES,
      buckets: BUCKETS,
    });
    for (const method of COMMON_METHODS) this.#add(method);
  }

  /** Counts a call that starts now. */
  readonly meterCall = (
    method: MeteredMethod,
    metadata: Parameters<MeterCall>[1],
  ): ReturnType<MeterCall> => {
    const counts = this.#methods.get(method.path) ?? this.#add(method);
    const version = metadata['client-api-version'];
    const isKnown = typeof version === 'string' && API_VERSION.test(version);
    this.#versions.add(method.kind === 'unary' ? 'unary' : 'stream', isKnown ? version : 'unknown');
    return new CountedCall(counts, this.#bytes, this.#clock);
  };

  /** Completed calls, for `keelson_store_requests_total`. */
  get answers(): readonly RequestCount[] {
    return [...this.#methods].flatMap(([path, { outcomes }]) => {
      const kind = path.slice(path.lastIndexOf('.') + 1);
      return [...outcomes].map(([outcome, count]) => ({ kind, outcome, count }));
    });
  }

  /** Copies the counts into the registry, before a scrape. */
  publish(): void {
    for (const [field, metric] of this.#byteTotals) metric.set([], this.#bytes[field]);
    for (const { kind, outcome: version, count } of this.#versions.list()) {
      this.#requests.set([kind, version], count);
    }
    for (const counts of this.#methods.values()) {
      for (const [field, metric] of this.#methodTotals) metric.set(counts.labels, counts[field]);
      for (const [outcome, count] of counts.outcomes) {
        this.#handled.set([...counts.labels, codeName(outcome)], count);
      }
    }
  }

  #add({ path, kind }: MeteredMethod): MethodCounts {
    const [, service = '', name = ''] = path.split('/');
    const labels = [TYPES[kind], service, name] as const;
    const counts = {
      labels,
      durations: kind === 'unary' ? this.#durations.series(labels) : undefined,
      outcomes: new Map([['ok', 0]]),
      started: 0,
      receivedMessages: 0,
      sentMessages: 0,
    };
    for (const code of WATCHED_CODES) this.#handled.increment([...labels, code], 0);
    this.#methods.set(path, counts);
    return counts;
  }
}

/** One call, from its start. */
class CountedCall implements ReturnType<MeterCall> {
  readonly #counts: MethodCounts;
  readonly #bytes: Record<'received' | 'sent', number>;
  readonly #clock: Clock;
  readonly #startMs: number;

  constructor(counts: MethodCounts, bytes: Record<'received' | 'sent', number>, clock: Clock) {
    this.#counts = counts;
    this.#bytes = bytes;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
    counts.started += 1;
  }

  received(bytes: number): void {
    this.#counts.receivedMessages += 1;
    this.#bytes.received += bytes;
  }

  sent(bytes: number): void {
    this.#counts.sentMessages += 1;
    this.#bytes.sent += bytes;
  }

  ended(outcome: string): void {
    const { outcomes, durations } = this.#counts;
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    durations?.observe((this.#clock.monotonicMs() - this.#startMs) / 1_000);
  }
}

/** The name of a code in Go, which alerts match. */
function codeName(outcome: string): string {
  if (outcome === 'ok') return 'OK';
  if (outcome === 'cancelled') return 'Canceled';
  return `${outcome.charAt(0).toUpperCase()}${outcome.slice(1)}`;
}
