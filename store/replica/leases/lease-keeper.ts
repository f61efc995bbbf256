/**
 * Runs the lease timers, which only the leader does (S46). It starts after applying the first entry
 * of its term, so that all earlier revokes are known (S41). It proposes expiries with its term
 * (S40), and renews a lease only after a round begun after the request confirms leadership (S42).
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { mark } from '../../../base/mark';
import type { Proposer } from '../../../raft/service';
import type { Command, CommandBody, CommandResult } from '../../command';
import { isStoreError, storeError } from '../../errors';
import type { LeaseRenewal, Revision } from '../../kv';
import { Lessor, type Lease, type TimeLeft } from '../../lease';
import type { LeaseJournal } from './lease-journal';
import { LeaseRecorder } from './lease-recorder';

/** Rate limit for expiries: at most this many leases per command, and one command per second. */
const EXPIRE_BATCH_MAX = 1_000;
const EXPIRE_INTERVAL_MS = 1_000;
const POLL_MS = 20;

export interface LeaseKeeperOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly proposer: Proposer;
  readonly electionTimeoutMs: number;
  /** Interval between checkpoints of long leases (S41). */
  readonly checkpointMs: number;
  /** How long a renewal waits at most. */
  readonly deadlineMs: number;
  readonly leases: () => Iterable<Lease>;
  readonly journal?: LeaseJournal | undefined;
  readonly revision: () => Revision;
  /** Linearizable: resolves when leadership was confirmed and its index is applied. */
  readonly confirm: () => Promise<unknown>;
  readonly submit: (body: CommandBody, onlyInTerm: number) => Promise<CommandResult>;
  /** Whether this member's own disk is stuck: then it renews nothing (R68). */
  readonly isDiskStuck: () => boolean;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** Runs the leases of a cluster while this member leads. */
export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #lessor: Lessor;
  readonly #recorder: LeaseRecorder;
  readonly #stopListening: () => void;
  /** The term in which the lessor runs. */
  #term: number | undefined;
  #appliedTerm = 0;
  #cancelTimer: Cancel | undefined;
  #lastExpiryMs = Number.NEGATIVE_INFINITY;
  #isExpiring = false;
  #isStopped = false;
  /** Leases whose expiry was proposed with an unknown outcome. */
  #doubtful: readonly string[] = [];
  /** With a journal, the number of revokes that may still end each lease. */
  readonly #revokes = new Map<string, number>();

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    this.#lessor = new Lessor(options);
    this.#recorder = new LeaseRecorder({ ...options, lessor: this.#lessor });
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#follow());
  }

  /** Whether this member runs the lease timers. */
  get isRunning(): boolean {
    return this.#term !== undefined;
  }

  /** An entry of `term` is applied. */
  termApplied(term: number): void {
    this.#appliedTerm = Math.max(this.#appliedTerm, term);
    this.#follow();
  }

  /** Called when a snapshot has replaced the state, and with it the leases. */
  installed(term: number): void {
    // A real leader installs no snapshot. One that still believes it leads resets its timers (S41).
    this.#demote();
    this.termApplied(term);
  }

  /** A command was applied. */
  applied(command: Command, result: CommandResult): void {
    if (this.#term === undefined) return;
    const nowMs = this.#options.clock.monotonicMs();
    if (result.kind === 'leaseGrant') {
      const { leaseId, ttlSeconds } = result;
      this.#lessor.granted(nowMs, { leaseId, ttlSeconds, remainingSeconds: ttlSeconds });
      this.#recordDeadline(leaseId, ttlSeconds);
      this.#schedule();
    } else if (result.kind === 'leaseExpire') {
      if (command.kind === 'leaseExpire') for (const id of command.leaseIds) this.#lessor.ended(id);
    } else if (command.kind === 'leaseRevoke' && result.kind === 'leaseRevoke') {
      this.#lessor.ended(command.leaseId);
    }
  }

  /**
   * Makes renewals wait for a client's revoke that is being proposed (S43). Returns a function to
   * call once if the revoke was applied or definitely failed.
   */
  revoking(leaseId: string): () => void {
    const { journal } = this.#options;
    const settled = this.#lessor.revoking(leaseId);
    if (journal === undefined) return settled;
    journal.forget(leaseId);
    this.#countRevokes(leaseId, 1);
    return () => {
      settled();
      this.#countRevokes(leaseId, -1);
    };
  }

  /** Renews a lease, on the leader alone. `authorize` sees the confirmed state, and may throw. */
  async renew(leaseId: string, authorize?: () => void): Promise<LeaseRenewal> {
    const { clock, deadlineMs, confirm, revision } = this.#options;
    const giveUpMs = clock.monotonicMs() + deadlineMs;
    const term = this.#term;
    await confirm();
    for (;;) {
      this.#checkLeading(term, `renew lease ${leaseId}`);
      authorize?.();
      // Read before the renewal, so that the revision is not newer than the state checked (S43).
      const header = revision();
      const renewal = this.#lessor.renew(clock.monotonicMs(), leaseId);
      if (renewal.kind === 'renewed') {
        this.#recordDeadline(leaseId, renewal.ttlSeconds);
        this.#schedule();
        return { revision: header, ttlSeconds: renewal.ttlSeconds };
      }
      if (renewal.kind === 'unknown') return { revision: header, ttlSeconds: 0 };
      if (renewal.kind === 'shortened') {
        await this.#recorder.recordFull(renewal.full);
        continue;
      }
      if (clock.monotonicMs() >= giveUpMs) {
        throw storeError('STORE_TIMEOUT', `Cannot renew lease ${leaseId}: it is being revoked`);
      }
      if (renewal.kind === 'ending') mark('renewal waited for revoke');
      await new Promise<void>((resolve) => void clock.after(POLL_MS, resolve));
    }
  }

  /** The remaining time of a lease; undefined if there is none. Leader only. */
  async timeLeft(leaseId: string): Promise<TimeLeft | undefined> {
    const term = this.#term;
    await this.#options.confirm();
    this.#checkLeading(term, `get the TTL of lease ${leaseId}`);
    return this.#lessor.timeLeft(this.#options.clock.monotonicMs(), leaseId);
  }

  /** All lease IDs, earliest expiry first. Leader only. */
  async list(): Promise<readonly string[]> {
    const term = this.#term;
    await this.#options.confirm();
    this.#checkLeading(term, 'list leases');
    return this.#lessor.byExpiry();
  }

  /** Final: a batch that is still being applied must not start the timers again. */
  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
    this.#demote();
  }

  /**
   * The timers here are authoritative only if leadership was confirmed in `term` and has not
   * changed. Otherwise another member may lead by now (etcd issue 15247).
   */
  #checkLeading(term: number | undefined, what: string): void {
    if (this.#options.isDiskStuck()) {
      throw storeError('RAFT_NOT_LEADER', `Cannot ${what}: the leader's disk is stalled`);
    }
    if (term === undefined || this.#term !== term) {
      throw storeError('RAFT_NOT_LEADER', `Cannot ${what}: not the leader`);
    }
  }

  /**
   * A revoke in flight frees the id. If the process then crashed, a lease that is granted under it
   * next would inherit this deadline.
   */
  #recordDeadline(leaseId: string, ttlSeconds: number): void {
    if (!this.#revokes.has(leaseId)) this.#options.journal?.extend(leaseId, ttlSeconds * 1000);
  }

  #deadlinesToRecord(nowMs: number): ReadonlyMap<string, number> {
    const leftMs = [...this.#lessor.leftMs(nowMs)];
    return new Map(leftMs.filter(([leaseId]) => !this.#revokes.has(leaseId)));
  }

  #countRevokes(leaseId: string, change: number): void {
    const count = (this.#revokes.get(leaseId) ?? 0) + change;
    if (count === 0) this.#revokes.delete(leaseId);
    else this.#revokes.set(leaseId, count);
  }

  #follow(): void {
    if (this.#isStopped) return;
    const { isLeader, term } = this.#options.proposer.leadership();
    if (this.#term !== undefined && (!isLeader || this.#term !== term)) this.#demote();
    if (!isLeader || this.#term !== undefined || this.#appliedTerm !== term) return;
    this.#term = term;
    const { clock, leases, journal } = this.#options;
    // The clock is read second, so that no deadline comes earlier.
    const leftMs = journal?.recover(term);
    const nowMs = clock.monotonicMs();
    this.#lessor.promote(nowMs, leases(), leftMs);
    journal?.begin(term, this.#deadlinesToRecord(nowMs));
    this.#recorder.follow(term);
    this.#schedule();
  }

  #demote(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#term === undefined) return;
    this.#term = undefined;
    this.#recorder.follow(undefined);
    this.#doubtful = [];
    this.#lessor.demote();
  }

  #schedule(): void {
    this.#recorder.schedule();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const nextMs = this.#doubtful.length > 0 ? 0 : this.#lessor.nextExpiryMs();
    if (nextMs === undefined || this.#isExpiring) return;
    const { clock } = this.#options;
    const dueMs = Math.max(nextMs, this.#lastExpiryMs + EXPIRE_INTERVAL_MS);
    this.#cancelTimer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
      this.#cancelTimer = undefined;
      this.#expire();
    });
  }

  #expire(): void {
    const { clock, submit, logger, fail, journal } = this.#options;
    const term = this.#term;
    if (term === undefined) return;
    const nowMs = clock.monotonicMs();
    const leaseIds = this.#lessor.takeExpired(nowMs, EXPIRE_BATCH_MAX);
    const doubtful = this.#doubtful;
    if (leaseIds.length === 0 && doubtful.length === 0) {
      this.#schedule();
      return;
    }
    this.#isExpiring = true;
    this.#lastExpiryMs = nowMs;
    for (const leaseId of leaseIds) journal?.forget(leaseId);
    // The doubtful leases are left out, because a second expiry could end a new lease under the
    // same id (S40). Once this command is applied, even an empty one, their outcome is known.
    const proposed = submit({ kind: 'leaseExpire', leaseIds, term }, term);
    void proposed
      .then(() => {
        if (this.#term !== term) return;
        this.#doubtful = [];
        this.#lessor.giveBack(doubtful);
      })
      .catch((error: unknown) => {
        if (!isStoreError(error)) {
          fail(error);
          return;
        }
        logger.warn('failed to expire leases', { leases: leaseIds.length, error: error.message });
        if (this.#term !== term) return;
        // While the outcome is unknown, no renewal may succeed (S43).
        if (error.outcome === 'unknown') this.#doubtful = [...doubtful, ...leaseIds];
        else this.#lessor.giveBack(leaseIds);
      })
      .then(() => {
        this.#isExpiring = false;
        journal?.onExpiry();
        if (this.#term !== undefined) this.#schedule();
      });
  }
}
