/**
 * The leases during one term of a leader. The timers start once the first entry of the term is
 * applied, so that all earlier grants and revokes are known (S41). Without a journal, renewals are
 * served before that too, since every timer then starts later than they were sent.
 *
 * The log must never record less time than a client was promised. A lease whose last checkpoint is
 * shorter than its TTL is therefore renewed only after a checkpoint of the full TTL is committed.
 */
import { assert } from '../../../base/assert';
import { Condition } from '../../../base/async/condition';
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { LeaderLog } from '../../../raft/service';
import type { Command, CommandBody, CommandResult, LeaseCheckpoint } from '../../command';
import { isStoreError, storeError } from '../../errors';
import { Lessor, type LessorOptions } from '../../lease';
import type { ServedState } from '../replica-state';
import { LeaseExpirer } from './lease-expirer';
import type { LeaseJournal } from './lease-journal';
import { LeaseRecorder } from './lease-recorder';
import { UnappliedLeases } from './unapplied-leases';

/** The state, log and settings of a leader's leases. */
export interface LeaseTermOptions extends LessorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly state: ServedState;
  readonly log: LeaderLog;
  /** The data of an entry of `term`. */
  readonly encode: (term: number, body: CommandBody) => Uint8Array;
  /** The wait between a deadline and its expiry. */
  readonly graceMs: number;
  readonly journal?: LeaseJournal | undefined;
  /** Whether a renewal that has arrived holds off the expiry of a lease with this deadline. */
  readonly isHeld: (leaseId: string, deadlineMs: number) => boolean;
  /** Whether a client's revoke of this id is in flight. */
  readonly isRevoking: (leaseId: string) => boolean;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

interface Timers {
  readonly lessor: Lessor;
  readonly expirer: LeaseExpirer;
  readonly recorder: LeaseRecorder;
}

/** Renews, checkpoints and expires leases while this member leads in one term. */
export class LeaseTerm {
  readonly term: number;
  readonly unapplied: UnappliedLeases;
  readonly #options: LeaseTermOptions;
  readonly #stop = new AbortController();
  readonly #onApplied = new Condition();
  #timers: Timers | undefined;
  #hasWarned = false;

  constructor(term: number, options: LeaseTermOptions) {
    this.term = term;
    this.unapplied = new UnappliedLeases(options.log, term, () => this.#appliedIndex);
    this.#options = options;
  }

  /** Undefined until the timers run. */
  get lessor(): Lessor | undefined {
    return this.#timers?.lessor;
  }

  /** A batch that ends in this term was applied. The first one starts the timers. */
  advanced(): void {
    assert(!this.#stop.signal.aborted, 'a term that has ended starts no timers');
    this.#timers ??= this.#startTimers();
    this.#onApplied.notify();
  }

  /** Resolves after the next batch of this term is applied, or after the timeout. */
  nextBatch(timeout: { readonly clock: Clock; readonly ms: number }): Promise<void> {
    const before = this.#appliedIndex;
    return this.#onApplied.until(() => this.#appliedIndex > before, undefined, timeout);
  }

  /** A command was applied. */
  applied(command: Command, result: CommandResult): void {
    if (result.kind === 'leaseGrant') this.#restart(result.leaseId, result.ttlSeconds);
    else if (result.kind === 'leaseExpire') for (const id of result.expired) this.lessor?.ended(id);
    else if (command.kind === 'leaseRevoke' && result.kind === 'leaseRevoke') {
      this.lessor?.ended(command.leaseId);
    } else if (command.kind === 'leaseCheckpoint') {
      // A renewal may return before its full checkpoint is applied. If the timers started between
      // the two, they took the shorter time of the checkpoint before.
      for (const { leaseId, remainingSeconds } of command.checkpoints) {
        const lease = this.#options.state.current.lease(leaseId);
        if (remainingSeconds === lease?.ttlSeconds) this.extend(leaseId);
      }
    }
  }

  /**
   * Renews a lease, and gives its TTL: 0 if there is no such lease (S44). Undefined if the log must
   * advance first. The caller must have confirmed leadership since the request arrived (S42).
   */
  renew(leaseId: string): number | undefined {
    const { state, log, journal } = this.#options;
    assert(!this.#stop.signal.aborted, 'a term that has ended renews no lease');
    const changes = this.unapplied.of(leaseId);
    // The timers will take their deadlines from the journal, which would lack this renewal.
    if (journal !== undefined && this.#timers === undefined) return undefined;
    const lease = state.current.lease(leaseId);
    if (lease === undefined) return changes.some(({ kind }) => kind === 'grant') ? undefined : 0;
    if (changes.some(({ kind }) => kind === 'end')) {
      mark('renewal waited for revoke');
      return undefined;
    }
    const { ttlSeconds } = lease;
    const checkpoint = changes.findLast((change) => change.kind === 'checkpoint');
    if ((checkpoint ?? lease).remainingSeconds < ttlSeconds) {
      this.#checkpoint([{ leaseId, remainingSeconds: ttlSeconds }]);
      return undefined;
    }
    if (checkpoint !== undefined && checkpoint.index > log.commitIndex()) return undefined;
    this.#restart(leaseId, ttlSeconds);
    return ttlSeconds;
  }

  /** Restarts a lease's timer without promising that, as for a renewal that has waited in vain. */
  extend(leaseId: string): void {
    const lease = this.#options.state.current.lease(leaseId);
    if (lease !== undefined) this.#restart(leaseId, lease.ttlSeconds);
  }

  /** Ends the term. */
  stop(): void {
    this.#stop.abort();
  }

  get #appliedIndex(): number {
    return this.#options.state.current.applied().index;
  }

  #startTimers(): Timers {
    const { clock, state, journal, graceMs, isHeld, isRevoking } = this.#options;
    const { term, unapplied } = this;
    const { signal } = this.#stop;
    // The clock is read second, so that no deadline comes earlier.
    const leftMs = journal?.recover(term);
    const nowMs = clock.monotonicMs();
    const lessor = new Lessor(this.#options, nowMs, state.current.leases(), leftMs);
    journal?.begin(term, new Map([...lessor.leftMs(nowMs)].filter(([id]) => !isRevoking(id))));
    const expirer = new LeaseExpirer({
      clock,
      lessor,
      state,
      graceMs,
      signal,
      mayExpire: (id) => unapplied.keeps(id) && !isHeld(id, lessor.deadlineMs(id)),
      expire: (leaseIds) => this.#expire(leaseIds),
      onRound: () => journal?.onExpiry(),
      onError: (error) => this.#report(error),
    });
    const recorder = new LeaseRecorder({
      clock,
      lessor,
      signal,
      record: (due) => this.#checkpoint(due.filter(({ leaseId }) => unapplied.keeps(leaseId))),
      onError: (error) => this.#report(error),
    });
    expirer.schedule();
    recorder.schedule();
    return { lessor, expirer, recorder };
  }

  #restart(leaseId: string, ttlSeconds: number): void {
    if (this.#timers === undefined) return;
    const { lessor, expirer, recorder } = this.#timers;
    const { clock, journal, isRevoking } = this.#options;
    lessor.restart(clock.monotonicMs(), leaseId, ttlSeconds);
    if (!isRevoking(leaseId)) journal?.extend(leaseId, ttlSeconds * 1000);
    expirer.schedule();
    recorder.schedule();
  }

  async #expire(leaseIds: readonly string[]): Promise<void> {
    assert(new Set(leaseIds).size === leaseIds.length, 'an expiry names each lease once');
    assert(
      leaseIds.every((id) => this.unapplied.keeps(id)),
      'an expiry ends the grant that was timed',
    );
    for (const leaseId of leaseIds) this.#options.journal?.forget(leaseId);
    const index = this.#append({ kind: 'leaseExpire', leaseIds, term: this.term });
    await this.#onApplied.until(() => this.#appliedIndex >= index, this.#stop.signal);
  }

  #checkpoint(checkpoints: readonly LeaseCheckpoint[]): void {
    if (checkpoints.length > 0)
      this.#append({ kind: 'leaseCheckpoint', checkpoints, term: this.term });
  }

  #append(body: CommandBody): number {
    const { log, encode } = this.#options;
    const { term } = this;
    const index = this.#stop.signal.aborted ? undefined : log.append(term, encode(term, body));
    if (index === undefined) {
      const reason = "the leader's disk is full, its log is behind, or leadership is moving";
      throw storeError('RAFT_PROPOSAL_DROPPED', `Cannot record a change of leases: ${reason}`);
    }
    this.#hasWarned = false;
    return index;
  }

  #report(error: unknown): void {
    const { logger, fail } = this.#options;
    if (!isStoreError(error) || error.code === 'STORE_CORRUPT') fail(error);
    else if (!this.#hasWarned) {
      logger.warn('failed to expire or checkpoint leases', { error: error.message });
      this.#hasWarned = true;
    }
  }
}
