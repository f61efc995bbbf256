/**
 * Makes reads on this member linearizable (Raft §6.4, R80 to R83): requests a read index and waits
 * until it is applied. Concurrent reads share one ReadIndex round. A read that arrives during a
 * round waits for the next, because that round's index may predate it.
 */
import type { KeelsonError } from '../../base/error';
import type { Cancel, Clock } from '../../base/ports/clock';
import { isRaftError } from '../errors';
import type { ServiceErrors } from './failures';
import type { Proposer } from './proposer';

/** The proposer, clock and timeouts of a {@link LinearizableRead}. */
export interface LinearizableReadOptions extends ServiceErrors {
  readonly proposer: Proposer;
  readonly clock: Clock;
  readonly appliedIndex: () => number;
  /** The timeout of a read, including retries. */
  readonly deadlineMs: number;
  /** The timeout of one ReadIndex request, whose message may be lost. */
  readonly roundTimeoutMs: number;
}

const CONFIRMED = Promise.resolve();

interface Reader {
  readonly deadlineMs: number;
  readonly resolve: () => void;
  readonly reject: (error: KeelsonError) => void;
}

/** One ReadIndex request. */
interface Round {
  readonly readers: readonly Reader[];
  readonly lostAtMs: number;
}

interface Confirmed {
  readonly index: number;
  readonly readers: readonly Reader[];
}

const RETRY_DELAY_MS = 20;

/** Batches a member's reads into ReadIndex rounds. */
export class LinearizableRead {
  readonly #options: LinearizableReadOptions;
  /** Readers waiting for the next round. */
  #readers: Reader[] = [];
  /** Confirmed, and waiting for their index to be applied; in the order of the indices. */
  #confirmed: Confirmed[] = [];
  #isRoundDue = false;
  #round: Round | undefined;
  #cancelLossCheck: Cancel | undefined;
  #cancelRetry: Cancel | undefined;
  #cancelExpiry: Cancel | undefined;
  #lastFailure: { readonly error: KeelsonError; readonly atMs: number } | undefined;
  #isStopped = false;
  readonly #stopListening: () => void;

  constructor(options: LinearizableReadOptions) {
    this.#options = options;
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#retryNow());
  }

  /** Whether a read is waiting. */
  get isWaiting(): boolean {
    return this.#readers.length > 0 || this.#round !== undefined || this.#confirmed.length > 0;
  }

  /** Resolves when a read that begins then is linearizable. */
  confirm(): Promise<void> {
    if (this.#isStopped) return Promise.reject(this.#stoppedError());
    const { proposer, appliedIndex, clock } = this.#options;
    const index = proposer.soleReadIndex?.();
    if (index !== undefined && index <= appliedIndex()) return CONFIRMED;
    return new Promise((resolve, reject) => {
      const deadlineMs = clock.monotonicMs() + this.#options.deadlineMs;
      this.#readers.push({ deadlineMs, resolve, reject });
      this.#startLater();
    });
  }

  /** Everything up to `index` is applied. */
  applied(index: number): void {
    while (this.#confirmed.length > 0) {
      const first = this.#confirmed[0];
      if (first === undefined || first.index > index) return;
      this.#confirmed.shift();
      for (const reader of first.readers) reader.resolve();
    }
  }

  /** Rejects all waiting reads. */
  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
    this.#cancelRetry?.();
    this.#cancelExpiry?.();
    this.#cancelLossCheck?.();
    const asked = [this.#round, ...this.#confirmed].flatMap((each) => each?.readers ?? []);
    const readers = this.#readers.concat(asked);
    this.#round = undefined;
    this.#readers = [];
    this.#confirmed = [];
    const error = this.#stoppedError();
    for (const reader of readers) reader.reject(error);
  }

  #stoppedError(): KeelsonError {
    return this.#options.createError('stopped', 'Read failed: the member is shutting down');
  }

  /** A microtask later, so that all requests of a frame share the round. */
  #startLater(): void {
    if (this.#isRoundDue || this.#round !== undefined || this.#cancelRetry !== undefined) return;
    this.#isRoundDue = true;
    void CONFIRMED.then(() => this.#begin());
  }

  #begin(): void {
    this.#isRoundDue = false;
    if (this.#isStopped) return;
    const { proposer, clock, roundTimeoutMs } = this.#options;
    const round: Round = {
      readers: this.#readers,
      lostAtMs: clock.monotonicMs() + roundTimeoutMs,
    };
    this.#readers = [];
    this.#round = round;
    this.#checkLossAfter(roundTimeoutMs);
    void proposer.readIndex().then(
      (index) => this.#answered(round, index),
      (error: unknown) => {
        // Anything else is a bug, and must end the process.
        if (!isRaftError(error)) throw error;
        if (this.#round !== round) return;
        const failure = this.#options.convertError(error);
        this.#lastFailure = { error: failure, atMs: clock.monotonicMs() };
        // Retrying cannot help a member that is behind for lack of space.
        if (error.code === 'RAFT_NO_SPACE') {
          for (const reader of round.readers) reader.reject(failure);
          this.#failed({ ...round, readers: [] });
        } else this.#failed(round);
      },
    );
  }

  #answered(round: Round, index: number): void {
    if (this.#round !== round) return;
    this.#round = undefined;
    const { readers } = round;
    if (index > this.#options.appliedIndex()) this.#waitApplied(index, readers);
    else for (const reader of readers) reader.resolve();
    if (this.#readers.length > 0) this.#startLater();
  }

  #failed({ readers }: Round): void {
    this.#round = undefined;
    this.#readers = readers.concat(this.#readers);
    this.#expire();
    if (this.#readers.length > 0) this.#retryLater();
  }

  /** One timer serves round after round. */
  #checkLossAfter(ms: number): void {
    const { clock } = this.#options;
    this.#cancelLossCheck ??= clock.after(ms, () => {
      this.#cancelLossCheck = undefined;
      if (this.#round === undefined) return;
      const leftMs = this.#round.lostAtMs - clock.monotonicMs();
      if (leftMs >= 1) this.#checkLossAfter(leftMs);
      else this.#failed(this.#round);
    });
  }

  #waitApplied(index: number, readers: readonly Reader[]): void {
    // Another leader may give a later round a lower index; order keeps `applied` simple.
    const last = this.#confirmed.at(-1);
    this.#confirmed.push({ index: Math.max(index, last?.index ?? 0), readers });
    this.#expireConfirmedLater();
  }

  /** Times out confirmed reads, since a member partitioned after its request applies no more. */
  #expireConfirmedLater(): void {
    const { clock } = this.#options;
    const first = this.#confirmed[0]?.readers[0];
    if (first === undefined || this.#cancelExpiry !== undefined) return;
    this.#cancelExpiry = clock.after(Math.max(0, first.deadlineMs - clock.monotonicMs()), () => {
      this.#cancelExpiry = undefined;
      const nowMs = clock.monotonicMs();
      const error = this.#options.createError(
        'readTimeout',
        'Read timed out: this member is lagging behind the leader',
      );
      this.#confirmed = this.#confirmed.flatMap((each) => {
        for (const reader of each.readers) if (reader.deadlineMs <= nowMs) reader.reject(error);
        const readers = each.readers.filter(({ deadlineMs }) => deadlineMs > nowMs);
        return readers.length === 0 ? [] : [{ ...each, readers }];
      });
      this.#expireConfirmedLater();
    });
  }

  #retryLater(): void {
    this.#cancelRetry ??= this.#options.clock.after(RETRY_DELAY_MS, () => this.#retryNow());
  }

  #retryNow(): void {
    if (this.#cancelRetry === undefined) return;
    this.#cancelRetry();
    this.#cancelRetry = undefined;
    if (this.#readers.length > 0) this.#startLater();
  }

  #expire(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const late = this.#readers.filter((reader) => reader.deadlineMs <= nowMs);
    if (late.length === 0) return;
    this.#readers = this.#readers.filter((reader) => reader.deadlineMs > nowMs);
    const { createError, deadlineMs } = this.#options;
    const message = 'Linearizable read timed out: the cluster may have lost quorum';
    const timeout = createError('readTimeout', message);
    const { error = timeout, atMs = -Infinity } = this.#lastFailure ?? {};
    // An error from before a read began would name a cause that may have long passed.
    for (const reader of late) {
      reader.reject(atMs + deadlineMs >= reader.deadlineMs ? error : timeout);
    }
  }
}
