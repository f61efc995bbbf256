/**
 * Lets the clients of a member take turns on a key. Turns are only advice, so they live in memory,
 * and no read or write waits for one. Each member has its own queues, which pause for claims.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel, Clock } from '../../../base/ports/clock';
import { LAPSE_MS } from '../claims';
import type { TurnKeys } from '../messages';
import { Turns } from '../turns';
import { MemberClaims } from './member-claims';

/** The queues and claims that one member knows. */
export class MemberTurns {
  readonly clock: Clock;
  readonly claims: MemberClaims;
  readonly #queues = new Turns();

  constructor(clock: Clock) {
    this.clock = clock;
    this.claims = new MemberClaims(clock);
  }

  isContended(key: Uint8Array): boolean {
    if (this.#queues.isEmpty && this.claims.isEmpty) return false;
    return this.#queues.has(bytesId(key)) || this.claims.hasOlder([key]);
  }

  /** Queues for `key`, and waits for the claims on all the keys. Returns what ends the turn. */
  take(request: TurnKeys & { readonly givesWay?: boolean }, onStart: () => void): Cancel {
    const { key, otherKeys, givesWay = false } = request;
    const { started, ended } = this.#queues.join(bytesId(key));
    const outlastClaims = (): Promise<void> =>
      this.claims.outlast([key, ...otherKeys], Infinity, ended.promise);
    // If later claims counted, each turn of a queue could wait for new ones. But nothing else
    // keeps a client of release 0.7.0 from overtaking them.
    const earlier = givesWay ? outlastClaims() : undefined;
    void started.promise.then(async () => {
      await (earlier ?? outlastClaims());
      onStart();
      await ended.promise.then(this.clock.after(LAPSE_MS, ended.resolve));
    });
    return ended.resolve;
  }
}
