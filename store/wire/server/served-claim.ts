/**
 * The claim of one turn, which its member writes to the log and renews there. So it outlasts a
 * function that blocks its event loop, and ends at once with its client's connection.
 */
import type { Cancel } from '../../../base/ports/clock';
import type { Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { claimTxn, HOLD_MS_MAX, RENEWAL_MS, type KeyModes, type Mode } from '../claims';
import type { TurnGrant } from '../messages';
import { expectStoreError } from '../wire-failure';
import { weightOf, type KeyBudget } from './key-budget';
import type { MemberTurns } from './member-turns';

const KEYS_PER_ENTRY = STORE_LIMITS.operationsPerTxnMax;
/** The smallest claim still takes an entry for each renewal. */
const WEIGHT_MIN = 32;

type KeyMode = readonly [id: string, mode: Mode];

/** A claim keeps its rank through changes. After its expiry, a change queues behind all others. */
export class ServedClaim {
  readonly #member: MemberTurns;
  readonly #budget: KeyBudget;
  readonly #propose: (txn: Txn) => Promise<TxnResult>;
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();
  #rank: number | undefined;
  #keys: KeyModes = new Map();
  /** What it has taken from the budget. */
  #weight = 0;
  #isRenewing = false;
  #isChanging = false;
  #hasEnded = false;
  #cancelRenewal: Cancel | undefined;
  #cancelExpiry: Cancel | undefined;

  constructor(member: MemberTurns, budget: KeyBudget, propose: (txn: Txn) => Promise<TxnResult>) {
    this.#member = member;
    this.#budget = budget;
    this.#propose = propose;
  }

  /** Undefined until its first entry is applied, and after it has expired. */
  get rank(): number | undefined {
    return this.#rank;
  }

  /** Claims exactly these keys, and resolves when no older claim is in their way. */
  async change(keys: KeyModes, holdMs: number): Promise<TurnGrant> {
    if (this.#isChanging) return { isGranted: false };
    this.#isChanging = true;
    this.#cancelExpiry?.();
    const { claims, clock } = this.#member;
    const rank = this.#reserve(keys) ? await this.#publish(keys) : undefined;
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

  #reserve(keys: KeyModes): boolean {
    const weight = Math.max(WEIGHT_MIN, weightOf(keys));
    if (!this.#budget.take(weight - this.#weight)) return false;
    this.#weight = weight;
    return true;
  }

  /** Resolves with the rank, or with undefined if the log has not taken the keys. */
  async #publish(keys: KeyModes): Promise<number | undefined> {
    const added = [...keys].filter(([id, mode]) => this.#keys.get(id) !== mode);
    const dropped = [...this.#keys].filter(([id]) => !keys.has(id));
    void this.#write(dropped, false);
    this.#keys = keys;
    if (added.length === 0) return this.#rank;
    const first = this.#rank === undefined ? added.slice(0, KEYS_PER_ENTRY) : added;
    const result = await this.#write(first, true);
    this.#rank ??= result && this.#member.claims.rankOf(result);
    if (result === undefined || this.#rank === undefined || this.#hasEnded) return undefined;
    this.#renewLater();
    // Commits that members have admitted before they knew of the claim precede a second entry.
    return (await this.#write([...keys], true)) && this.#rank;
  }

  #renewLater(): void {
    this.#cancelRenewal?.();
    this.#cancelRenewal = this.#member.clock.after(RENEWAL_MS, () => {
      this.#renewLater();
      if (this.#isRenewing) return;
      this.#isRenewing = true;
      void this.#write([...this.#keys], true).then(() => (this.#isRenewing = false));
    });
  }

  #release(): void {
    this.#cancelRenewal?.();
    this.#cancelExpiry?.();
    const weight = this.#weight;
    const held = this.#rank === undefined ? [] : [...this.#keys];
    // The budget also bounds the entries in flight, which count as no requests.
    void this.#write(held, false).then(() => this.#budget.giveBack(weight));
    this.#weight = 0;
    this.#keys = new Map();
    this.#rank = undefined;
  }

  /** Resolves with the first entry's result, unless one has failed. A claim lapses without them. */
  async #write(all: readonly KeyMode[], isHeld: boolean): Promise<TxnResult | undefined> {
    const entries: Promise<TxnResult | undefined>[] = [];
    for (let i = 0; i < all.length; i += KEYS_PER_ENTRY) {
      const part = all.slice(i, i + KEYS_PER_ENTRY);
      const keys = keysIn(part, 'update');
      const txn = claimTxn({ keys, readKeys: keysIn(part, 'read'), isHeld, rank: this.#rank ?? 0 });
      entries.push(this.#propose(txn).catch((error: unknown) => void expectStoreError(error)));
    }
    const results = await Promise.all(entries);
    return results.includes(undefined) ? undefined : results[0];
  }
}

function keysIn(keys: readonly KeyMode[], wanted: Mode): Uint8Array[] {
  return keys.flatMap(([id, mode]) => (mode === wanted ? [Buffer.from(id, 'latin1')] : []));
}
