/**
 * Asks the leader for what only it can do: lease calls, since the clocks run there, and membership
 * changes. It uses the native protocol, and the receiver does not forward the request again.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { Proposer } from '../../raft/service';
import { isStoreError, storeError } from '../errors';
import { createKvClient, MEMBER_LOGIN, withLogin, type KvClient, type MemberKeys } from '../wire';
import type { LeaseClocks } from '../kv';
import type { Membership } from '../membership';
import type { LeaseCall } from './leases/leader-leases';

export interface LeaderLinkOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly clusterId: string;
  readonly proposer: Proposer;
  readonly keys: MemberKeys | undefined;
  readonly deadlineMs: number;
  /** Where a member listens; undefined for one that is not known. */
  readonly addressOf: (memberId: string) => string | undefined;
  /** The local implementation, for when this member has become the leader. */
  readonly atLeader: () => Leader;
}

/** What only the leader serves. */
interface Leader {
  readonly atLeader: LeaseClocks;
  readonly membership: Membership;
}

const ATTEMPT_TIMEOUT_MS = 1_000;
const RETRY_DELAY_MS = 50;

/** A connection to the current leader, replaced when the leader changes. */
export class LeaderLink {
  readonly #options: LeaderLinkOptions;
  #client: { readonly address: string; readonly kv: KvClient } | undefined;
  #isStopped = false;

  constructor(options: LeaderLinkOptions) {
    this.#options = options;
  }

  /** Sends a lease call to the leader, and retries across leader changes. */
  ask<T>(ask: LeaseCall<T>): Promise<T> {
    return this.#retry(({ atLeader }) => ask(atLeader));
  }

  /** Has the leader change the membership. Repeating a change is safe. */
  changeMembers<T>(change: (membership: Membership) => Promise<T>): Promise<T> {
    return this.#retry(({ membership }) => change(membership));
  }

  stop(): void {
    this.#isStopped = true;
    this.#client?.kv.close();
  }

  async #retry<T>(ask: (leader: Leader) => Promise<T>): Promise<T> {
    const { clock, deadlineMs } = this.#options;
    const giveUpMs = clock.monotonicMs() + deadlineMs;
    for (;;) {
      try {
        return await this.#attempt(ask);
      } catch (error) {
        const isOver = clock.monotonicMs() >= giveUpMs || this.#isStopped;
        if (isOver || !isStoreError(error) || !error.retriable) throw error;
      }
      await delay(clock, RETRY_DELAY_MS);
    }
  }

  #attempt<T>(ask: (leader: Leader) => Promise<T>): Promise<T> {
    const { proposer, addressOf, atLeader } = this.#options;
    const { leaderId, isLeader } = proposer.leadership();
    if (isLeader) return ask(atLeader());
    const address = leaderId === undefined ? undefined : addressOf(leaderId);
    if (address === undefined || this.#isStopped) {
      const message = 'Cannot forward the request: no leader';
      return Promise.reject(storeError('RAFT_NO_LEADER', message));
    }
    const client = this.#clientFor(address);
    return ask({ atLeader: client.atLeader, membership: client });
  }

  #clientFor(address: string): KvClient {
    if (this.#client?.address === address) return this.#client.kv;
    this.#client?.kv.close();
    const { network, clock, random, keys, clusterId } = this.#options;
    const login = { isMember: true, password: keys?.sign(MEMBER_LOGIN) ?? '' };
    const kv = createKvClient({
      network: withLogin(network, login, clusterId),
      clock,
      random,
      endpoints: [address],
      requestTimeoutMs: ATTEMPT_TIMEOUT_MS,
    });
    this.#client = { address, kv };
    return kv;
  }
}
