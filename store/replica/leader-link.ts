/**
 * Asks the leader for what only it can answer: about leases, whose clocks run there alone. It goes
 * over the wire that clients use, marked so that it is not passed on again.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import { isStoreError, storeError } from '../errors';
import { createKvClient, type KvClient } from '../wire';
import type { LeaseClocks } from '../kv';
import type { Proposer } from './proposals/proposer';

/** What a link is made of. */
export interface LeaderLinkOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly proposer: Proposer;
  readonly deadlineMs: number;
  /** Where a member listens; undefined for one that is not known. */
  readonly addressOf: (memberId: string) => string | undefined;
  /** This member leads by now: it answers itself. */
  readonly atLeader: () => LeaseClocks;
}

const ATTEMPT_TIMEOUT_MS = 1_000;
const RETRY_DELAY_MS = 50;

/** A connection to whoever leads. */
export class LeaderLink {
  readonly #options: LeaderLinkOptions;
  #client: { readonly address: string; readonly kv: KvClient } | undefined;
  #isStopped = false;

  constructor(options: LeaderLinkOptions) {
    this.#options = options;
  }

  /** Puts a question to the leader, through changes of it. */
  async ask<T>(ask: (clocks: LeaseClocks) => Promise<T>): Promise<T> {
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

  stop(): void {
    this.#isStopped = true;
    this.#client?.kv.close();
  }

  #attempt<T>(ask: (clocks: LeaseClocks) => Promise<T>): Promise<T> {
    const { proposer, addressOf, atLeader } = this.#options;
    const { leaderId, isLeader } = proposer.leadership();
    if (isLeader) return ask(atLeader());
    const address = leaderId === undefined ? undefined : addressOf(leaderId);
    if (address === undefined || this.#isStopped) {
      const message = 'Lease request failed: no leader';
      return Promise.reject(storeError('RAFT_NO_LEADER', message));
    }
    return ask(this.#clientFor(address).atLeader);
  }

  #clientFor(address: string): KvClient {
    if (this.#client?.address === address) return this.#client.kv;
    this.#client?.kv.close();
    const { network, clock, random } = this.#options;
    const kv = createKvClient({
      network,
      clock,
      random,
      endpoints: [address],
      requestTimeoutMs: ATTEMPT_TIMEOUT_MS,
    });
    this.#client = { address, kv };
    return kv;
  }
}
