/** Repeats the optimistic transactions of one client until they commit. */
import { abortable } from '../../../base/async/abortable';
import { backoff } from '../../../base/backoff';
import { delay, type Clock } from '../../../base/ports/clock';
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { AbortableKvClient } from '../../wire';
import { toCompare } from '../txn';
import { Attempt } from './attempt';
import { ExpiryLeases } from './expiry-leases';
import type { TransactionOptions } from './contract';

const BACKOFF_MS = { first: 1, max: 100 };

/** Shared by all views of a client. */
export class Transactions {
  readonly #kv: AbortableKvClient;
  readonly #clock: Clock;
  readonly #leases: ExpiryLeases;
  readonly #random: Random;
  /** By key, the end of its last queued update. */
  readonly #queues = new Map<string, Promise<unknown>>();

  constructor(kv: AbortableKvClient, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
    this.#leases = new ExpiryLeases(kv, clock);
    // It only spreads out retries.
    this.#random = new SeededRandom(`${clock.wallMs()} ${clock.monotonicMs()}`);
  }

  /** An attempt on its own, for writes that read nothing and so cannot conflict. */
  begin({ signal, fence }: TransactionOptions): Attempt {
    signal?.throwIfAborted();
    const kv = this.#kv.withSignal(signal);
    const compare = fence === undefined ? undefined : toCompare('fence', fence);
    return new Attempt({ kv, leases: this.#leases, signal, fence: compare });
  }

  /** Runs `work` and commits. Only a conflict repeats it, never an unknown outcome. */
  async run<T>(
    options: TransactionOptions,
    work: (attempt: Attempt) => T | Promise<T>,
  ): Promise<T> {
    for (let conflicts = 0; ; conflicts++) {
      const attempt = this.begin(options);
      try {
        const result = await abortable(Promise.resolve(work(attempt)), options.signal);
        attempt.end();
        const isDone = attempt.isReadOnly || (await attempt.commit()).succeeded;
        if (isDone && !attempt.isCompacted) return result;
      } catch (error) {
        attempt.end();
        if (!attempt.isCompacted) throw error;
      }
      if (conflicts === 0) continue;
      const pauseMs = this.#random.unit() * backoff(BACKOFF_MS, conflicts);
      await delay(this.#clock, pauseMs, options.signal);
    }
  }

  /** Runs the updates of one key in turn. Run together, n of them would take n² attempts. */
  inTurn<T>(path: string, signal: AbortSignal | undefined, run: () => Promise<T>): Promise<T> {
    const before = this.#queues.get(path) ?? Promise.resolve();
    const result = abortable(before, signal).then(run);
    const ended: Promise<void> = Promise.allSettled([before, result]).then(() => {
      if (this.#queues.get(path) === ended) this.#queues.delete(path);
    });
    this.#queues.set(path, ended);
    return result;
  }
}
