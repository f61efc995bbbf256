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
import { claimOf, LAPSE_MS } from '../claims';

/** One key of one claim. */
interface Hold {
  readonly rank: number;
  readonly ended: AbortController;
  wasOvertaken: boolean;
  cancelLapse?: Cancel;
}

/** The claims by key. They are only advice, so they live in memory. */
export class MemberClaims {
  readonly #clock: Clock;
  /** By key, and then by the claim's rank, or by the session of a client that writes its own. */
  readonly #holds = new Map<string, Map<number | string, Hold>>();
  readonly #ranks = new WeakMap<TxnResult, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#holds.size === 0;
  }

  /** The rank of the claim whose entry had this result. */
  rankOf(result: TxnResult): number | undefined {
    return this.#ranks.get(result);
  }

  /** Whether a claim that is older than `rank` has one of the keys. */
  hasOlder(keys: readonly Uint8Array[], rank = Infinity): boolean {
    return this.#older(keys, rank).length > 0;
  }

  /**
   * Resolves when the present claims on the keys that are older than `rank` have ended. It also
   * does so with `givenUp`, or a long claim would collect the waits of ended turns.
   */
  async outlast(keys: readonly Uint8Array[], rank: number, givenUp: Promise<void>): Promise<void> {
    const holds = this.#older(keys, rank);
    await Promise.allSettled(holds.map(({ ended }) => abortable(givenUp, ended.signal)));
  }

  /** Whether a claim has shared one of the keys with an older one since the previous call. */
  takeOvertaken(keys: readonly Uint8Array[], rank: number): boolean {
    const holds = keys.flatMap((key) => this.#holds.get(bytesId(key))?.get(rank) ?? []);
    const overtaken = holds.filter((hold) => hold.wasOvertaken);
    for (const hold of overtaken) hold.wasOvertaken = false;
    return overtaken.length > 0;
  }

  /** Follows the log. */
  applied(command: Command, result: CommandResult, index: number): void {
    if (command.kind !== 'txn' || result.kind !== 'txn' || result.result.succeeded) return;
    const entry = claimOf(command.txn);
    if (entry === undefined) return;
    const rank = entry.rank === undefined || entry.rank === 0 ? index : entry.rank;
    const owner = entry.rank === undefined ? `session ${command.writeId?.sessionId}` : rank;
    this.#ranks.set(result.result, rank);
    for (const id of entry.keys.map(bytesId)) {
      if (entry.isHeld) this.#hold(id, owner, rank);
      else this.#release(id, owner);
    }
  }

  stop(): void {
    for (const holds of this.#holds.values()) {
      for (const hold of holds.values()) hold.cancelLapse?.();
    }
  }

  #older(keys: readonly Uint8Array[], rank: number): Hold[] {
    const holds = keys.flatMap((key) => [...(this.#holds.get(bytesId(key))?.values() ?? [])]);
    return holds.filter((hold) => hold.rank < rank);
  }

  #hold(id: string, owner: number | string, rank: number): void {
    const holds = this.#holds.get(id) ?? new Map<number | string, Hold>();
    this.#holds.set(id, holds);
    let hold = holds.get(owner);
    if (hold === undefined) {
      hold = { rank, ended: new AbortController(), wasOvertaken: false };
      for (const other of holds.values()) (other.rank < rank ? hold : other).wasOvertaken = true;
      holds.set(owner, hold);
    }
    hold.cancelLapse?.();
    hold.cancelLapse = this.#clock.after(LAPSE_MS, () => this.#release(id, owner));
  }

  #release(id: string, owner: number | string): void {
    const holds = this.#holds.get(id);
    const hold = holds?.get(owner);
    if (holds === undefined || hold === undefined) return;
    holds.delete(owner);
    if (holds.size === 0) this.#holds.delete(id);
    hold.cancelLapse?.();
    hold.ended.abort(ABORTED);
  }
}
