/**
 * Runs the operations on a whole in-memory server (start, snapshot, fork, reset, advance, stop) one
 * at a time, and waits for its controllers on their behalf. Every wait is bounded: a webhook may be
 * at a breakpoint, and a client may never stop writing.
 */
import { ApiError } from '../../apiserver/machinery/status';
import type { WebhookClient } from '../../apiserver/webhook';
import { delay, type Clock } from '../../base/ports/clock';

export interface OperationParts {
  /** The real clock, not the cluster's. */
  readonly clock: Clock;
  readonly webhooks: Pick<WebhookClient, 'longestCallMs'>;
  /** See `ApiServer.idle`. */
  readonly idle: (signal: AbortSignal) => Promise<void>;
}

export interface Interruptible {
  readonly signal: AbortSignal;
  /** Resolves with whether the controllers became idle. It outlasts the timeout of any webhook. */
  readonly idle: () => Promise<boolean>;
}

const SETTLE_MS_MAX = 10_000;
const STEP_MS_MAX = 60_000;
/** A webhook that takes longer counts as blocked. */
const WEBHOOK_MS_MAX = 500;
const CHECK_MS = 50;

/** The queue of one server. */
export class Operations {
  readonly #parts: OperationParts;
  #queue: Promise<unknown> = Promise.resolve();
  #interruption = new AbortController();

  constructor(parts: OperationParts) {
    this.#parts = parts;
  }

  /** Runs `job` after earlier ones, once the controllers have reacted to all writes so far. */
  runSettled<Result>(job: () => Promise<Result>): Promise<Result> {
    return this.#enqueue(() => this.settle().then(job));
  }

  /** Runs a long job, whose signal aborts with `signal` or for {@link Operations.runUrgently}. */
  runInterruptibly<Result>(
    signal: AbortSignal,
    job: (parts: Interruptible) => Promise<Result>,
  ): Promise<Result> {
    const interruption = this.#interruption.signal;
    return this.#enqueue(async () => {
      const own = new AbortController();
      const abort = (): void => own.abort(interrupted());
      for (const each of [signal, interruption]) each.addEventListener('abort', abort);
      if (signal.aborted || interruption.aborted) abort();
      const idle = (): Promise<boolean> =>
        this.#idle((waitedMs) => own.signal.aborted || waitedMs >= STEP_MS_MAX);
      try {
        return await job({ signal: own.signal, idle });
      } finally {
        for (const each of [signal, interruption]) each.removeEventListener('abort', abort);
      }
    });
  }

  /** Ends earlier interruptible jobs, and runs `job` after the others. */
  runUrgently<Result>(job: () => Promise<Result>): Promise<Result> {
    this.#interruption.abort();
    this.#interruption = new AbortController();
    return this.#enqueue(job);
  }

  /** For use within a job. Resolves with false if it gave up before the controllers were idle. */
  settle(timeoutMs = SETTLE_MS_MAX): Promise<boolean> {
    const { webhooks } = this.#parts;
    return this.#idle(
      (waitedMs) => waitedMs >= timeoutMs || webhooks.longestCallMs >= WEBHOOK_MS_MAX,
    );
  }

  async #idle(givesUp: (waitedMs: number) => boolean): Promise<boolean> {
    const { clock, idle } = this.#parts;
    const startMs = clock.monotonicMs();
    const wait = new AbortController();
    const watch = async (): Promise<void> => {
      do await delay(clock, CHECK_MS, wait.signal);
      while (!wait.signal.aborted && !givesUp(clock.monotonicMs() - startMs));
      wait.abort();
    };
    const watching = watch();
    await idle(wait.signal);
    const isIdle = !wait.signal.aborted;
    wait.abort();
    await watching;
    return isIdle;
  }

  #enqueue<Result>(job: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(job);
    this.#queue = Promise.allSettled([result]);
    return result;
  }
}

function interrupted(): ApiError {
  const message = 'the cluster was reset or stopped while this request was in flight';
  return new ApiError({ code: 409, reason: 'Conflict', message });
}
