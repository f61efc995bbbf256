/**
 * Decides that a client's cluster has been replaced, as by a restore. A watch has no deadline, so
 * it would otherwise wait in silence for ever.
 */
import type { Clock } from '../../../base/ports/clock';

/** How long silent endpoints get to come back, while the others belong to another cluster. */
export const FOREIGN_PATIENCE_MS = 10_000;

/** Follows the failed dials since the client last had a replica with a leader. */
export class ForeignEndpoints {
  readonly #clock: Clock;
  /** Since when each of them has belonged to another cluster. */
  readonly #sinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes a failed dial, and returns whether none of `endpoints` is worth waiting for. */
  noteFailure(address: string, isForeign: boolean, endpoints: readonly string[]): boolean {
    if (!isForeign) {
      this.#sinceMs.delete(address);
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = this.#sinceMs.get(address) ?? nowMs;
    this.#sinceMs.set(address, sinceMs);
    const isOverdue = nowMs - sinceMs >= FOREIGN_PATIENCE_MS;
    return isOverdue || endpoints.every((each) => this.#sinceMs.has(each));
  }

  reset(): void {
    this.#sinceMs.clear();
  }
}
