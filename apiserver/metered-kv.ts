/**
 * Counts and times store calls under the metric name that dashboards use (K65). This shows a
 * request's real cost: a list by label that the watch cache serves adds no `list`.
 */
import { bytesId } from '../base/encoding/bytes';
import type { Clock } from '../base/ports/clock';
import type { Histogram, MetricsRegistry } from '../base/metrics';
import type { Kv, KvWatch, TxnResult } from '../store/index';
import type { ResourceDefinition } from './registry';
import { DURATION_BUCKETS } from './storage';

type Labels = readonly [group: string, resource: string];

const NO_RESOURCE: Labels = ['', ''];

/** A `Kv` that forwards every call and records its duration. */
export class MeteredKv implements Kv {
  readonly #kv: Kv;
  readonly #clock: Clock;
  readonly #prefixBytes: number;
  /** The labels of built-in resources, by key segment. */
  readonly #builtin: ReadonlyMap<string, Labels>;
  readonly #durations: Histogram;
  #waiting = 0;
  #answeredMs = 0;

  constructor(
    kv: Kv,
    parts: {
      readonly clock: Clock;
      readonly metrics: MetricsRegistry;
      readonly keyPrefix: string;
      readonly definitions: readonly ResourceDefinition[];
    },
  ) {
    this.#kv = kv;
    this.#clock = parts.clock;
    this.#prefixBytes = Buffer.byteLength(`${parts.keyPrefix}/`);
    this.#builtin = new Map(
      parts.definitions.map(({ keySegment, group, storageGroup = group, resource }) => [
        keySegment,
        [storageGroup, resource],
      ]),
    );
    this.#answeredMs = parts.clock.monotonicMs();
    this.#durations = parts.metrics.histogram({
      name: 'etcd_request_duration_seconds',
      help: 'Store request latency, by operation and resource.',
      labelNames: ['operation', 'group', 'resource'],
      buckets: DURATION_BUCKETS,
    });
  }

  readonly get: Kv['get'] = (key, options) =>
    this.#timed('get', key, () => this.#kv.get(key, options));

  readonly list: Kv['list'] = (range, options) =>
    this.#timed('list', range.start, () => this.#kv.list(range, options));

  readonly count: Kv['count'] = (range, options) =>
    this.#timed('listOnlyCount', range.start, () => this.#kv.count(range, options));

  readonly optimisticPut: Kv['optimisticPut'] = (key, value, expected, options) =>
    this.#timed(expected === 0 ? 'create' : 'update', key, () =>
      this.#kv.optimisticPut(key, value, expected, options),
    );

  readonly optimisticDelete: Kv['optimisticDelete'] = (key, expected) =>
    this.#timed('delete', key, () => this.#kv.optimisticDelete(key, expected));

  /** Counts as a write of its first key. */
  readonly txn: Kv['txn'] = (txn) => {
    const [first] = txn.success;
    const call = (): Promise<TxnResult> => this.#kv.txn(txn);
    if (first?.kind === 'deleteRange' && 'key' in first.range) {
      return this.#timed('delete', first.range.key, call);
    }
    const [guard] = txn.compare;
    const isCreate = guard?.target === 'modRevision' && guard.number === 0;
    return this.#timed(
      isCreate ? 'create' : 'update',
      first?.kind === 'put' ? first.key : undefined,
      call,
    );
  };

  /**
   * Consistent reads request a watch's progress (K7), and a reply counts as a store response. The
   * request does not count as pending, since it may be waiting for the watch's reader.
   */
  watch(...[range, options]: Parameters<Kv['watch']>): KvWatch {
    const watch = this.#kv.watch(range, options);
    return {
      requestProgress: async () => {
        const revision = await watch.requestProgress();
        this.#answeredMs = this.#clock.monotonicMs();
        return revision;
      },
      close: () => watch.close(),
      [Symbol.asyncIterator]: () => watch[Symbol.asyncIterator](),
    };
  }

  readonly grantLease: Kv['grantLease'] = (ttlSeconds) =>
    this.#timed('grantLease', undefined, () => this.#kv.grantLease(ttlSeconds));

  readonly compact: Kv['compact'] = (revision) =>
    this.#timed('compact', undefined, () => this.#kv.compact(revision));

  readonly currentRevision: Kv['currentRevision'] = () =>
    this.#timed('currentRevision', undefined, () => this.#kv.currentRevision());

  /** Milliseconds without a store response while requests are pending; 0 if none are. */
  get silentMs(): number {
    return this.#waiting === 0 ? 0 : this.#clock.monotonicMs() - this.#answeredMs;
  }

  async #timed<T>(
    operation: string,
    key: Uint8Array | undefined,
    call: () => Promise<T>,
  ): Promise<T> {
    const startMs = this.#clock.monotonicMs();
    if (this.#waiting === 0) this.#answeredMs = startMs;
    this.#waiting += 1;
    try {
      const answer = await call();
      this.#answeredMs = this.#clock.monotonicMs();
      return answer;
    } finally {
      this.#waiting -= 1;
      const seconds = (this.#clock.monotonicMs() - startMs) / 1000;
      this.#durations.observe([operation, ...this.#labelsOf(key)], seconds);
    }
  }

  /** A key names its resource in one or two segments (K77). A CRD's group has a dot. */
  #labelsOf(key: Uint8Array | undefined): Labels {
    if (key === undefined) return NO_RESOURCE;
    const [first = '', second = ''] = bytesId(key).slice(this.#prefixBytes).split('/', 2);
    const builtin = this.#builtin.get(first) ?? this.#builtin.get(`${first}/${second}`);
    return builtin ?? (first.includes('.') ? [first, second] : NO_RESOURCE);
  }
}
