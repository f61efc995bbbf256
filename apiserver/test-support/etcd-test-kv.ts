/**
 * A slice of a real etcd with the model store's test interface, so that the API server's tests run
 * on either. All tests of a process share one etcd. Each has its own key prefix, and its leases
 * expire by its own clock.
 */
import { concatBytes, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import type { Clock } from '../../base/ports/clock';
import { NO_ID } from '../../base/encoding/hex-id';
import { nullLogger } from '../../base/ports/logger';
import { http2Client, RealClock } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { startEtcd, type EtcdProcess } from '../../cluster-test/launch/etcd-process';
import { EtcdKv } from '../../store/etcd/client';
import type {
  KeyRange,
  KeyValue,
  Kv,
  KvWatch,
  OptimisticResult,
  Revision,
  WatchBatch,
  WatchEvent,
} from '../../store/index';
import type { ModelKv, ModelWrite } from '../storage/test-support/model-kv';

type Calls = ModelKv['calls'];
type CallName = keyof Calls;

/** What the tests of an API server use of a store. */
export interface TestKv extends Kv {
  readonly calls: Readonly<Calls>;
  readonly revision: Revision;
  /** Several changes in one revision. */
  commit(writes: readonly ModelWrite[]): unknown;
  /** Makes the next call of an operation fail. */
  failNext(name: CallName, error: Error): void;
}

/** The most operations in one etcd transaction. */
const WRITES_MAX = 128;

let shared: Promise<EtcdProcess> | undefined;
let parts = 0;

/** One test's key prefix in the shared etcd. */
export class EtcdTestKv implements TestKv {
  readonly calls: Calls = {
    get: 0,
    list: 0,
    count: 0,
    put: 0,
    delete: 0,
    watch: 0,
    progress: 0,
    currentRevision: 0,
    lease: 0,
  };
  readonly #kv: EtcdKv;
  readonly #clock: Clock;
  readonly #prefix = utf8(`/test-${String(++parts)}`);
  readonly #failures: { readonly name: CallName; readonly error: Error }[] = [];
  #revision = 0 as Revision;

  /** Starts an etcd if none runs. */
  static async open(clock: Clock): Promise<EtcdTestKv> {
    shared ??= startEtcd('etcd', ['--heartbeat-interval', '10', '--election-timeout', '100']);
    const { url } = await shared;
    const kv = new EtcdKv({
      http2: http2Client(() => ({})),
      clock: new RealClock(),
      random: new SeededRandom('test'),
      logger: nullLogger,
      endpoints: [url],
      fail: (error) => {
        throw error;
      },
    });
    return new EtcdTestKv(kv, clock);
  }

  private constructor(kv: EtcdKv, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
  }

  get revision(): Revision {
    return this.#revision;
  }

  failNext(name: CallName, error: Error): void {
    this.#failures.push({ name, error });
  }

  async commit(writes: readonly ModelWrite[]): Promise<void> {
    for (let at = 0; at < writes.length; at += WRITES_MAX) {
      const success = writes.slice(at, at + WRITES_MAX).map((write) => {
        const key = this.#keyOf(write.key);
        const withPrevious = false;
        if (write.value === undefined) {
          return { kind: 'deleteRange', range: { key }, withPrevious } as const;
        }
        const { value, leaseId = NO_ID } = write;
        return { kind: 'put', key, value, leaseId, withPrevious } as const;
      });
      await this.#asked('put', this.#kv.txn({ compare: [], success, failure: [] }));
    }
  }

  readonly get: Kv['get'] = async (key, options) => {
    const found = await this.#asked('get', this.#kv.get(this.#keyOf(key), options));
    return { ...found, keyValue: this.#optional(found.keyValue) };
  };

  readonly list: Kv['list'] = async (range, options) => {
    const found = await this.#asked('list', this.#kv.list(this.#rangeOf(range), options));
    return { ...found, keyValues: found.keyValues.map((pair) => this.#pairOf(pair)) };
  };

  readonly count: Kv['count'] = (range, options) =>
    this.#asked('count', this.#kv.count(this.#rangeOf(range), options));

  readonly optimisticPut: Kv['optimisticPut'] = async (key, ...rest) =>
    this.#resultOf(await this.#asked('put', this.#kv.optimisticPut(this.#keyOf(key), ...rest)));

  readonly optimisticDelete: Kv['optimisticDelete'] = async (key, expected) => {
    const deleted = this.#kv.optimisticDelete(this.#keyOf(key), expected);
    return this.#resultOf(await this.#asked('delete', deleted));
  };

  /** As in the model, it takes only single keys, and returns no results. */
  readonly txn: Kv['txn'] = async (txn) => {
    const moved = <Each extends object>(each: Each): Each => {
      if ('range' in each) return { ...each, range: moved(each.range as object) };
      return 'key' in each ? { ...each, key: this.#keyOf(each.key as Uint8Array) } : each;
    };
    const sent = { compare: txn.compare.map(moved), success: txn.success.map(moved), failure: [] };
    const name = txn.success[0]?.kind === 'put' ? 'put' : 'delete';
    return { ...(await this.#asked(name, this.#kv.txn(sent))), results: [] };
  };

  readonly grantLease: Kv['grantLease'] = async (ttlSeconds) => {
    const lease = await this.#asked('lease', this.#kv.grantLease(ttlSeconds));
    const { leaseId } = lease;
    this.#clock.after(ttlSeconds * 1000, () => void this.#kv.revokeLease(leaseId));
    return lease;
  };

  readonly compact: Kv['compact'] = (revision) => this.#kv.compact(revision);

  readonly currentRevision: Kv['currentRevision'] = async () => {
    const revision = await this.#kv.currentRevision();
    return (await this.#asked('currentRevision', Promise.resolve({ revision }))).revision;
  };

  readonly watch: Kv['watch'] = (range, options) => {
    this.calls.watch += 1;
    const watch = this.#kv.watch(this.#rangeOf(range), options);
    return {
      [Symbol.asyncIterator]: () => this.#batchesOf(watch),
      requestProgress: () => watch.requestProgress(),
      close: () => watch.close(),
    };
  };

  close(): void {
    this.#kv.close();
  }

  async #asked<T extends { readonly revision: Revision }>(
    name: CallName,
    answer: Promise<T>,
  ): Promise<T> {
    this.calls[name] += 1;
    const at = this.#failures.findIndex((failure) => failure.name === name);
    const [failure] = at === -1 ? [] : this.#failures.splice(at, 1);
    const found = await answer;
    this.#revision = Math.max(this.#revision, found.revision) as Revision;
    if (failure !== undefined) throw failure.error;
    return found;
  }

  async *#batchesOf(watch: KvWatch): AsyncGenerator<WatchBatch, void, undefined> {
    for await (const batch of watch) {
      if (batch.kind === 'progress') yield batch;
      else yield { ...batch, events: batch.events.map((event) => this.#eventOf(event)) };
    }
  }

  #eventOf({ kind, keyValue, previous }: WatchEvent): WatchEvent {
    return { kind, keyValue: this.#pairOf(keyValue), previous: this.#optional(previous) };
  }

  #resultOf(result: OptimisticResult): OptimisticResult {
    return result.succeeded
      ? { ...result, previous: this.#optional(result.previous) }
      : { ...result, keyValue: this.#optional(result.keyValue) };
  }

  #optional(pair: KeyValue | undefined): KeyValue | undefined {
    return pair === undefined ? undefined : this.#pairOf(pair);
  }

  #pairOf(pair: KeyValue): KeyValue {
    return { ...pair, key: pair.key.subarray(this.#prefix.length) };
  }

  #keyOf(key: Uint8Array): Uint8Array {
    return concatBytes(this.#prefix, key);
  }

  #rangeOf({ start, end }: KeyRange): KeyRange {
    const last = end === undefined ? prefixRangeEnd(this.#prefix) : this.#keyOf(end);
    return { start: this.#keyOf(start), end: last };
  }
}
