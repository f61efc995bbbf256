/**
 * Lets the clients of a member take turns on a key. Turns are only advice, so they live in memory,
 * and no read or write waits for one. Each member has its own queues, which pause for claims.
 */
import { abortable } from '../../../base/async/abortable';
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Command, CommandResult } from '../../command';
import { claimOf, LAPSE_MS } from '../claims';
import { Turns } from '../turns';

/** The queues and claims that one member knows. */
export class MemberTurns {
  readonly #clock: Clock;
  readonly #queues = new Turns();
  /** By key, and then by the session of the client. */
  readonly #claims = new Map<string, Map<number, { ended: AbortController; cancel: Cancel }>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isContended(key: Uint8Array): boolean {
    if (this.#queues.isEmpty && this.#claims.size === 0) return false;
    return this.#queues.has(bytesId(key)) || this.#claims.has(bytesId(key));
  }

  /** Queues for `key`, then waits for the claims on all the keys. Returns what ends the turn. */
  take(key: Uint8Array, otherKeys: readonly Uint8Array[], onStart: () => void): Cancel {
    const { started, ended } = this.#queues.join(bytesId(key));
    const ids = [...new Set([key, ...otherKeys].map(bytesId))];
    void started.promise.then(async () => {
      // Later claims do not count, or they could keep a queue waiting for ever.
      const claims = ids.flatMap((id) => [...(this.#claims.get(id)?.values() ?? [])]);
      // The end of the turn ends this wait too, or a long claim would collect ended turns.
      await Promise.allSettled(claims.map((claim) => abortable(ended.promise, claim.ended.signal)));
      onStart();
      await ended.promise.then(this.#clock.after(LAPSE_MS, ended.resolve));
    });
    return ended.resolve;
  }

  /** Follows the claims in the log. */
  applied(command: Command, result: CommandResult): void {
    if (command.kind !== 'txn' || result.kind !== 'txn' || result.result.succeeded) return;
    const claim = claimOf(command.txn);
    if (claim) this.#setClaim(bytesId(claim.key), command.writeId?.sessionId ?? 0, claim.isHeld);
  }

  stop(): void {
    for (const claims of this.#claims.values()) for (const { cancel } of claims.values()) cancel();
  }

  #setClaim(id: string, sessionId: number, isHeld: boolean): void {
    const claims = new Map(this.#claims.get(id));
    const { ended = new AbortController(), cancel } = claims.get(sessionId) ?? {};
    cancel?.();
    claims.delete(sessionId);
    const lapse = (): void => this.#setClaim(id, sessionId, false);
    if (isHeld) claims.set(sessionId, { ended, cancel: this.#clock.after(LAPSE_MS, lapse) });
    else ended.abort();
    if (claims.size === 0) this.#claims.delete(id);
    else this.#claims.set(id, claims);
  }
}
