/**
 * The claims that a member has seen in the log. All members rank them alike, and a claim waits only
 * for older ones. So no two wait for each other, even if they add each other's keys later.
 */
import { abortable } from '../../../base/async/abortable';
import { ABORTED } from '../../../base/async/shared-abort';
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Command, CommandResult } from '../../command';
import type { TxnResult } from '../../kv';
import { claimOf, LAPSE_MS, modesOf, type KeyModes, type Mode } from '../claims';

/** One key of one claim. */
interface Hold {
  readonly rank: number;
  readonly mode: Mode;
  /** Aborts when the hold ends or changes its mode. */
  readonly ended: AbortController;
  cancelLapse?: Cancel;
}

interface HeldKey {
  /** By rank. */
  readonly holds: Map<number, Hold>;
  /** The rank of the one claim that has not shared the key with an older one, if there is one. */
  first: number | undefined;
}

/** The claims by key. They are only advice, so they live in memory. */
export class MemberClaims {
  readonly #clock: Clock;
  readonly #keys = new Map<string, HeldKey>();
  readonly #ranks = new WeakMap<TxnResult, number>();
  #nextRank = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  /** The present claims are older than this, and no later one is. */
  get nextRank(): number {
    return this.#nextRank;
  }

  /** The rank of the claim whose entry had this result. */
  rankOf(result: TxnResult): number | undefined {
    return this.#ranks.get(result);
  }

  /** Whether a claim that is older than `rank` has one of the keys, in either mode. */
  hasOlder(keys: readonly Uint8Array[], rank = Infinity): boolean {
    return keys.some((key) => this.#hasOlder(bytesId(key), rank));
  }

  /**
   * Resolves when no claim that is older than `rank` has one of the keys, except those that both
   * only read. It also does so with `givenUp`, or a long claim would collect the waits of ended
   * turns. It waits for one hold at a time, so that a waiter's memory does not grow with the queue.
   */
  async outlast(keys: KeyModes, rank: number, givenUp: Promise<void>): Promise<void> {
    for (let hold; (hold = this.#lastInTheWay(keys, rank)) !== undefined;) {
      const [givingUp] = await Promise.allSettled([abortable(givenUp, hold.ended.signal)]);
      if (givingUp.status === 'fulfilled') return;
    }
  }

  /**
   * Whether a claim has shared one of the keys with an older one since the previous call. Two
   * readers count, since the older one may write the key after all.
   */
  takeOvertaken(keys: KeyModes, rank: number): boolean {
    let wasOvertaken = false;
    for (const id of keys.keys()) {
      const key = this.#keys.get(id);
      if (key?.holds.has(rank) !== true || key.first === rank) continue;
      wasOvertaken = true;
      if (!this.#hasOlder(id, rank)) key.first = rank;
    }
    return wasOvertaken;
  }

  /** Follows the log. */
  applied(command: Command, result: CommandResult, index: number): void {
    if (command.kind !== 'txn' || result.kind !== 'txn' || result.result.succeeded) return;
    const entry = claimOf(command.txn);
    if (entry === undefined) return;
    const rank = entry.rank === 0 ? index : entry.rank;
    this.#ranks.set(result.result, rank);
    this.#nextRank = index + 1;
    for (const [id, mode] of modesOf(entry)) {
      if (entry.isHeld) this.#hold(id, rank, mode);
      else this.#release(id, rank);
    }
  }

  stop(): void {
    for (const { holds } of this.#keys.values()) {
      for (const hold of holds.values()) hold.cancelLapse?.();
    }
  }

  #hasOlder(id: string, rank: number): boolean {
    for (const hold of this.#keys.get(id)?.holds.values() ?? []) if (hold.rank < rank) return true;
    return false;
  }

  /** The hold that is likely to end last: that of the youngest claim on its last key. */
  #lastInTheWay(keys: KeyModes, rank: number): Hold | undefined {
    let last: Hold | undefined;
    for (const [id, mode] of keys) {
      for (const hold of this.#keys.get(id)?.holds.values() ?? []) {
        const isInTheWay = hold.rank < rank && (mode === 'update' || hold.mode === 'update');
        if (isInTheWay && hold.rank >= (last?.rank ?? 0)) last = hold;
      }
    }
    return last;
  }

  #hold(id: string, rank: number, mode: Mode): void {
    const key = this.#keys.getOrInsertComputed(id, () => ({
      holds: new Map<number, Hold>(),
      first: rank,
    }));
    if (key.first !== undefined && rank < key.first) key.first = rank;
    let hold = key.holds.get(rank);
    hold?.cancelLapse?.();
    if (hold?.mode !== mode) {
      hold?.ended.abort(ABORTED);
      hold = { rank, mode, ended: new AbortController() };
      key.holds.set(rank, hold);
    }
    hold.cancelLapse = this.#clock.after(LAPSE_MS, () => this.#release(id, rank));
  }

  #release(id: string, rank: number): void {
    const key = this.#keys.get(id);
    const hold = key?.holds.get(rank);
    if (key === undefined || hold === undefined) return;
    key.holds.delete(rank);
    if (key.first === hold.rank) key.first = undefined;
    if (key.holds.size === 0) this.#keys.delete(id);
    hold.cancelLapse?.();
    hold.ended.abort(ABORTED);
  }
}
