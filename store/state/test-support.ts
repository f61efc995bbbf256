/** A state store on a memory engine with a counter of entries, for the tests of this folder. */
import { utf8, fromUtf8, keyAfter } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { AuthTable } from '../auth';
import type { CommandBody, CommandResult } from '../command';
import { MemoryEngine, type KvEngine } from '../engine';
import type { Operation, Revision } from '../kv';
import { DEFAULT_TUNING, type StoreTuning } from '../tuning';
import type { StateStoreOptions } from './state-options';
import { StateStore } from './state-store';
import type { BatchResult, StateEntry } from './apply/batch-result';

/** The cluster of all test stores. */
export const CLUSTER = '00000000000000c1';
/** A lease id. */
export const LEASE = '00000000000000aa';
/** A membership. */
export const CONF = {
  voters: ['0000000000000001', '0000000000000002'],
  votersOutgoing: [],
  learners: ['0000000000000003'],
  learnersNext: [],
  autoLeave: true,
};
/** All keys. */
export const ALL = { start: new Uint8Array(0), end: undefined };
/** Casts a number to a revision. */
export const at = (revision: number): Revision => revision as Revision;

/** A list of `length` items. */
export const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));

/** Thresholds at which a few keys fill several pages, chunks and parts. */
export const TINY: Partial<StoreTuning> = {
  index: { pageKeys: 4, pageKeyBytes: 64, chunkEntries: 4, deletedPerTurn: 6, prunedPages: 2 },
  storedIndex: { ...DEFAULT_TUNING.storedIndex, partBytes: 1_000 },
  rangeChunk: { records: 6, bytes: 200 },
  lookups: { syncRecords: 2, applySyncRecords: 3, syncMs: 4 },
  changeChunk: { first: 2, records: 7 },
};

/** A store with a counter of entries. */
export class Bench<Engine extends KvEngine = MemoryEngine> {
  readonly engine: Engine;
  readonly store: StateStore;
  readonly #batches: BatchResult[];
  term = 1;

  constructor(engine: Engine, store: StateStore, batches: BatchResult[] = []) {
    this.#batches = batches;
    this.engine = engine;
    this.store = store;
  }

  static async open(
    engine = new MemoryEngine(),
    options: Partial<StateStoreOptions> = {},
  ): Promise<Bench> {
    const batches: BatchResult[] = [];
    const onApplied = (batch: BatchResult): void => {
      batches.push(batch);
      options.onApplied?.(batch);
    };
    const store = await StateStore.open({ engine, clusterId: CLUSTER, ...options, onApplied });
    // Such a test is about the reads that reach the engine.
    if (engine instanceof ReadCounter) store.cache.close();
    return new Bench(engine, store, batches);
  }

  entries(bodies: readonly CommandBody[]): StateEntry[] {
    const first = this.store.applied().index + 1;
    return bodies.map((body, i) => {
      const requestId = { memberId: CLUSTER, incarnation: 1, counter: first + i };
      return { index: first + i, term: this.term, command: { ...body, requestId } };
    });
  }

  /** With the results and events of all batches, if {@link open} has made the store. */
  async apply(...bodies: readonly CommandBody[]): Promise<BatchResult> {
    const entries = this.entries(bodies);
    this.#batches.length = 0;
    const last = await this.store.apply(entries, CONF);
    const all = [...this.#batches.slice(0, -1), last];
    const results = all.flatMap((batch) => batch.results);
    return { ...last, results, changes: all.flatMap((batch) => batch.changes) };
  }

  async one(body: CommandBody): Promise<CommandResult> {
    return (await this.apply(body)).results[0] as CommandResult;
  }

  async keys(): Promise<string> {
    const { keyValues } = await this.store.ranges.list(ALL);
    return keyValues.map(({ key, value }) => `${fromUtf8(key)}=${fromUtf8(value)}`).join(' ');
  }
}

/** A put that asks for the previous state. */
export const put = (key: string, value: string, leaseId = NO_ID): CommandBody & Operation => ({
  kind: 'put',
  key: utf8(key),
  value: utf8(value),
  leaseId,
  withPrevious: true,
});
/** A deletion of one key, or of a range. */
export const remove = (start: string, end?: string): CommandBody & Operation => ({
  kind: 'deleteRange',
  range: { start: utf8(start), end: end === undefined ? keyAfter(utf8(start)) : utf8(end) },
  withPrevious: true,
});

/** A put or deletion that does not ask for the previous state. */
export const quiet = (operation: CommandBody & Operation): CommandBody & Operation =>
  ({ ...operation, withPrevious: false }) as CommandBody & Operation;
/** A transaction without conditions. */
export const txnOf = (success: readonly Operation[]): CommandBody => ({
  kind: 'txn',
  txn: { compare: [], success, failure: [] },
});

/** A compaction. */
export const compact = (revision: number): CommandBody => ({
  kind: 'compact',
  revision: at(revision),
});

/** Removes all history that can be removed now. */
export async function settle(store: StateStore): Promise<void> {
  while (await store.compactSlice());
}

/** A store in which a was put twice and b once: revision 4. */
export async function seeded(): Promise<Bench> {
  const bench = await Bench.open();
  await bench.apply(put('a', '1'), put('b', '2'), put('a', '3'));
  return bench;
}

/** An engine that counts what it reads. */
export class ReadCounter extends MemoryEngine {
  /** The entries that its iterators have returned. */
  entries = 0;
  iterators = 0;
  lookups = 0;
  #nextStall: Promise<void> | undefined;

  /** The next scan or `getMany` returns nothing until the result is called. */
  stallNextRead(): () => void {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    this.#nextStall = promise;
    return () => resolve(undefined);
  }

  override iterate(...given: Parameters<KvEngine['iterate']>): ReturnType<KvEngine['iterate']> {
    const iterator = super.iterate(...given);
    const stall = this.#takeStall();
    this.iterators += 1;
    return {
      close: () => iterator.close(),
      next: async (count) => {
        if (stall) await stall;
        const chunk = await iterator.next(count);
        this.entries += chunk.length;
        return chunk;
      },
    };
  }

  override getSync(...given: Parameters<KvEngine['getSync']>): ReturnType<KvEngine['getSync']> {
    this.lookups += 1;
    return super.getSync(...given);
  }

  override getMany(...given: Parameters<KvEngine['getMany']>): ReturnType<KvEngine['getMany']> {
    this.lookups += given[0].length;
    return this.#takeStall()?.then(() => super.getMany(...given)) ?? super.getMany(...given);
  }

  #takeStall(): Promise<void> | undefined {
    const stall = this.#nextStall;
    this.#nextStall = undefined;
    return stall;
  }
}

/** A table that compares by its content, whatever kind of map holds that. */
export function plainAuth(auth: AuthTable): AuthTable {
  return { ...auth, users: new Map(auth.users), roles: new Map(auth.roles) };
}
