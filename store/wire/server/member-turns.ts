/**
 * Lets the clients of a member take turns on a key. Turns are only advice, so they live in memory,
 * and no read or write waits for one. Each member has its own queues, which pause for claims.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel, Clock } from '../../../base/ports/clock';
import { STORE_LIMITS } from '../../limits';
import { LAPSE_MS, type KeyModes } from '../claims';
import { Turns } from '../turns';
import { KeyBudget } from './key-budget';
import { MemberClaims } from './member-claims';

/** The keys that one connection may claim, unless a single transaction may have more. */
const CLAIMED_PER_CONNECTION = 4_096;
/** So many connections may use their whole budget at the same time. */
const FULL_CONNECTIONS = 4;

/** A place in the queue of the key `id`. `keys` has that key, and the others that it updates. */
interface TurnRequest {
  readonly id: string;
  readonly keys: KeyModes;
}

/** The queues and claims that one member knows. */
export class MemberTurns {
  readonly clock: Clock;
  readonly claims: MemberClaims;
  /** The keys of one turn or claim. No transaction that the member accepts can read more. */
  readonly keysMax: number;
  readonly #queues = new Turns();
  readonly #claimedMax: number;
  readonly #claimed: KeyBudget;

  constructor(clock: Clock, operationsPerTxnMax: number = STORE_LIMITS.operationsPerTxnMax) {
    this.clock = clock;
    this.claims = new MemberClaims(clock);
    this.keysMax = Math.max(STORE_LIMITS.operationsInAllMax, operationsPerTxnMax);
    this.#claimedMax = Math.max(CLAIMED_PER_CONNECTION, this.keysMax);
    this.#claimed = new KeyBudget(FULL_CONNECTIONS * this.#claimedMax);
  }

  /** The budget for the claims of a new connection, as part of the member's. */
  newClaimBudget(): KeyBudget {
    return new KeyBudget(this.#claimedMax, this.#claimed);
  }

  isContended(key: Uint8Array): boolean {
    if (this.#queues.isEmpty && this.claims.isEmpty) return false;
    return this.#queues.has(bytesId(key)) || this.claims.hasOlder([key]);
  }

  /** Queues, and then waits for the claims on all the keys. Returns what ends the turn. */
  take({ id, keys }: TurnRequest, onStart: () => void): Cancel {
    const { started, ended } = this.#queues.join(id);
    // If later claims counted, each turn of a queue could wait for new ones.
    const rank = this.claims.nextRank;
    void started.promise.then(async () => {
      await this.claims.outlast(keys, rank, ended.promise);
      onStart();
      await ended.promise.then(this.clock.after(LAPSE_MS, ended.resolve));
    });
    return ended.resolve;
  }
}
