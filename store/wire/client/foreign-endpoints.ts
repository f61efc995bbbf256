/**
 * Decides that a client's cluster has been replaced, as by a restore. A watch has no deadline, so
 * it would otherwise wait in silence for ever, and a program would retry its requests for ever.
 */
import type { Clock } from '../../../base/ports/clock';

/** How long silent endpoints get to come back, while the others belong to another cluster. */
export const FOREIGN_PATIENCE_MS = 10_000;

/** Follows the failed dials since the client last had a replica with a leader. */
export class ForeignEndpoints {
  readonly #clock: Clock;
  /** Since when each of them has belonged to another cluster. */
  readonly #sinceMs = new Map<string, number>();
  /** The endpoints that have shown a replacement, and have not failed in another way since. */
  #proofs = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isReplaced(): boolean {
    return this.#proofs.size > 0;
  }

  /** Notes a failed dial, and returns whether none of `endpoints` is worth waiting for. */
  noteFailure(address: string, isForeign: boolean, endpoints: readonly string[]): boolean {
    if (!isForeign) {
      this.#sinceMs.delete(address);
      this.#proofs.delete(address);
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = this.#sinceMs.get(address) ?? nowMs;
    this.#sinceMs.set(address, sinceMs);
    const isOverdue = nowMs - sinceMs >= FOREIGN_PATIENCE_MS;
    if (!isOverdue && !endpoints.every((each) => this.#sinceMs.has(each))) return false;
    this.#proofs = new Set(this.#sinceMs.keys());
    // Later watches wait again, since the cluster may be back by then.
    this.#sinceMs.clear();
    return true;
  }

  /** The client has reached a replica of its own cluster. A forgotten one has no leader. */
  noteOwn(hasLeader: boolean): void {
    this.#sinceMs.clear();
    if (hasLeader) this.#proofs.clear();
  }
}
