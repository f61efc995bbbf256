/**
 * The client workload of a simulated run: conditional and unconditional writes of unique values, a
 * per-client counter, all kinds of reads, leases that are renewed and then abandoned, and
 * compactions. Responses go into a history. Every error must have a known store code and report its
 * outcome truthfully.
 */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Random } from '../../base/ports/random';
import { isStoreError } from '../../store/errors';
import type { KeyValue, Revision, TxnKv } from '../../store/kv';
import type { ReadCall, WriteCall } from '../fault-injection/check/revision-order';
import type { FaultyProcess } from '../../base/test-support/simulator/faulty-process';
import type { ObservedCluster } from './observers/observed-cluster';
import { seenState } from './observers/seen-values';

/** The clients' history for `judgeRevisionOrder`, and counts for the report. */
export class Calls {
  readonly writes: WriteCall[] = [];
  readonly reads: ReadCall[] = [];
  answered = 0;
  unknown = 0;
  refused = 0;
}

const ALL = { start: utf8('k'), end: utf8('l') };

/** A client that makes random requests and tracks the revisions that it has seen. */
export class WorkloadClient {
  readonly #cluster: ObservedCluster;
  readonly #calls: Calls;
  readonly #name: string;
  readonly #random: Random;
  readonly #kv: TxnKv;
  readonly #process: FaultyProcess;
  readonly #known = new Map<string, number>();
  #seenRevision = 1;
  #values = 0;
  /** The least and the greatest value that its counter can have. */
  readonly #count = { least: 0, greatest: 0 };
  isStopped = false;

  constructor(cluster: ObservedCluster, calls: Calls, name: string) {
    this.#cluster = cluster;
    this.#calls = calls;
    this.#name = name;
    this.#random = cluster.simulator.random.fork(`work of ${name}`);
    const { kv, process } = cluster.client(name, cluster.endpoints());
    this.#kv = kv;
    this.#process = process;
  }

  /** Makes requests until stopped. */
  run(): Promise<void> {
    return this.#repeat(this.#cluster.swarm.thinkMs, () => this.#call());
  }

  /** Only puts, until stopped. Compactions keep the size of the state level. */
  writeSteadily(pauseMs: number): Promise<void> {
    return this.#repeat(pauseMs, () =>
      this.#random.below(25) > 0 ? this.#put() : this.#compact(),
    );
  }

  async #repeat(pauseMs: number, call: () => Promise<void>): Promise<void> {
    while (!this.isStopped) {
      await this.#sleep(this.#random.unit() * 2 * pauseMs);
      try {
        await call();
        this.#calls.answered += 1;
      } catch (error) {
        this.#failed(error);
      }
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#process.clock.after(ms, resolve));
  }

  #now(): number {
    return this.#cluster.simulator.nowMs;
  }

  #failed(error: unknown): void {
    if (!isStoreError(error)) {
      this.#cluster.complaints.add('every error has a known code', {
        client: this.#name,
        error: String(error),
        stack: error instanceof Error ? error.stack?.split('\n').slice(1, 5) : undefined,
      });
      this.isStopped = true;
    } else if (error.outcome === 'unknown') this.#calls.unknown += 1;
    else this.#calls.refused += 1;
  }

  #call(): Promise<void> {
    const chance = this.#random.below(100);
    if (chance < 17) return this.#put();
    if (chance < 25) return this.#increment();
    if (chance < 50) return this.#optimisticPut(NO_ID);
    if (chance < 56) return this.#optimisticDelete();
    if (chance < 58) return this.#deleteRange();
    if (chance < 70) return this.#get();
    if (chance < 80) return this.#serializableGet();
    if (chance < 86) return this.#list(false);
    if (chance < 90) return this.#list(true);
    if (chance < 94) return this.#pastGet();
    if (chance < 96) return this.#compact();
    if (chance < 98) return this.#cancelledGet();
    return this.#startLease();
  }

  #key(): string {
    return `k${this.#random.below(this.#cluster.swarm.keys)}`;
  }

  #value(): string {
    return `${this.#name}.${++this.#values}`.padEnd(this.#cluster.swarm.valueBytes, '.');
  }

  /** Sends a write and records it, whatever its outcome. */
  async #write(
    write: Pick<WriteCall, 'kind' | 'key' | 'value' | 'expected'>,
    send: () => Promise<WriteCall['outcome']>,
  ): Promise<void> {
    const startMs = this.#now();
    const note = (outcome: WriteCall['outcome'], endMs: number): void => {
      this.#calls.writes.push({ ...write, startMs, endMs, outcome });
      this.#cluster.note(`${this.#name} ${write.kind} ${write.key} ${outcome.kind}`);
    };
    try {
      const outcome = await send();
      note(outcome, this.#now());
      if ('revision' in outcome) this.#saw(outcome.revision);
    } catch (error) {
      const isUnknown = !isStoreError(error) || error.outcome === 'unknown';
      note({ kind: isUnknown ? 'unknown' : 'refused' }, isUnknown ? Infinity : this.#now());
      throw error;
    }
  }

  #put(): Promise<void> {
    const key = this.#key();
    const value = this.#value();
    return this.#write({ kind: 'put', key, value, expected: undefined }, async () => {
      const put = { kind: 'put', key: utf8(key), value: utf8(value) } as const;
      const success = [{ ...put, leaseId: NO_ID, withPrevious: false }];
      const { revision } = await this.#kv.txn({ compare: [], success, failure: [] });
      this.#known.set(key, revision);
      return { kind: 'done', revision };
    });
  }

  /** The version of a key that only this client writes counts how often its puts were applied. */
  #increment(): Promise<void> {
    const key = `counter of ${this.#name}`;
    const value = this.#value();
    const count = this.#count;
    return this.#write({ kind: 'put', key, value, expected: undefined }, async () => {
      const put = { kind: 'put', key: utf8(key), value: utf8(value) } as const;
      const success = [{ ...put, leaseId: NO_ID, withPrevious: true }];
      count.greatest += 1;
      const { revision, results } = await this.#kv
        .txn({ compare: [], success, failure: [] })
        .catch((error: unknown) => {
          if (isStoreError(error) && error.outcome === 'none') count.greatest -= 1;
          throw error;
        });
      const previous = results[0]?.kind === 'put' ? results[0].previous : undefined;
      this.#cluster.truth.checkState('a previous value', revision - 1, key, seenState(previous));
      const version = (previous?.version ?? 0) + 1;
      if (version <= count.least || version > count.greatest) {
        this.#cluster.complaints.add('a request is applied at most once', {
          key,
          version,
          ...count,
        });
      }
      count.least = version;
      return { kind: 'done', revision };
    });
  }

  #optimisticPut(leaseId: string, key = this.#key()): Promise<void> {
    const value = this.#value();
    const expected = this.#known.get(key) ?? 0;
    return this.#write({ kind: 'put', key, value, expected }, async () => {
      const result = await this.#kv.optimisticPut(utf8(key), utf8(value), expected as Revision, {
        leaseId,
      });
      if (result.succeeded) this.#known.set(key, result.revision);
      return result.succeeded
        ? { kind: 'done', revision: result.revision }
        : this.#conflict(key, result);
    });
  }

  async #optimisticDelete(): Promise<void> {
    const key = this.#key();
    const expected = this.#known.get(key) ?? 0;
    // A delete that expects the key to be absent changes nothing, so read instead.
    if (expected === 0) return this.#get();
    return this.#write({ kind: 'delete', key, value: '', expected }, async () => {
      const result = await this.#kv.optimisticDelete(utf8(key), expected as Revision);
      if (!result.succeeded) return this.#conflict(key, result);
      this.#known.delete(key);
      return { kind: 'done', revision: result.revision };
    });
  }

  /** Deletes all keys, or those that share a first digit. */
  async #deleteRange(): Promise<void> {
    const prefix = this.#key().slice(0, 1 + this.#random.below(2));
    const range = { start: utf8(prefix), end: utf8(`${prefix}~`) };
    const success = [{ kind: 'deleteRange', range, withPrevious: true } as const];
    const { revision, results } = await this.#kv.txn({ compare: [], success, failure: [] });
    const previous = results[0]?.kind === 'deleteRange' ? results[0].previous : [];
    const found = new Map(previous.map((each) => [fromUtf8(each.key), seenState(each)]));
    const before = found.size > 0 ? revision - 1 : revision;
    const { truth, swarm } = this.#cluster;
    for (let i = 0; i < swarm.keys; i++) {
      const key = `k${i}`;
      if (!key.startsWith(prefix)) continue;
      truth.checkState('a previous value', before, key, found.get(key));
      truth.checkState('a deleted key', revision, key, undefined);
    }
    this.#saw(revision);
  }

  #conflict(
    key: string,
    { revision, keyValue }: { readonly revision: number; readonly keyValue: KeyValue | undefined },
  ): WriteCall['outcome'] {
    const found = keyValue?.modRevision ?? 0;
    if (found === 0) this.#known.delete(key);
    else this.#known.set(key, found);
    return { kind: 'conflict', revision, found };
  }

  async #get(): Promise<void> {
    const key = this.#key();
    const startMs = this.#now();
    const { revision, keyValue } = await this.#kv.get(utf8(key));
    const found = seenState(keyValue);
    this.#calls.reads.push({ key, startMs, endMs: this.#now(), revision, found });
    this.#cluster.note(`${this.#name} get ${key} ${revision}`);
    this.#saw(revision);
    if (found !== undefined) this.#known.set(key, found.modRevision);
  }

  /** Aborts a read in flight. The client and the replica must drop it and keep working. */
  async #cancelledGet(): Promise<void> {
    const given = new AbortController();
    const reason = new Error('cancelled');
    const stop = this.#process.clock.after(this.#random.unit() * 10, () => given.abort(reason));
    try {
      await this.#kv.get(utf8(this.#key()), { signal: given.signal });
    } catch (error) {
      if (error !== reason) throw error;
    } finally {
      stop();
    }
  }

  async #serializableGet(): Promise<void> {
    const key = this.#key();
    const seen = this.#seenRevision;
    const { revision, keyValue } = await this.#kv.get(utf8(key), { serializable: true });
    const { truth } = this.#cluster;
    truth.checkState('a serializable read', revision, key, seenState(keyValue));
    this.#neverBack(revision, seen);
  }

  async #list(serializable: boolean): Promise<void> {
    const startMs = this.#now();
    const seen = this.#seenRevision;
    const { revision, keyValues, more } = await this.#kv.list(ALL, { serializable });
    if (more) return;
    const found = new Map(keyValues.map((each) => [fromUtf8(each.key), seenState(each)]));
    const { truth, swarm } = this.#cluster;
    for (let i = 0; i < swarm.keys; i++) {
      truth.checkState('a list', revision, `k${i}`, found.get(`k${i}`));
    }
    this.#neverBack(revision, seen);
    if (serializable) return;
    const key = 'k0';
    this.#calls.reads.push({ key, startMs, endMs: this.#now(), revision, found: found.get(key) });
  }

  async #pastGet(): Promise<void> {
    const key = this.#key();
    const past = Math.max(1, this.#seenRevision - this.#random.below(50)) as Revision;
    const { keyValue } = await this.#kv.get(utf8(key), { revision: past });
    this.#cluster.truth.checkState('a read of the past', past, key, seenState(keyValue));
  }

  async #compact(): Promise<void> {
    const target = Math.max(1, this.#seenRevision - this.#random.below(20));
    await this.#kv.compact(target as Revision);
  }

  /** Grants a lease, renews it for a while, then abandons or revokes it. */
  async #startLease(): Promise<void> {
    const { leases } = this.#cluster;
    const calledMs = this.#now();
    const { leaseId } = await this.#kv.grantLease(1 + this.#random.below(5));
    leases.renewed(leaseId, calledMs);
    for (let i = this.#random.below(8); i > 0 && !this.isStopped; i--) {
      if (this.#random.unit() < 0.5) {
        await this.#optimisticPut(leaseId, `k${this.#random.below(this.#cluster.swarm.keys)}`);
      }
      await this.#sleep(this.#random.below(1_500));
      const renewedMs = this.#now();
      const { ttlSeconds } = await this.#kv.keepAliveLease(leaseId);
      if (ttlSeconds === 0) return;
      leases.renewed(leaseId, renewedMs);
    }
    if (this.#random.unit() < 0.3) {
      leases.revoking(leaseId);
      await this.#kv.revokeLease(leaseId);
    }
  }

  #saw(revision: number): void {
    this.#seenRevision = Math.max(this.#seenRevision, revision);
  }

  #neverBack(revision: number, seen: number): void {
    if (revision < seen) {
      const details = { client: this.#name, revision, seen };
      this.#cluster.complaints.add('reads are monotonic per client', details);
    }
    this.#saw(revision);
  }
}
