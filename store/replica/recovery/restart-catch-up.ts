/**
 * Holds back serializable reads while a restarted member applies its log again. A crash loses the
 * last applied batches (S8), and clients may already have read them from this member.
 *
 * Without a quorum the member never learns that those entries are committed. So the wait is
 * bounded, and reads are then rejected. A restored member is behind too, until its revision is
 * raised (S97).
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { storeError } from '../../errors';

const WAIT_MS_MAX = 2_000;

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** The time from a start until the state includes the log as it was then. */
export class RestartCatchUp {
  readonly #logEnd: LogPosition;
  readonly #isProvisional: () => boolean;
  #isBehind: boolean;
  #pending: PromiseWithResolvers<void> | undefined;
  #cancel: Cancel | undefined;

  constructor(
    clock: Clock,
    applied: LogPosition,
    logEnd: LogPosition,
    isProvisional: () => boolean,
  ) {
    this.#logEnd = logEnd;
    this.#isProvisional = isProvisional;
    this.#isBehind = applied.index < logEnd.index || isProvisional();
    if (!this.#isBehind) return;
    this.#pending = Promise.withResolvers();
    this.#cancel = clock.after(WAIT_MS_MAX, () => this.endWait());
  }

  /** Whether the state may be older than what clients have read. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Resolves when the wait ends; undefined once it has. */
  get pending(): Promise<void> | undefined {
    return this.#pending?.promise;
  }

  /** Resolves when reads may proceed, and rejects if the wait ends before that. */
  async caughtUp(): Promise<void> {
    await this.pending;
    if (!this.#isBehind) return;
    throw storeError(
      'RAFT_NO_LEADER',
      'Read rejected: since its start, the member has not caught up with what it may have served ' +
        'before. Try again once it has a leader. If its peers are lost, stop it and run keelson ' +
        'snapshot salvage',
    );
  }

  /** The state has advanced. An entry of a later term proves that the rest was never committed. */
  applied({ index, term }: LogPosition): void {
    if (!this.#isBehind || this.#isProvisional()) return;
    this.#isBehind = index < this.#logEnd.index && term <= this.#logEnd.term;
    if (!this.#isBehind) this.endWait();
  }

  endWait(): void {
    this.#cancel?.();
    this.#pending?.resolve();
    this.#pending = undefined;
  }
}
