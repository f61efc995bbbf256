/**
 * Decides whether a member knows that its state is incomplete. Such a state would report keys as
 * absent, or take any caller for root, so no protocol serves it to clients (S50, S51).
 */
import { NO_ID } from '../../base/encoding/hex-id';
import type { Clock } from '../../base/ports/clock';
import { isStoreError } from '../errors';
import type { StateStore } from '../state';
import type { Gap, StateGate } from '../wire';
import type { AuthEvidence } from './membership/auth-evidence';
import type { AuthHearing } from './membership/auth-hearing';
import type { ReplicaConfig } from './replica-options';

/** Keeps a client that knows no other member from reopening its watch in a tight loop. */
const PAUSE_MS = 200;

interface CompletenessParts {
  readonly config: Pick<ReplicaConfig, 'memberId' | 'isJoining'>;
  readonly clock: Clock;
  readonly state: {
    readonly current: Pick<StateStore, 'auth' | 'members' | 'applied'>;
    readonly wasOfferedSnapshot: boolean;
  };
  readonly evidence: Pick<AuthEvidence, 'index' | 'isAwaiting' | 'isAheadOf'>;
  /** Absent if the start cannot have missed an `auth enable`, or has no keys to give away. */
  readonly hearing: Pick<AuthHearing, 'hasHeard'> | undefined;
  /** A linearizable read. */
  readonly read: () => Promise<unknown>;
  readonly fail: (error: unknown) => void;
}

/** What a member's state is known to lack. */
export class Completeness implements StateGate {
  readonly #parts: CompletenessParts;
  #hasJoined: boolean;
  #hasHeard = false;
  /** Evidence of authentication up to this index predates a linearizable read, so it is settled. */
  #settledEvidence = 0;
  #isConfirming = false;

  constructor(parts: CompletenessParts) {
    this.#parts = parts;
    this.#hasJoined = parts.config.isJoining !== true;
  }

  /** On finding a gap, it asks the leader whether the state is current, for the next caller. */
  gap(): Gap | undefined {
    const { state, evidence } = this.#parts;
    if (evidence.isAwaiting(state.current)) return 'awaitsAuthentication';
    // A founder that starts late knows nothing of the cluster's data until a snapshot begins.
    if (state.wasOfferedSnapshot && state.current.applied().index === 0) return 'joining';
    this.#hasJoined ||= this.#showsJoin();
    if (this.#hasJoined && !this.lacksUsers()) return this.isUnheard() ? 'unheard' : undefined;
    this.#confirmInBackground();
    return this.#hasJoined ? 'missedAuthentication' : 'joining';
  }

  /** Whether it knows of an `auth enable` that it has yet to apply. */
  lacksUsers(): boolean {
    const { state, evidence } = this.#parts;
    return evidence.index > this.#settledEvidence && evidence.isAheadOf(state.current);
  }

  /** Whether it has yet to hear, since its start, if authentication was enabled meanwhile. */
  isUnheard(): boolean {
    const { config, state, hearing } = this.#parts;
    if (this.#hasHeard || hearing === undefined || state.current.auth().isEnabled) return false;
    this.#hasHeard = hearing.hasHeard(state.current.applied().confState.voters, config.memberId);
    return !this.#hasHeard;
  }

  /** Whether its state may admit a caller that the cluster would reject. */
  mayLackUsers(): boolean {
    return this.#parts.evidence.isAheadOf(this.#parts.state.current) || this.isUnheard();
  }

  afterPause(run: () => void): void {
    this.#parts.clock.after(PAUSE_MS, run);
  }

  /**
   * Waits until the state has every committed entry. That also ends a gap that no entry will close,
   * as after a repair that has cut `auth enable` from the log.
   */
  async confirm(): Promise<void> {
    const { index } = this.#parts.evidence;
    await this.#parts.read();
    this.#hasJoined = true;
    this.#settledEvidence = Math.max(this.#settledEvidence, index);
  }

  /**
   * The leader records a member's log ID after their first contact, and promotes it later still. So
   * a state with either has every write from before the join, also after a restart without peers.
   */
  #showsJoin(): boolean {
    const { config, state } = this.#parts;
    const logId = state.current.members().members.get(config.memberId)?.logId ?? NO_ID;
    const { voters } = state.current.applied().confState;
    return logId !== NO_ID || voters.includes(config.memberId);
  }

  #confirmInBackground(): void {
    if (this.#isConfirming) return;
    this.#isConfirming = true;
    void this.confirm()
      .catch((error: unknown) => {
        // The next caller tries again.
        if (!isStoreError(error)) this.#parts.fail(error);
      })
      .finally(() => (this.#isConfirming = false));
  }
}
