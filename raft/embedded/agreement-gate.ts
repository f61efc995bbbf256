/**
 * Lets nothing of the program's state out until a majority is known to have it (R96).
 *
 * The result of a command waits for the agreement to reach its index. A query or a snapshot sees
 * the whole state, so it waits until all that is applied is agreed. Under load that moment would
 * never come, so the next batch waits for it.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { CreateError } from '../service';
import type { Agreement, Dispute } from './agreement';

export interface AgreementGateOptions {
  readonly agreement: Agreement;
  readonly clock: Clock;
  /** How long to wait without progress before asking the peers again. */
  readonly retryMs: number;
  /** How long a batch may wait. It may hold the membership change that agreement needs. */
  readonly pauseMsMax: number;
  readonly createError: CreateError;
  /** This member must stop. */
  readonly onLost: (dispute: Dispute) => void;
}

/** The outcome of one of this member's proposals. */
export interface HeldResult {
  readonly index: number;
  readonly release: () => void;
  /** The state that produced it was replaced before a majority agreed. */
  readonly discard: () => void;
}

interface Query {
  readonly deadlineMs: number;
  readonly run: () => void;
  readonly reject: (error: unknown) => void;
}

/** Holds results and queries back, and asks the peers while it does not know that they agree. */
export class AgreementGate {
  readonly #options: AgreementGateOptions;
  /** In the order of their indexes. */
  #results: HeldResult[] = [];
  #queries: Query[] = [];
  #agreed = 0;
  #resume: (() => void) | undefined;
  /** The agreed index when a pause last timed out. There is no further pause until it moves. */
  #stuckAt = -1;
  #cancelRetry: Cancel | undefined;
  #isStopped = false;

  constructor(options: AgreementGateOptions) {
    this.#options = options;
  }

  /** Keeps a result until a later `update` finds its index agreed. */
  hold(result: HeldResult): void {
    this.#results.push(result);
  }

  /** Drops the results that are still held. */
  discardResults(): void {
    for (const result of this.#results.splice(0)) result.discard();
  }

  /** Calls `query` at a moment when a majority has the current state. */
  whenAgreed<Value>(query: () => Value, deadlineMs = Infinity): Promise<Awaited<Value>> {
    return new Promise((resolve, reject) => {
      const run = (): void => resolve(new Promise((settle) => settle(query() as Awaited<Value>)));
      if (this.#isStopped) reject(this.#stoppedError());
      else if (this.#isAgreed()) run();
      else this.#queries.push({ deadlineMs, run, reject });
    });
  }

  /** What the next batch must wait for, if anything. */
  pause(): Promise<void> | undefined {
    if (this.#queries.length === 0 || this.#stuckAt === this.#agreed) return undefined;
    const { clock, pauseMsMax } = this.#options;
    return new Promise((resolve) => {
      const cancel = clock.after(pauseMsMax, () => {
        this.#stuckAt = this.#agreed;
        this.#resume?.();
      });
      this.#resume = () => {
        this.#resume = undefined;
        cancel();
        resolve();
      };
    });
  }

  /** To be called after any change of the agreement. */
  update(): void {
    if (this.#isStopped) return;
    const { agreement, onLost } = this.#options;
    const dispute = agreement.dispute();
    if (dispute?.isLost === true) {
      this.stop();
      onLost(dispute);
      return;
    }
    this.#agreed = agreement.agreedIndex();
    const count = this.#results.findIndex(({ index }) => index > this.#agreed);
    for (const result of this.#results.splice(0, count < 0 ? Infinity : count)) result.release();
    if (this.#isAgreed()) {
      for (const query of this.#queries.splice(0)) query.run();
      this.#resume?.();
    } else {
      this.#retryLater();
    }
  }

  /** Rejects the queries. The proposal tracker rejects the proposals. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry?.();
    this.#results = [];
    for (const query of this.#queries.splice(0)) query.reject(this.#stoppedError());
    this.#resume?.();
  }

  #isAgreed(): boolean {
    return this.#agreed >= this.#options.agreement.appliedIndex;
  }

  #retryLater(): void {
    const { agreement, clock, retryMs } = this.#options;
    const before = this.#agreed;
    this.#cancelRetry ??= clock.after(retryMs, () => {
      this.#cancelRetry = undefined;
      if (this.#agreed <= before && !this.#isAgreed()) agreement.report({ wantsReply: true });
      this.update();
      this.#expire(clock.monotonicMs());
    });
  }

  #expire(nowMs: number): void {
    const late = this.#queries.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    if (late.length === 0) return;
    this.#queries = this.#queries.filter(({ deadlineMs }) => deadlineMs > nowMs);
    const message = "Read timed out: no majority has confirmed this member's state";
    const error = this.#options.createError('readTimeout', message);
    for (const query of late) query.reject(error);
  }

  #stoppedError(): Error {
    return this.#options.createError('stopped', 'Read failed: the member is shutting down');
  }
}
