/** The MVCC store of an in-memory server, with bulk access that bypasses the API. */
import type { WhenPopulated } from '../../../apiserver/controllers';
import type { Flow } from '../../../base/async/scheduler';
import { fromUtf8, keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { hasCode } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import { MemoryEngine, type MemoryEngineOptions } from '../../../store/engine';
import type { Operation, Revision, TxnKv } from '../../../store/kv';
import { openLocalStore, type LocalStore } from '../../../store/replica/local/local-store';
import type { ServiceContext } from '../../service';
import type { Entry, State } from './state-changes';

/** kube-apiserver's compaction interval. */
const HISTORY_KEPT_MS = 5 * 60_000;

/** Kept whatever their age, for watches that resume and paused tests. */
const REVISIONS_KEPT = 1_000;

/** An open store. */
export class MemoryStore {
  readonly kv: TxnKv;
  /** Rejects on a fatal error, and never resolves. */
  readonly failed: Promise<never>;
  /** The scheduler's flow in which compaction and long scans take turns, once the server exists. */
  flow: Flow | undefined;
  readonly #engine: MemoryEngine;
  readonly #local: LocalStore;
  #wholeReads = 0;

  /** Opens an empty store, or a copy of `original` with the same revisions. */
  static async open(
    context: ServiceContext & { readonly leaseClock?: Clock },
    original?: MemoryStore,
  ): Promise<MemoryStore> {
    let store: MemoryStore | undefined = undefined;
    const turn = (): Promise<void> | undefined =>
      store === undefined ? undefined : store.#scanTurn();
    const engine =
      original === undefined ? new MemoryEngine({ turn }) : await original.#forkEngine({ turn });
    const { promise: failed, reject: fail } = Promise.withResolvers<never>();
    const local = await openLocalStore({
      engine,
      clock: context.clock,
      leaseClock: context.leaseClock,
      random: context.random.fork('store'),
      logger: context.logger,
      historyKeptMs: HISTORY_KEPT_MS,
      historyKeptRevisionsMin: REVISIONS_KEPT,
      maintenanceTurn: () => store?.flow?.turn(),
      fail,
    });
    store = new MemoryStore(engine, local, failed);
    return store;
  }

  private constructor(engine: MemoryEngine, local: LocalStore, failed: Promise<never>) {
    this.kv = local.kv;
    this.failed = failed;
    this.#engine = engine;
    this.#local = local;
  }

  get revision(): Revision {
    return this.#local.state.revision();
  }

  /**
   * Reads every key at one revision. Values share their bytes with the engine. It takes no turns,
   * or a write could come between it and the reset that is planned from it.
   */
  async read(): Promise<{ readonly revision: Revision; readonly state: State }> {
    const { revision } = this;
    this.#wholeReads += 1;
    try {
      return { revision, state: await this.#stateAt(revision) };
    } finally {
      this.#wholeReads -= 1;
    }
  }

  #scanTurn(): Promise<void> | undefined {
    return this.#wholeReads > 0 ? undefined : this.flow?.turn();
  }

  async #stateAt(revision: Revision): Promise<State> {
    const state = new Map<string, Entry>();
    let start = utf8('/');
    for (;;) {
      const page = await this.kv.list({ start, end: undefined }, { revision });
      for (const { key, value, leaseId } of page.keyValues) {
        const ttlSeconds = this.#local.state.lease(leaseId)?.ttlSeconds;
        state.set(fromUtf8(key), { value, ttlSeconds });
      }
      const last = page.keyValues.at(-1);
      if (!page.more || last === undefined) return state;
      start = keyAfter(last.key);
    }
  }

  /**
   * Deletes, then puts, and resolves with the last revision. Each write has its own revision, so a
   * watch can resume after any event, yet readers see all or none: the store applies what one turn
   * proposes as one batch.
   */
  async write(deletes: readonly string[], puts: State): Promise<Revision> {
    const leases = new Map<number | undefined, string>();
    for (const { ttlSeconds } of puts.values()) {
      if (ttlSeconds === undefined || leases.has(ttlSeconds)) continue;
      leases.set(ttlSeconds, await this.#leaseFor(ttlSeconds));
    }
    const operations: Operation[] = [];
    for (const key of deletes) {
      operations.push({ kind: 'deleteRange', range: { key: utf8(key) }, withPrevious: false });
    }
    for (const [key, { value, ttlSeconds }] of puts) {
      const leaseId = leases.get(ttlSeconds) ?? NO_ID;
      operations.push({ kind: 'put', key: utf8(key), value, leaseId, withPrevious: false });
    }
    const results = await Promise.all(
      operations.map((operation) =>
        this.kv.txn({ compare: [], success: [operation], failure: [] }),
      ),
    );
    return results.at(-1)?.revision ?? this.revision;
  }

  /** Watches the keys of a resource until the first one appears. */
  readonly whenPopulated: WhenPopulated = async ({ keySegment }, { onEmpty, signal }) => {
    const start = utf8(`/registry/${keySegment}/`);
    const range = { start, end: prefixRangeEnd(start) };
    const found = await this.kv.list(range, { limit: 1, keysOnly: true, serializable: true });
    if (found.keyValues.length > 0) return;
    await onEmpty();
    const startRevision = (found.revision + 1) as Revision;
    try {
      for await (const batch of this.kv.watch(range, { startRevision, signal })) {
        if (batch.kind === 'events') return;
      }
    } catch (error) {
      // Returning early is harmless: the caller lists and watches for itself.
      if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    }
  };

  /** Gives every lease its full TTL again. */
  async renewLeases(): Promise<void> {
    const leases = [...this.#local.state.leases()];
    await Promise.all(leases.map(({ leaseId }) => this.kv.keepAliveLease(leaseId)));
  }

  /** Compacts by count. Five minutes of a fast test suite are hundreds of megabytes. */
  async trimHistory(): Promise<void> {
    const target = (this.revision - REVISIONS_KEPT) as Revision;
    if (target <= this.#local.state.compactRevision()) return;
    try {
      await this.kv.compact(target);
    } catch (error) {
      if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    }
  }

  close(): Promise<void> {
    return this.#local.close();
  }

  /** Renews an existing lease if there is one: a new one for each reset would pile up. */
  async #leaseFor(ttlSeconds: number): Promise<string> {
    const lease = [...this.#local.state.leases()].findLast(
      (each) => each.ttlSeconds === ttlSeconds,
    );
    if (lease !== undefined && (await this.kv.keepAliveLease(lease.leaseId)).ttlSeconds > 0) {
      return lease.leaseId;
    }
    return (await this.kv.grantLease(ttlSeconds)).leaseId;
  }

  async #forkEngine(options: MemoryEngineOptions): Promise<MemoryEngine> {
    // Opening a store verifies all that was written since the last flush.
    await this.#local.state.flush();
    return this.#engine.fork(options);
  }
}
