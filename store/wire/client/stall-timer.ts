/**
 * Notices that a client waits for a response for long. One timer serves all requests, and runs only
 * while some are pending. It counts checks and not time, so a client whose own event loop was
 * blocked does not blame the replica.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { timeOut } from './running-time';

/** What the timer needs of its client. */
export interface StallTimerHost {
  readonly clock: Clock;
  intervalMs(): number;
  /** The id of the newest message. Ids only rise. */
  lastId(): number;
  /** The lowest id that still needs a response: 0 for a ping, undefined if none does. */
  oldestId(): number | undefined;
  /** `stalledChecks` in a row, up to this one, have found a request that outlasted an interval. */
  onCheck(stalledChecks: number): void;
}

/** Checks while requests are pending. */
export class StallTimer {
  readonly #host: StallTimerHost;
  #cancel: Cancel | undefined;
  #stalledChecks = 0;
  #isClosed = false;

  constructor(host: StallTimerHost) {
    this.#host = host;
  }

  /** A message that needs a response was just sent. */
  start(): void {
    if (this.#cancel !== undefined || this.#isClosed) return;
    const { clock } = this.#host;
    const lastId = this.#host.lastId();
    this.#cancel = timeOut(clock, this.#host.intervalMs(), () => this.#check(lastId));
  }

  /** The requests have moved to another replica, which gets the full time. */
  restart(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#stalledChecks = 0;
    if (this.#host.oldestId() !== undefined) this.start();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  #check(lastIdBefore: number): void {
    this.#cancel = undefined;
    const oldestId = this.#host.oldestId();
    const isStalled = oldestId !== undefined && oldestId <= lastIdBefore;
    this.#stalledChecks = isStalled ? this.#stalledChecks + 1 : 0;
    if (oldestId !== undefined) this.start();
    this.#host.onCheck(this.#stalledChecks);
  }
}
