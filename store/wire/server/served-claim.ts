/**
 * The claim of one turn, which its member writes to the log and renews there. So it outlasts a
 * function that blocks its event loop, and ends at once with its client's connection.
 */
import { deferred } from '../../../base/async/deferred';
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel } from '../../../base/ports/clock';
import type { Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { claimTxn, HOLD_MS_MAX, RENEWAL_MS } from '../claims';
import type { ClaimRequest, TurnGrant } from '../messages';
import { expectStoreError } from '../wire-failure';
import type { MemberTurns } from './member-turns';

const KEYS_PER_ENTRY = STORE_LIMITS.operationsPerTxnMax;

/** A claim keeps its rank through changes. After its expiry, a change queues behind all others. */
export class ServedClaim {
  readonly #member: MemberTurns;
  readonly #propose: (txn: Txn) => Promise<TxnResult>;
  readonly #ended = deferred();
  #rank: number | undefined;
  #keys: readonly Uint8Array[] = [];
  #isChanging = false;
  #hasEnded = false;
  #cancelRenewal: Cancel | undefined;
  #cancelExpiry: Cancel | undefined;

  constructor(member: MemberTurns, propose: (txn: Txn) => Promise<TxnResult>) {
    this.#member = member;
    this.#propose = propose;
  }

  /** Undefined until its first entry is applied, and after it has expired. */
  get rank(): number | undefined {
    return this.#rank;
  }

  /** Claims exactly these keys, and resolves when no older claim has one of them. */
  async change({ keys, holdMs }: ClaimRequest): Promise<TurnGrant> {
    if (this.#isChanging) return { isGranted: false };
    this.#isChanging = true;
    this.#cancelExpiry?.();
    const { claims, clock } = this.#member;
    const rank = await this.#publish(keys);
    if (rank !== undefined) await claims.outlast(keys, rank, this.#ended.promise);
    this.#isChanging = false;
    if (rank === undefined || this.#hasEnded) {
      this.#release();
      return { isGranted: false };
    }
    this.#cancelExpiry = clock.after(Math.min(holdMs, HOLD_MS_MAX), () => this.#release());
    return { isGranted: true, wasOvertaken: claims.takeOvertaken(keys, rank) };
  }

  end(): void {
    this.#hasEnded = true;
    this.#ended.resolve();
    // A change releases the keys once its own entries are in the log.
    if (!this.#isChanging) this.#release();
  }

  /** Resolves with the rank, or with undefined if the log has not taken the keys. */
  async #publish(keys: readonly Uint8Array[]): Promise<number | undefined> {
    const added = without(keys, this.#keys);
    void this.#write(without(this.#keys, keys), false);
    this.#keys = keys;
    if (added.length === 0) return this.#rank;
    const first = this.#rank === undefined ? added.slice(0, KEYS_PER_ENTRY) : added;
    const result = await this.#write(first, true);
    this.#rank ??= result && this.#member.claims.rankOf(result);
    if (result === undefined || this.#rank === undefined || this.#hasEnded) return undefined;
    this.#renewLater();
    // Commits that members have admitted before they knew of the claim precede a second entry.
    return (await this.#write(keys, true)) && this.#rank;
  }

  #renewLater(): void {
    this.#cancelRenewal?.();
    this.#cancelRenewal = this.#member.clock.after(RENEWAL_MS, () => {
      this.#renewLater();
      void this.#write(this.#keys, true);
    });
  }

  #release(): void {
    this.#cancelRenewal?.();
    this.#cancelExpiry?.();
    if (this.#rank !== undefined) void this.#write(this.#keys, false);
    this.#keys = [];
    this.#rank = undefined;
  }

  /** Resolves with the first entry's result, unless one has failed. A claim lapses without them. */
  async #write(keys: readonly Uint8Array[], isHeld: boolean): Promise<TxnResult | undefined> {
    const entries: Promise<TxnResult>[] = [];
    for (let i = 0; i < keys.length; i += KEYS_PER_ENTRY) {
      const part = keys.slice(i, i + KEYS_PER_ENTRY);
      entries.push(this.#propose(claimTxn({ keys: part, isHeld, rank: this.#rank ?? 0 })));
    }
    try {
      return (await Promise.all(entries))[0];
    } catch (error) {
      expectStoreError(error);
      return undefined;
    }
  }
}

function without(keys: readonly Uint8Array[], others: readonly Uint8Array[]): Uint8Array[] {
  const ids = new Set(others.map(bytesId));
  return keys.filter((key) => !ids.has(bytesId(key)));
}
