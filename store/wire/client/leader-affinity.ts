/**
 * Moves a client that writes a lot to the leader, which saves two hops per write. A client that
 * writes little stays where it is, so that clients remain spread over the replicas.
 */
import type { Clock } from '../../../base/ports/clock';
import { isStoreError } from '../../errors';
import type { MemberStatus } from '../../member-status';
import { clientAddressOf, type Membership } from '../../membership';
import type { ReplicaSelector } from './replica-selector';

/** The number of writes within one window that triggers a check, at most once per window. */
const WRITES_MIN = 20;
const WINDOW_MS = 2_000;

interface Client extends Pick<Membership, 'memberList'> {
  status(): Promise<MemberStatus>;
}

/** Counts a client's writes. */
export class LeaderAffinity {
  readonly #clock: Clock;
  readonly #client: Client;
  readonly #selector: ReplicaSelector;
  #windowEndMs = 0;
  #writes = 0;

  constructor(clock: Clock, client: Client, selector: ReplicaSelector) {
    this.#clock = clock;
    this.#client = client;
    this.#selector = selector;
  }

  /** Called after each successful write. */
  noteWrite(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#writes = 0;
    }
    this.#writes += 1;
    if (this.#writes === WRITES_MIN) void this.#moveToLeader();
  }

  async #moveToLeader(): Promise<void> {
    try {
      const { memberId, leaderId } = await this.#client.status();
      if (leaderId === memberId) return;
      const { members } = await this.#client.memberList();
      const leader = members.find((member) => member.memberId === leaderId);
      const address = leader === undefined ? '' : clientAddressOf(leader);
      if (address !== '') this.#selector.moveTo(address);
    } catch (error) {
      // The next window tries again.
      if (!isStoreError(error)) throw error;
    }
  }
}
