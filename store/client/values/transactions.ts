/**
 * Repeats the optimistic transactions of one client until they commit. The updates of a key run in
 * the order of their calls. Transactions have no order, and take turns only after a conflict.
 */
import { abortable } from '../../../base/async/abortable';
import { backoff } from '../../../base/backoff';
import { hasCode } from '../../../base/error';
import { delay, type Clock } from '../../../base/ports/clock';
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { Revision, Txn } from '../../kv';
import { Turns, type AbortableKvClient } from '../../wire';
import { asBuffer } from '../buffers';
import { isTransient } from '../retry';
import { keysPutBy, toCompare } from '../txn';
import { Attempt } from './attempt';
import { ExpiryLeases } from './expiry-leases';
import type { TransactionOptions } from './contract';
import { Scopes } from './scopes';

const BACKOFF_MS = { first: 1, max: 100 };
/** A transaction's turn ends after this time, since its function may wait for one behind it. */
const TURN_MS = 1_000;
/** A nested update is harmless if the outer function does not await it, which only time shows. */
const DEADLOCK_MS = 15_000;
/** A function may well cause a few of its conflicts, as when it first creates a missing key. */
const OWN_CONFLICTS_MAX = 10;

/** One attempt's reads and writes. It passes the user's function to `invoke`. */
export type Work<T> = (
  attempt: Attempt,
  invoke: <R>(work: () => R | Promise<R>) => Promise<R>,
) => Promise<T>;

/** One run of the function of an update or a transaction. */
interface Run {
  /** The key of an update. */
  readonly path: string | undefined;
  /** The keys that it has written through other calls, with the latest revision. */
  readonly written: Map<string, Revision>;
  /** The updates that it has called, while they wait for their turn. */
  readonly nested: Set<{ readonly path: string }>;
}

type Caller = 'update' | 'transaction';

/** How an attempt has ended. A conflict names its key, if that is known. */
type Ending<T> = { result: T } | { conflict?: string | undefined; isOwn?: boolean };

/** Shared by all views of a client. */
export class Transactions {
  readonly #kv: AbortableKvClient;
  readonly #clock: Clock;
  readonly #leases: ExpiryLeases;
  readonly #random: Random;
  readonly #updates = new Turns();
  readonly #retries = new Turns();
  /** By key, the update whose function is running. */
  readonly #updating = new Map<string, Run>();
  readonly #scopes = new Scopes<Run>();

  constructor(kv: AbortableKvClient, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
    this.#leases = new ExpiryLeases(kv, clock);
    // It only spreads out retries.
    this.#random = new SeededRandom(`${clock.wallMs()} ${clock.monotonicMs()}`);
  }

  /** An attempt on its own, for calls that have no function to repeat. */
  begin({ signal, fence }: TransactionOptions): Attempt {
    signal?.throwIfAborted();
    const store = this.#kv.withSignal(signal);
    const kv = {
      get: store.get.bind(store),
      txn: (txn: Txn) => this.recording(store.txn(txn), (result) => keysPutBy(txn, result)),
    };
    const compare = fence === undefined ? undefined : toCompare('fence', fence);
    return new Attempt({ kv, leases: this.#leases, signal, fence: compare });
  }

  /** Passes on a write, and records it if the function of an update or a transaction makes it. */
  recording<R extends { readonly revision: Revision }>(
    write: Promise<R>,
    keysOf: (result: R) => Uint8Array[],
  ): Promise<R> {
    const runs = this.#scopes.enclosing;
    if (runs.length === 0) return write;
    return write.then((result) => {
      for (const key of keysOf(result)) {
        for (const { written } of runs) written.set(asBuffer(key).toString(), result.revision);
      }
      return result;
    });
  }

  /** Runs an update, once the earlier updates of its key have settled. */
  async update<T>(path: string, options: TransactionOptions, work: Work<T>): Promise<T> {
    const { started, ended } = this.#updates.join(path);
    try {
      const stop = this.#onDeadlock(path, () => started.reject(nestedUpdate(path)));
      await abortable(started.promise, options.signal).finally(stop);
      return await this.#repeat('update', options, () => this.#attempt(options, work, { path }));
    } finally {
      ended.resolve();
    }
  }

  /** Runs a transaction. Each repetition waits for a turn on the key of the last conflict. */
  run<T>(options: TransactionOptions, work: Work<T>): Promise<T> {
    // A nested transaction takes no turns, since the outer one may have the turn that it needs.
    const isNested = this.#scopes.enclosing.length > 0;
    return this.#repeat('transaction', options, async (conflict) => {
      if (isNested) return this.#attempt(options, work, {});
      if (conflict === undefined) return this.#attempt(options, work, { isNew: true });
      return this.#inTurn(conflict, options.signal, () => this.#attempt(options, work, {}));
    });
  }

  /** Only a conflict repeats an attempt, never an unknown outcome. */
  async #repeat<T>(
    caller: Caller,
    { signal }: TransactionOptions,
    attempt: (conflict: string | undefined) => Promise<Ending<T>>,
  ): Promise<T> {
    let conflict: string | undefined;
    let ownConflicts = 0;
    for (let conflicts = 0; ; conflicts++) {
      const ending = await attempt(conflict);
      if ('result' in ending) return ending.result;
      conflict = ending.conflict ?? conflict;
      ownConflicts = ending.isOwn === true ? ownConflicts + 1 : 0;
      if (conflict !== undefined && ownConflicts === OWN_CONFLICTS_MAX) {
        throw selfConflict(caller, conflict);
      }
      if (conflicts === 0) continue;
      await delay(this.#clock, this.#random.unit() * backoff(BACKOFF_MS, conflicts), signal);
    }
  }

  async #inTurn<T>(
    path: string,
    signal: AbortSignal | undefined,
    attempt: () => Promise<T>,
  ): Promise<T> {
    const { started, ended } = this.#retries.join(path);
    try {
      await abortable(started.promise, signal);
      return await attempt().finally(this.#clock.after(TURN_MS, ended.resolve));
    } catch (error) {
      // In an outage, the waiting transactions would time out one after another.
      const isOutage = isTransient(error) && !hasCode(error, 'STORE_OVERLOADED');
      if (isOutage && signal?.aborted !== true) this.#retries.startAll(path);
      throw error;
    } finally {
      ended.resolve();
    }
  }

  /** `path` is the key of an update. `isNew` marks a transaction that has had no conflict. */
  async #attempt<T>(
    options: TransactionOptions,
    work: Work<T>,
    { path, isNew = false }: { path?: string; isNew?: boolean },
  ): Promise<Ending<T>> {
    const { signal } = options;
    const attempt = this.begin(options);
    const run: Run = { path, written: new Map(), nested: new Set() };
    try {
      const working = work(attempt, async (own) =>
        isNew ? own() : this.#invoke(run, own, signal),
      );
      const result = await abortable(working, signal);
      attempt.end();
      if (attempt.isCompacted) return {};
      if (attempt.isReadOnly) return { result };
      // New transactions would otherwise keep overtaking those that wait.
      const queued = attempt.updatedPaths.find((each) => this.#retries.has(each));
      if (isNew && queued !== undefined) return { conflict: queued };
      if ((await attempt.commit()).succeeded) return { result };
      for (const [conflict, revision] of run.written) {
        if (await attempt.hasReadBefore(conflict, revision)) return { conflict, isOwn: true };
      }
      return { conflict: await attempt.changedPath() };
    } catch (error) {
      attempt.end();
      if (attempt.isCompacted) return {};
      throw error;
    }
  }

  async #invoke<R>(
    run: Run,
    work: () => R | Promise<R>,
    signal: AbortSignal | undefined,
  ): Promise<R> {
    signal?.throwIfAborted();
    if (run.path !== undefined) this.#updating.set(run.path, run);
    try {
      return await abortable(Promise.resolve(this.#scopes.run(run, work)), signal);
    } finally {
      if (run.path !== undefined) this.#updating.delete(run.path);
      this.#scopes.end(run);
    }
  }

  /** Calls `listener` if an update keeps waiting for its own caller. Returns what cancels that. */
  #onDeadlock(path: string, listener: () => void): (() => void) | undefined {
    const outer = this.#scopes.enclosing;
    if (outer.length === 0) return undefined;
    const wait = { path };
    for (const { nested } of outer) nested.add(wait);
    const cancel = this.#clock.after(DEADLOCK_MS, () => {
      const blockers = new Set([this.#updating.get(path)]);
      for (const run of blockers) {
        for (const each of run?.nested ?? []) blockers.add(this.#updating.get(each.path));
      }
      if (outer.some((run) => blockers.has(run))) listener();
    });
    return () => {
      cancel();
      for (const { nested } of outer) nested.delete(wait);
    };
  }
}

function nestedUpdate(path: string): TypeError {
  return new TypeError(
    `update: "${path}" is updated inside its own update, or inside one that its update waits for. ` +
      'Make both changes in one function or transaction.',
  );
}

function selfConflict(caller: Caller, path: string): TypeError {
  return new TypeError(
    `${caller}: it conflicts with itself. Its function reads "${path}", ` +
      `and has written it with another call in ${OWN_CONFLICTS_MAX} attempts. Those writes remain. ` +
      (caller === 'update' ? 'Return the new value instead.' : 'Write with tx.set instead.'),
  );
}
