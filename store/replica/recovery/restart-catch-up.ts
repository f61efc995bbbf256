/**
 * Holds back serializable reads while a restarted member applies its log again. A crash loses the
 * last applied batches (S8), and clients may already have read them from this member.
 *
 * Without a quorum the member never learns that those entries are committed. Serializable reads
 * exist for that situation, so the wait is bounded.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';

const WAIT_MS_MAX = 2_000;

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** The time from a start until the state includes the log as it was then. */
export class RestartCatchUp {
  readonly #logEnd: LogPosition;
  #pending: PromiseWithResolvers<void> | undefined;
  #cancel: Cancel | undefined;

  constructor(clock: Clock, applied: LogPosition, logEnd: LogPosition) {
    this.#logEnd = logEnd;
    if (applied.index >= logEnd.index) return;
    this.#pending = Promise.withResolvers();
    this.#cancel = clock.after(WAIT_MS_MAX, () => this.end());
  }

  /** Resolves when reads may proceed; undefined once they may. */
  get pending(): Promise<void> | undefined {
    return this.#pending?.promise;
  }

  /** The state has advanced. An entry of a later term proves that the rest was never committed. */
  applied({ index, term }: LogPosition): void {
    if (index >= this.#logEnd.index || term > this.#logEnd.term) this.end();
  }

  /** Lets reads proceed. */
  end(): void {
    this.#cancel?.();
    this.#pending?.resolve();
    this.#pending = undefined;
  }
}
