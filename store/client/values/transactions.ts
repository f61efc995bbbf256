/**
 * Repeats the optimistic transactions of one client until they commit. An update waits for the turn
 * of its key. A transaction's keys are not known beforehand, so it does that after a conflict.
 */
import { abortable } from '../../../base/async/abortable';
import { hasCode } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { AbortableKvClient } from '../../wire';
import { asBuffer } from '../buffers';
import { isTransient } from '../retry';
import { toCompare } from '../txn';
import { Attempt } from './attempt';
import { ExpiryLeases } from './expiry-leases';
import type { TransactionOptions } from './contract';
import { Scopes } from './scopes';
import { Turn, Turns } from './turns';

/** A function loses its turn after this time, since it may be waiting for a call behind it. */
const STALL_MS = 3_000;
/** A function may well cause a few of its conflicts, as when it first creates a missing key. */
const OWN_CONFLICTS_MAX = 10;

/** One attempt's reads and writes. It passes the user's function to `invoke`. */
export type Work<T> = (
  attempt: Attempt,
  invoke: <R>(work: () => R | Promise<R>) => Promise<R>,
) => Promise<T>;

/** A call of `update` or `transaction`. */
interface Call {
  readonly options: TransactionOptions;
  readonly isUpdate: boolean;
  /** The key whose turn it takes. */
  path: string | undefined;
  stalls: number;
}

/** One run of a call's function. */
interface Run {
  readonly call: Call;
  readonly turn: Turn;
  /** The keys that it has written through other calls. */
  readonly written: Set<string>;
  /** The turns of those calls that wait for its own. */
  readonly nested: Turn[];
}

/** Shared by all views of a client. */
export class Transactions {
  readonly #kv: AbortableKvClient;
  readonly #clock: Clock;
  readonly #leases: ExpiryLeases;
  readonly #random: Random;
  readonly #turns: Turns;
  readonly #scopes = new Scopes<Run>();

  constructor(kv: AbortableKvClient, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
    this.#leases = new ExpiryLeases(kv, clock);
    // It only spreads out retries.
    this.#random = new SeededRandom(`${clock.wallMs()} ${clock.monotonicMs()}`);
    this.#turns = new Turns(clock, this.#random);
  }

  /** An attempt on its own, for calls that have no function to repeat. */
  begin({ signal, fence }: TransactionOptions): Attempt {
    signal?.throwIfAborted();
    const kv = this.#kv.withSignal(signal);
    const compare = fence === undefined ? undefined : toCompare('fence', fence);
    return new Attempt({ kv, leases: this.#leases, signal, fence: compare });
  }

  /** Records a write, in case the function of an update or a transaction is making it. */
  noteWrite(key: string | Uint8Array): void {
    for (const { written } of this.#scopes.enclosing) {
      written.add(typeof key === 'string' ? key : asBuffer(key).toString());
    }
  }

  /**
   * Runs `work` and commits. Only a conflict repeats it, never an unknown outcome. An update passes
   * the `path` of its only key.
   */
  async run<T>(options: TransactionOptions, work: Work<T>, path?: string): Promise<T> {
    const call: Call = { options, isUpdate: path !== undefined, path, stalls: 0 };
    let ownConflicts = 0;
    try {
      for (let isRetry = false; ; isRetry = true) {
        const run = this.#join(call, isRetry);
        const ending = await this.#attempt(run, work);
        run.turn.end('result' in ending ? 'committed' : 'conflict');
        if ('result' in ending) return ending.result;
        const { conflict = call.path } = ending;
        if (conflict === undefined) continue;
        if (run.written.has(conflict) && ++ownConflicts === OWN_CONFLICTS_MAX)
          throw selfConflict(call, conflict);
        if (conflict !== call.path) this.#leave(call);
        call.path = conflict;
      }
    } catch (error) {
      const isOutage =
        isTransient(error) &&
        !hasCode(error, 'STORE_OVERLOADED') &&
        options.signal?.aborted !== true;
      if (isOutage && call.path !== undefined) this.#turns.startAll(call.path);
      throw error;
    } finally {
      this.#leave(call);
    }
  }

  #join(call: Call, isRetry: boolean): Run {
    const turn = new Turn(call.isUpdate);
    if (call.path !== undefined) this.#turns.join(call.path, call, turn, isRetry);
    for (const outer of this.#scopes.enclosing) {
      if (outer.call.path !== call.path) continue;
      // A nested update is in order if the outer one does not await it, which only time shows.
      if (call.isUpdate && outer.call.isUpdate) outer.nested.push(turn);
      else this.#leave(outer.call);
    }
    return { call, turn, written: new Set(), nested: [] };
  }

  #leave(call: Call): void {
    if (call.path !== undefined) this.#turns.leave(call.path, call);
  }

  /** Resolves with the result, or else with the key of the conflict, if that is known. */
  async #attempt<T>(
    run: Run,
    work: Work<T>,
  ): Promise<{ result: T } | { conflict?: string | undefined }> {
    const { turn, call } = run;
    const { path, options } = call;
    const previous =
      path === undefined ? undefined : await abortable(turn.started.promise, options.signal);
    const attempt = this.begin(options);
    if (path !== undefined && previous !== undefined) attempt.assume(path, previous.bytes);
    try {
      const result = await abortable(
        work(attempt, (own) => this.#invoke(run, own)),
        options.signal,
      );
      attempt.end();
      if (attempt.isCompacted) return {};
      if (attempt.isReadOnly) return { result };
      // New transactions would otherwise keep overtaking those that wait.
      const conflict = attempt.writtenPaths.find(
        (each) => attempt.hasRead(each) && this.#turns.isContended(each),
      );
      if (path === undefined && conflict !== undefined) return { conflict };
      for (const each of attempt.writtenPaths) this.noteWrite(each);
      const { succeeded } = await attempt.commit(([write]) => {
        if (call.isUpdate && write?.kind === 'put') turn.passed.resolve(write.value);
      });
      return succeeded ? { result } : { conflict: await attempt.changedPath() };
    } catch (error) {
      attempt.end();
      if (attempt.isCompacted) return {};
      if (previous === undefined) throw error;
      // The assumed value may be the cause: it has enlarged the request, or it was never stored.
      const isSpurious = attempt.isSent
        ? hasCode(error, 'STORE_TOO_LARGE')
        : (await abortable(previous.turn.ended.promise, options.signal)) !== 'committed';
      if (isSpurious) return {};
      throw error;
    }
  }

  async #invoke<R>(run: Run, work: () => R | Promise<R>): Promise<R> {
    const { call } = run;
    const { path } = call;
    if (path === undefined) return work();
    // Unequal limits let one of two functions finish that each wait for the other's key.
    const cancel = this.#clock.after(STALL_MS * (1 + call.stalls * this.#random.unit()), () => {
      call.stalls += 1;
      for (const { started } of run.nested) started.reject(nestedUpdate(path));
      this.#leave(call);
    });
    try {
      return await abortable(Promise.resolve(this.#scopes.run(run, work)), call.options.signal);
    } finally {
      cancel();
      this.#scopes.end(run);
    }
  }
}

function nestedUpdate(path: string): TypeError {
  return new TypeError(
    `update: "${path}" is updated inside its own update, so each waits for the other. ` +
      'Make both changes in one function.',
  );
}

function selfConflict({ isUpdate }: Call, path: string): TypeError {
  return new TypeError(
    `${isUpdate ? 'update' : 'transaction'}: it conflicts with itself. Its function reads "${path}", ` +
      `and has written it with another call in ${OWN_CONFLICTS_MAX} attempts. Those writes remain. ` +
      (isUpdate ? 'Return the new value instead.' : 'Write with tx.set instead.'),
  );
}
