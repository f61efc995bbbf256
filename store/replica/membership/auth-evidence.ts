/**
 * Keeps the highest index at which this member or a peer had authentication enabled. A state before
 * that index may show it as disabled, which must not admit strangers (S51). That is so for a member
 * that lags, that replays the log to join, or whose last batches a crash has undone.
 */
import type { StateStore } from '../../state';
import type { MemberRecords } from '../records/member-records';
import type { ReplicaConfig } from '../replica-options';

/** What a member knows of authentication beyond its state. */
export class AuthEvidence {
  readonly #identity: MemberRecords['identity'];
  readonly #clusterId: string;
  #isAwaiting: boolean;

  constructor(
    identity: MemberRecords['identity'],
    config: Pick<ReplicaConfig, 'clusterId' | 'awaitsAuthentication'>,
  ) {
    this.#identity = identity;
    this.#clusterId = config.clusterId;
    this.#isAwaiting = config.awaitsAuthentication === true;
  }

  /** Ignores the record of a cluster that a recovery has replaced. */
  get index(): number {
    const { authSeen } = this.#identity.value;
    return authSeen?.clusterId === this.#clusterId ? authSeen.index : 0;
  }

  /** Whether `state` lacks an `auth enable`, and so takes any caller for root. */
  isAheadOf(state: Pick<StateStore, 'auth' | 'applied'>): boolean {
    return (
      this.isAwaiting(state) || (!state.auth().isEnabled && state.applied().index < this.index)
    );
  }

  /** Whether the settings demand authentication, and no state has shown it since the start. */
  isAwaiting(state: Pick<StateStore, 'auth'>): boolean {
    return (this.#isAwaiting &&= !state.auth().isEnabled);
  }

  /** Records that authentication was enabled at `index`. */
  note(index: number): void {
    if (!Number.isSafeInteger(index) || index <= this.index) return;
    this.#identity.note({ authSeen: { clusterId: this.#clusterId, index } });
  }
}
