/**
 * Repeats the optimistic transactions of one client until they commit. The updates of a key run in
 * the order of their calls. Transactions have no order. Both take turns only on a contended key.
 */
import { abortable } from '../../../base/async/abortable';
import { hasCode } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import { SeededRandom } from '../../../base/ports/random';
import type { Revision, Txn, TxnResult } from '../../kv';
import { Turns, type AbortableKvClient } from '../../wire';
import { asBuffer } from '../buffers';
import { isTransient } from '../retry';
import { keysPutBy, toCompare } from '../txn';
import { Attempt, type Read } from './attempt';
import { Contender, type ContenderHost } from './contender';
import { ExpiryLeases } from './expiry-leases';
import type { TransactionOptions } from './contract';
import { Scopes } from './scopes';

/** The most updates that share a read and a turn, while other clients may be waiting. */
const STREAK_MAX = 16;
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

/**
 * Consecutive updates of a key, each of which starts from the commit before it. They cannot be sent
 * together: no compare tells that commit from an equal write of another client.
 */
interface Streak {
  readonly contender: Contender;
  readonly length: number;
  committed?: Read | undefined;
  /** The last update that was called before that commit. For a later one, it could be stale. */
  readonly lastCall: number;
}

/** An update or a transaction. */
interface Call<T> {
  readonly options: TransactionOptions;
  readonly work: Work<T>;
  readonly contender: Contender;
  /** A nested call takes no turns, since the outer one may have the turn that it needs. */
  readonly isNested: boolean;
  /** The key of an update, and its state if that needs no read. */
  readonly path?: string;
  readonly known?: Read | undefined;
}

type Caller = 'update' | 'transaction';

interface Success<T> {
  readonly result: T;
  readonly committed?: Read | undefined;
}

/** How an attempt has ended. A conflict names its key, if that is known. */
type Ending<T> = Success<T> | { conflict?: string | undefined; isOwn?: boolean };

/** Shared by all views of a client. */
export class Transactions {
  readonly #kv: AbortableKvClient;
  readonly #clock: Clock;
  readonly #leases: ExpiryLeases;
  readonly #host: ContenderHost;
  readonly #updates = new Turns((path) => this.#endStreak(path));
  readonly #streaks = new Map<string, Streak>();
  readonly #retries = new Turns();
  /** By key, the update whose function is running. */
  readonly #updating = new Map<string, Run>();
  readonly #scopes = new Scopes<Run>();
  #updateCalls = 0;

  constructor(kv: AbortableKvClient, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
    this.#leases = new ExpiryLeases(kv, clock);
    // It only spreads out retries.
    const random = new SeededRandom(`${clock.wallMs()} ${clock.monotonicMs()}`);
    this.#host = { kv, clock, random };
  }

  /** Starts an attempt. Without a `contender`, it neither gives way to claims nor makes any. */
  begin({ signal, fence }: TransactionOptions, contender?: Contender): Attempt {
    signal?.throwIfAborted();
    const kv = this.#kv.withSignal(signal);
    const commit = (txn: Txn): Promise<TxnResult | undefined> => {
      const turnId = contender?.turnId;
      const write = turnId === undefined ? kv.txn(txn) : kv.txnInTurn(txn, turnId);
      return this.recording(write, (result) => keysPutBy(txn, result));
    };
    const claim = (path: string): Promise<void> | undefined => contender?.claimAlso(path);
    const compare = fence === undefined ? undefined : toCompare('fence', fence);
    return new Attempt({ kv, commit, claim, leases: this.#leases, signal, fence: compare });
  }

  /** Passes on a write, and records it if the function of an update or a transaction makes it. */
  recording<R extends { readonly revision: Revision } | undefined>(
    write: Promise<R>,
    keysOf: (result: NonNullable<R>) => Uint8Array[],
  ): Promise<R> {
    const runs = this.#scopes.enclosing;
    if (runs.length === 0) return write;
    return write.then((result) => {
      if (result === undefined) return result;
      for (const key of keysOf(result)) {
        for (const { written } of runs) written.set(asBuffer(key).toString(), result.revision);
      }
      return result;
    });
  }

  /** Runs an update, once the earlier updates of its key have settled. */
  async update<T>(path: string, options: TransactionOptions, work: Work<T>): Promise<T> {
    const call = ++this.#updateCalls;
    const isNested = this.#scopes.enclosing.length > 0;
    const { started, ended } = this.#updates.join(path);
    try {
      const stop = this.#onDeadlock(path, () => started.reject(nestedUpdate(path)));
      await abortable(started.promise, options.signal).finally(stop);
      const { contender, length, committed: known } = this.#streakFor(path, call);
      const streak: Streak = { contender, length: length + 1, lastCall: this.#updateCalls };
      this.#streaks.set(path, streak);
      const success = await this.#repeat({ options, work, contender, isNested, path, known });
      streak.committed = success.committed;
      return success.result;
    } finally {
      ended.resolve();
    }
  }

  /** Runs a transaction. Each repetition waits for a turn on the key of the last conflict. */
  async run<T>(options: TransactionOptions, work: Work<T>): Promise<T> {
    const isNested = this.#scopes.enclosing.length > 0;
    const contender = new Contender(this.#host, this.#retries);
    try {
      return (await this.#repeat({ options, work, contender, isNested })).result;
    } finally {
      contender.leave();
    }
  }

  #streakFor(path: string, call: number): Streak {
    const streak = this.#streaks.get(path);
    if (streak?.committed && call <= streak.lastCall && streak.length < STREAK_MAX) return streak;
    this.#endStreak(path);
    return { contender: new Contender(this.#host), length: 0, lastCall: call };
  }

  #endStreak(path: string): void {
    this.#streaks.get(path)?.contender.leave();
    this.#streaks.delete(path);
  }

  /** Only a conflict repeats an attempt, never an unknown outcome. */
  async #repeat<T>(call: Call<T>): Promise<Success<T>> {
    const { signal } = call.options;
    let conflict: string | undefined;
    let ownConflicts = 0;
    try {
      for (let earlierLosses = 0; ; earlierLosses++) {
        call.contender.startRun();
        const attempt = this.begin(call.options, call.isNested ? undefined : call.contender);
        const ending = await this.#attempt(attempt, call, earlierLosses === 0);
        if ('result' in ending) return ending;
        conflict = ending.conflict ?? conflict;
        ownConflicts = ending.isOwn === true ? ownConflicts + 1 : 0;
        if (conflict !== undefined && ownConflicts === OWN_CONFLICTS_MAX) {
          throw selfConflict(call.path === undefined ? 'transaction' : 'update', conflict);
        }
        const path = call.isNested ? undefined : conflict;
        const { readPaths, updatedPaths } = attempt;
        await call.contender.wait({ path, readPaths, updatedPaths, earlierLosses }, signal);
      }
    } catch (error) {
      // In an outage, the waiting transactions would time out one after another.
      const isOutage = isTransient(error) && !hasCode(error, 'STORE_OVERLOADED');
      if (isOutage && conflict !== undefined && signal?.aborted !== true)
        this.#retries.startAll(conflict);
      throw error;
    }
  }

  async #attempt<T>(attempt: Attempt, call: Call<T>, isFirst: boolean): Promise<Ending<T>> {
    const { work, path, known } = call;
    const { signal } = call.options;
    // A new call gives way to those that wait, or it would keep overtaking them.
    const isNew = isFirst && !call.isNested;
    const isNewTransaction = isNew && path === undefined;
    const run: Run = { path, written: new Map(), nested: new Set() };
    try {
      if (path !== undefined) {
        if (isFirst && known !== undefined) attempt.assume(path, known);
        await attempt.get(path);
        if (isNew && attempt.isContended(path)) return { conflict: path };
      }
      const working = work(attempt, async (own) =>
        isNewTransaction ? own() : this.#invoke(run, own, signal),
      );
      const result = await abortable(working, signal);
      attempt.end();
      if (attempt.isCompacted) return {};
      if (attempt.isReadOnly) return { result };
      const queued = attempt.updatedPaths.find(
        (each) => this.#retries.has(each) || attempt.isContended(each),
      );
      if (isNewTransaction && queued !== undefined) return { conflict: queued };
      const { succeeded, revision: committedAt } = await attempt.commit();
      if (succeeded) {
        if (path === undefined) return { result };
        return { result, committed: await attempt.committed(path, committedAt) };
      }
      for (const [conflict, revision] of run.written) {
        if (await attempt.hasReadBefore(conflict, revision)) return { conflict, isOwn: true };
      }
      // No key has changed if the commit gave way to a claim.
      return { conflict: (await attempt.changedPath()) ?? attempt.updatedPaths[0] };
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
