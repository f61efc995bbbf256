/**
 * Records in the log what long leases have left, so that a new leader goes on from there instead of
 * giving them their full time again (S41). Proposed by the leader with its term; an entry of
 * another term has no effect.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { CommandBody, CommandResult, LeaseCheckpoint } from '../../command';
import { isStoreError } from '../../errors';
import type { Lessor } from '../../lease';

/** At most so many leases in one command, and some time between two. */
const BATCH_MAX = 1_000;
const BATCH_INTERVAL_MS = 100;

/** What a recorder is made of. */
export interface LeaseRecorderOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly lessor: Lessor;
  readonly submit: (body: CommandBody, onlyInTerm: number) => Promise<CommandResult>;
  /** Told of what must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** Writes checkpoints while this member leads. */
export class LeaseRecorder {
  readonly #options: LeaseRecorderOptions;
  #term: number | undefined;
  #cancelTimer: Cancel | undefined;
  #isProposing = false;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(options: LeaseRecorderOptions) {
    this.#options = options;
  }

  /** Clocks run here in `term`; undefined: they run elsewhere. */
  follow(term: number | undefined): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#term = term;
    this.schedule();
  }

  /** Leases were granted or renewed: there may be something to wait for now. */
  schedule(): void {
    const { clock, lessor } = this.#options;
    const nextMs = lessor.nextCheckpointMs();
    const isWaiting = this.#cancelTimer !== undefined || this.#isProposing;
    if (isWaiting || nextMs === undefined || this.#term === undefined) return;
    const dueMs = Math.max(nextMs, this.#lastMs + BATCH_INTERVAL_MS);
    this.#cancelTimer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
      this.#cancelTimer = undefined;
      this.#recordDue();
    });
  }

  /** Has the full time of a lease in the log again, before a renewal promises it. */
  recordFull(full: LeaseCheckpoint): Promise<void> {
    this.#options.lessor.recording(full.leaseId);
    return this.#propose([full]);
  }

  #recordDue(): void {
    const { clock, lessor, logger, fail } = this.#options;
    this.#lastMs = clock.monotonicMs();
    const due = lessor.takeCheckpoints(this.#lastMs, BATCH_MAX);
    if (due.length === 0) {
      this.schedule();
      return;
    }
    this.#isProposing = true;
    void this.#propose(due)
      .catch((error: unknown) => {
        // They are due again later; until then a new leader gives them more time, not less.
        if (!isStoreError(error)) fail(error);
        else
          logger.warn('failed to checkpoint leases', { leases: due.length, error: error.message });
      })
      .then(() => {
        this.#isProposing = false;
        this.schedule();
      });
  }

  async #propose(checkpoints: readonly LeaseCheckpoint[]): Promise<void> {
    const { lessor, submit } = this.#options;
    const term = this.#term;
    if (term === undefined) return;
    let isApplied = false;
    try {
      await submit({ kind: 'leaseCheckpoint', checkpoints, term }, term);
      isApplied = true;
    } finally {
      // Another term has clocks of its own, which know nothing of this proposal.
      if (this.#term === term) lessor.recorded(checkpoints, isApplied);
    }
  }
}
