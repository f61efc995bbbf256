/**
 * Looks for a better replica while the current one is suspect: it has had no leader for long (S53),
 * or requests have stalled and it is silent or has lost its leader (S58).
 *
 * The client then keeps a second connection, the standby. Replicas report each change of leader, so
 * the client learns of an election the moment the standby does. A replica that is merely slow costs
 * one standby connection and pings: no request is repeated unless `failover-rule.ts` says to move.
 */
import { backoff } from '../../../base/backoff';
import { mark } from '../../../base/mark';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import type { ClientConnection } from './client-connection';
import { knowsLeader, reasonToMove } from './failover-rule';

/** Between two attempts to find a replica that has a leader; twice as long after each round. */
const SEEK_INTERVAL_MS = { first: 500, max: 8_000 };
/** After this long without suspicion the standby is closed, and the silence factor reset. */
const CALM_MS = 10_000;
/** Stall checks after which a replica is suspect. Two are one election timeout. */
const SUSPECT_CHECKS = 2;

/** What the search needs of the client's connections. */
export interface FailoverHost {
  readonly clock: Clock;
  readonly random: Random;
  current(): ClientConnection | undefined;
  endpointCount(): number;
  /** Dials another endpoint than the current one, unless a dial is in progress. */
  dialOther(): void;
  /** Makes `standby` current, and repeats there what waits on the old connection. */
  failOver(standby: ClientConnection): void;
}

/** The search, and its standby connection. */
export class FailoverSearch {
  readonly #host: FailoverHost;
  #standby: ClientConnection | undefined;
  #isStalled = false;
  /** Dials since the current replica was last above suspicion. */
  #seeks = 0;
  #cancelSeek: Cancel | undefined;
  /** Doubles with each move for silence alone, so that a client on a busy machine settles. */
  #silenceFactor = 1;
  #suspectedAtMs = 0;

  constructor(host: FailoverHost) {
    this.#host = host;
  }

  get standby(): ClientConnection | undefined {
    return this.#standby;
  }

  /** A dial of this search is ready. */
  adopt(connection: ClientConnection): void {
    this.closeStandby();
    this.#standby = connection;
    this.onStandbyMessage();
  }

  /** The standby has just sent something, so what it reports is fresh. */
  onStandbyMessage(): void {
    const current = this.#host.current();
    const standby = this.#standby;
    if (current === undefined || standby === undefined || !this.#isSuspect(current)) return;
    const reason = reasonToMove(current, standby, this.#silenceFactor);
    if (reason === undefined) return;
    mark('silent member left');
    if (reason === 'silent') this.#silenceFactor *= 2;
    this.#standby = undefined;
    this.#host.failOver(standby);
  }

  /** The stall timer has checked the pending requests. */
  onStallCheck(current: ClientConnection, stalledChecks: number): void {
    if (stalledChecks > 0) current.checkSilence();
    const isSilent = current.silentChecks >= SUSPECT_CHECKS;
    this.#isStalled = stalledChecks >= SUSPECT_CHECKS && (isSilent || !knowsLeader(current));
    if (this.#isStalled) {
      if (this.#standby !== undefined) this.#standby.checkSilence();
      else if (this.#cancelSeek === undefined) this.#dial();
    }
    this.review();
  }

  /** The current replica has reported its health, or some time has passed. */
  review(): void {
    const current = this.#host.current();
    if (current === undefined) return;
    const nowMs = this.#host.clock.monotonicMs();
    if (this.#isSuspect(current)) {
      this.#suspectedAtMs = nowMs;
      this.#seekLater();
      return;
    }
    this.#seeks = 0;
    if (nowMs - this.#suspectedAtMs < CALM_MS) return;
    this.#silenceFactor = 1;
    this.closeStandby();
  }

  /** Ends the search, because another connection is current now or the client closes. */
  reset(): void {
    this.#isStalled = false;
    this.#cancelSeek?.();
    this.#cancelSeek = undefined;
    this.closeStandby();
  }

  closeStandby(): void {
    const standby = this.#standby;
    this.#standby = undefined;
    standby?.close('no longer needed');
  }

  #isSuspect(current: ClientConnection): boolean {
    return this.#isStalled || !current.hasLeader;
  }

  #dial(): void {
    if (this.#host.endpointCount() < 2) return;
    this.#seeks += 1;
    this.#host.dialOther();
  }

  /**
   * Replaces a standby that is of no help. Each dial costs a handshake: without pauses that grow,
   * many clients would take the time that an election needs.
   */
  #seekLater(): void {
    const { clock, random } = this.#host;
    const endpoints = this.#host.endpointCount();
    if (endpoints < 2 || this.#cancelSeek !== undefined) return;
    const limitMs = backoff(SEEK_INTERVAL_MS, Math.floor(this.#seeks / endpoints));
    this.#cancelSeek = clock.after(limitMs * (0.5 + random.unit() / 2), () => {
      this.#cancelSeek = undefined;
      const current = this.#host.current();
      if (current === undefined || !this.#isSuspect(current)) return;
      const standby = this.#standby;
      if (standby !== undefined && knowsLeader(standby) && standby.silentChecks < SUSPECT_CHECKS) {
        standby.checkSilence();
      } else {
        this.closeStandby();
        this.#dial();
      }
      this.#seekLater();
    });
  }
}
