/**
 * Serves the calls that need the lease timers, which only the leader runs (S46). It renews a lease
 * once a round begun after the request has confirmed leadership. It waits only for entries about
 * that lease or about permissions (S42). Until then the renewal holds off the expiry (S43).
 */
import type { Clock } from '../../../base/ports/clock';
import type { Proposer } from '../../../raft/service';
import type { Command, CommandResult } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { LeaseRenewal } from '../../kv';
import type { Lessor, TimeLeft } from '../../lease';
import { LeaseTerm, type LeaseTermOptions } from './lease-term';

const POLL_MS = 20;
/** A renewal may take several calls, as with authentication. Its hold outlasts each by this. */
const LINGER_MS = 500;

export interface LeaseKeeperOptions extends Omit<LeaseTermOptions, 'isHeld' | 'isRevoking'> {
  /** Times requests, unlike `clock`, which times the leases. */
  readonly requestClock: Clock;
  readonly proposer: Proposer;
  /** How long a renewal waits at most. */
  readonly deadlineMs: number;
  /** Resolves when a round has confirmed the leader. */
  readonly confirmLeader: () => Promise<unknown>;
  /** Linearizable: resolves when the index of that round is applied too. */
  readonly confirmRead: () => Promise<unknown>;
}

/** Runs the leases of a cluster while this member leads. */
export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #stopListening: () => void;
  /** The number of renewals in progress for each lease. */
  readonly #holds = new Map<string, number>();
  /** With a journal, the number of revokes that may still end each lease. */
  readonly #revokes = new Map<string, number>();
  #leading: LeaseTerm | undefined;
  #appliedTerm = 0;
  #isStopped = false;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    this.#stopListening = options.proposer.onLeadershipChange(() => this.#follow());
  }

  /** A batch that ends in `term` is applied. */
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
    this.#leading?.applied(command, result);
  }

  /**
   * Keeps a lease out of the journal while a client's revoke may free its id. If the process then
   * crashed, the next lease under that id would inherit its deadline. Returns a function to call
   * once if the revoke was applied or definitely failed.
   */
  revoking(leaseId: string): () => void {
    const { journal } = this.#options;
    if (journal === undefined) return () => undefined;
    journal.forget(leaseId);
    return countIn(this.#revokes, leaseId);
  }

  /** Renews a lease, on the leader alone. `authorize` sees the current roles, and may throw. */
  renew(leaseId: string, authorize?: () => void): Promise<LeaseRenewal> {
    const { requestClock, deadlineMs, state } = this.#options;
    const giveUpMs = requestClock.monotonicMs() + deadlineMs;
    return this.#holding(leaseId, async (leading) => {
      const authIndex = leading.unapplied.lastAuthIndex(state.current.auth().isEnabled);
      for (;;) {
        this.#checkLeading(leading, `renew lease ${leaseId}`);
        if (authorize === undefined || state.current.applied().index >= authIndex) {
          authorize?.();
          const ttlSeconds = leading.renew(leaseId);
          if (ttlSeconds !== undefined) return { revision: state.current.revision(), ttlSeconds };
        }
        if (requestClock.monotonicMs() >= giveUpMs) {
          leading.extend(leaseId);
          const reason = 'a change of it or of permissions is not applied yet';
          throw storeError('STORE_TIMEOUT', `Cannot renew lease ${leaseId}: ${reason}`);
        }
        await leading.nextBatch({ clock: requestClock, ms: POLL_MS });
      }
    });
  }

  /**
   * Checks the keys of a lease ahead of its renewal, and holds off its expiry meanwhile. `check`
   * gets the keys that unapplied entries may attach, and must read the applied ones at once.
   */
  checkKeys<T>(leaseId: string, check: (unapplied: Uint8Array[]) => Promise<T>): Promise<T> {
    return this.#holding(leaseId, ({ unapplied }) =>
      check(unapplied.of(leaseId).flatMap((each) => (each.kind === 'attach' ? [each.key] : []))),
    );
  }

  /** The remaining time of a lease; undefined if there is none. Leader only. */
  timeLeft(leaseId: string): Promise<TimeLeft | undefined> {
    const { clock } = this.#options;
    return this.#read(`get the TTL of lease ${leaseId}`, (lessor) =>
      lessor.timeLeft(clock.monotonicMs(), leaseId),
    );
  }

  /** All lease IDs, earliest expiry first. Leader only. */
  list(): Promise<readonly string[]> {
    return this.#read('list leases', (lessor) => lessor.byExpiry());
  }

  /** Final: a batch that is still being applied must not start the timers again. */
  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
    this.#demote();
  }

  /** Runs `serve` once leadership is confirmed, and holds off the lease's expiry from now on. */
  async #holding<T>(leaseId: string, serve: (leading: LeaseTerm) => Promise<T>): Promise<T> {
    const leading = this.#leading;
    const release = countIn(this.#holds, leaseId);
    try {
      await this.#options.confirmLeader();
      return await serve(this.#checkLeading(leading, `renew lease ${leaseId}`));
    } finally {
      const { clock } = this.#options;
      const leftMs = (leading?.lessor?.deadlineMs(leaseId) ?? Infinity) - clock.monotonicMs();
      if (leftMs < LINGER_MS && this.#leading === leading) clock.after(LINGER_MS, release);
      else release();
    }
  }

  async #read<T>(what: string, read: (lessor: Lessor) => T): Promise<T> {
    const leading = this.#leading;
    await this.#options.confirmRead();
    const { lessor } = this.#checkLeading(leading, what);
    if (lessor === undefined) throw notLeader(what);
    return read(lessor);
  }

  /**
   * The timers here are authoritative only if leadership was confirmed in their term and has not
   * changed. Otherwise another member may lead by now (etcd issue 15247).
   */
  #checkLeading(leading: LeaseTerm | undefined, what: string): LeaseTerm {
    if (leading === undefined || this.#leading !== leading) throw notLeader(what);
    return leading;
  }

  /**
   * Whether a renewal holds off expiry. The hold is bounded, or rejected ones could last for ever.
   */
  #isHeld(leaseId: string, deadlineMs: number): boolean {
    const { clock, deadlineMs: holdMsMax } = this.#options;
    return this.#holds.has(leaseId) && clock.monotonicMs() < deadlineMs + holdMsMax;
  }

  #follow(): void {
    if (this.#isStopped) return;
    const { isLeader, term } = this.#options.proposer.leadership();
    if (!isLeader || this.#leading?.term !== term) this.#demote();
    if (!isLeader) return;
    this.#leading ??= new LeaseTerm(term, {
      ...this.#options,
      isRevoking: (leaseId) => this.#revokes.has(leaseId),
      isHeld: (leaseId, deadlineMs) => this.#isHeld(leaseId, deadlineMs),
    });
    if (this.#appliedTerm === term) this.#leading.advanced();
  }

  #demote(): void {
    this.#leading?.stop();
    this.#leading = undefined;
  }
}

/** Counts an operation on a lease, until the returned function is called. */
function countIn(counts: Map<string, number>, leaseId: string): () => void {
  counts.set(leaseId, (counts.get(leaseId) ?? 0) + 1);
  return () => {
    const left = (counts.get(leaseId) ?? 0) - 1;
    if (left > 0) counts.set(leaseId, left);
    else counts.delete(leaseId);
  };
}

function notLeader(what: string): StoreError {
  return storeError('RAFT_NOT_LEADER', `Cannot ${what}: not the leader`);
}
