/**
 * Makes reads on this member linearizable (Raft §6.4, R80 to R83): requests a read index and waits
 * until it is applied. Concurrent reads share one ReadIndex round. A read that arrives during a
 * round waits for the next, because that round's index may predate it.
 *
 * `RaftNode.readIndex` batches too, for programs that call it directly. But it fails when the
 * leader changes, has no deadline, and does not wait until the index is applied.
 *
 * A leader with a lease confirms without a round. The process may then be paused long enough for
 * another leader to be elected, and resume with a stale result. So a caller checks the confirmation
 * again after producing its result, and retries if it no longer holds (R84).
 */
import { KeelsonError } from '../../base/error';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { CreateError } from './failures';
import type { Proposer } from './proposer';

/** The proposer, clock and timeouts of a {@link LinearizableRead}. */
export interface LinearizableReadOptions {
  readonly proposer: Proposer;
  readonly clock: Clock;
  readonly appliedIndex: () => number;
  /** The timeout of a read, including retries. */
  readonly deadlineMs: number;
  /** The timeout of one ReadIndex request, whose message may be lost. */
  readonly roundTimeoutMs: number;
  readonly createError: CreateError;
}

/** Confirms that a read performed now is linearizable. */
export interface ReadConfirmation {
  /** Whether it still holds; check after producing the result (R84). */
  stands(): boolean;
}

/** A quorum's confirmation never expires: the index was current at that time. */
const BY_QUORUM: ReadConfirmation = { stands: () => true };

interface Reader {
  readonly deadlineMs: number;
  readonly resolve: (confirmation: ReadConfirmation) => void;
  readonly reject: (error: KeelsonError) => void;
}

interface Confirmed {
  readonly index: number;
  readonly readers: readonly Reader[];
  readonly confirmation: ReadConfirmation;
}

const RETRY_DELAY_MS = 20;

/** Batches a member's reads into ReadIndex rounds. */
export class LinearizableRead {
  readonly #options: LinearizableReadOptions;
  /** Readers waiting for the next round. */
  #readers: Reader[] = [];
  /** Confirmed, and waiting for their index to be applied; in the order of the indices. */
  #confirmed: Confirmed[] = [];
  #isRoundRunning = false;
  #cancelRetry: Cancel | undefined;
  #cancelExpiry: Cancel | undefined;
  #lastFailure: { readonly error: KeelsonError; readonly atMs: number } | undefined;
  #isStopped = false;
  /** Serves round after round until one is aborted: a new one for each is costly. */
  #abort = new AbortController();
  readonly #stopListening: () => void;

  constructor(options: LinearizableReadOptions) {
    this.#options = options;
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#retryNow());
  }

  /** Resolves when a read that begins then is linearizable. */
  confirm(): Promise<ReadConfirmation> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) {
        reject(this.#stoppedError());
        return;
      }
      const deadlineMs = this.#options.clock.monotonicMs() + this.#options.deadlineMs;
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
      for (const reader of first.readers) reader.resolve(first.confirmation);
    }
  }

  /** Rejects all waiting reads. */
  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
    this.#cancelRetry?.();
    this.#cancelExpiry?.();
    this.#abort.abort();
    const readers = [this.#readers, ...this.#confirmed.map((each) => each.readers)].flat();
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
    if (this.#isRoundRunning || this.#cancelRetry !== undefined) return;
    this.#isRoundRunning = true;
    // run() settles its readers itself and rejects for bugs alone, which must end the process.
    void Promise.resolve().then(() => this.#run());
  }

  async #run(): Promise<void> {
    const readers = this.#readers;
    this.#readers = [];
    const answersBefore = this.#options.proposer.leaseUse?.().answers;
    const index = await this.#askIndex();
    this.#isRoundRunning = false;
    if (this.#isStopped) {
      const error = this.#stoppedError();
      for (const reader of readers) reader.reject(error);
      return;
    }
    if (index === undefined) {
      this.#readers = readers.concat(this.#readers);
      this.#expire();
      if (this.#readers.length > 0) this.#retryLater();
      return;
    }
    const confirmation = this.#confirmation(answersBefore);
    if (index > this.#options.appliedIndex()) this.#waitApplied(index, readers, confirmation);
    else for (const reader of readers) reader.resolve(confirmation);
    if (this.#readers.length > 0) this.#startLater();
  }

  /** One ReadIndex request; undefined if it must be retried. */
  async #askIndex(): Promise<number | undefined> {
    const { proposer, clock, roundTimeoutMs } = this.#options;
    if (this.#abort.signal.aborted && !this.#isStopped) this.#abort = new AbortController();
    const round = this.#abort;
    const cancel = clock.after(roundTimeoutMs, () => round.abort());
    try {
      return await proposer.readIndex(round.signal);
    } catch (error) {
      if (error instanceof KeelsonError) {
        this.#lastFailure = { error: error as KeelsonError, atMs: clock.monotonicMs() };
      } else if (!round.signal.aborted) throw error;
      return undefined;
    } finally {
      cancel();
    }
  }

  /** If the lease confirmed any read meanwhile, assume that this round relied on it too. */
  #confirmation(answersBefore: number | undefined): ReadConfirmation {
    const { proposer } = this.#options;
    if (proposer.leaseUse?.().answers === answersBefore) return BY_QUORUM;
    const { term } = proposer.leadership();
    return {
      stands: () => proposer.leaseUse?.().holds === true && proposer.leadership().term === term,
    };
  }

  #waitApplied(index: number, readers: readonly Reader[], confirmation: ReadConfirmation): void {
    // Another leader may give a later round a lower index; order keeps `applied` simple.
    const last = this.#confirmed.at(-1);
    this.#confirmed.push({ index: Math.max(index, last?.index ?? 0), readers, confirmation });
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
