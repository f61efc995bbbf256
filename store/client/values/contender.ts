/**
 * Decides when a call repeats its attempt after a conflict. It waits for a turn in its client, and
 * then at its member. If it loses even so, as to a client of another member, or if it is slow, it
 * claims its keys. Then only the turns that have already started can still come between.
 */
import { abortable } from '../../../base/async/abortable';
import { backoff } from '../../../base/backoff';
import { utf8 } from '../../../base/encoding/bytes';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { claimTxn, LAPSE_MS, type AbortableKvClient, type Turns } from '../../wire';

const BACKOFF_MS = { first: 1, max: 100 };
/** A turn in the client ends after this time, since its function may wait for one behind it. */
const TURN_MS = 1_000;
/** One for each member of a large cluster. No number helps against writers that take no turns. */
const ATTEMPTS_PER_TURN = 5;
/** A function that waits for a call behind it would otherwise double its time without end. */
const ATTEMPT_MS_MAX = 60_000;
const RENEWAL_MS = 0.4 * LAPSE_MS;

/** What the contenders of one client share. */
export interface ContenderHost {
  readonly kv: AbortableKvClient;
  readonly clock: Clock;
  readonly random: Random;
}

/** An attempt that has to be repeated. */
export interface Loss {
  /** The key to take a turn on, if any. */
  readonly path: string | undefined;
  readonly updatedPaths: readonly string[];
  readonly tookMs: number;
  readonly earlierLosses: number;
}

/** The turn of a transaction, or of consecutive updates. Its owner must call `leave`. */
export class Contender {
  readonly #host: ContenderHost;
  readonly #queues: Turns | undefined;
  readonly #ends: Cancel[] = [];
  readonly #claimed = new Set<string>();
  #attemptsLeft = 0;
  #cancelRenewal: Cancel | undefined;

  /** Updates need no `queues`, since they run one at a time. */
  constructor(host: ContenderHost, queues?: Turns) {
    this.#host = host;
    this.#queues = queues;
  }

  /** Resolves when the next attempt may start. */
  async wait(loss: Loss, signal: AbortSignal | undefined): Promise<void> {
    const { clock, random } = this.#host;
    const { path, earlierLosses } = loss;
    this.#cancelRenewal?.();
    if (path !== undefined && --this.#attemptsLeft > 0) this.#claim(path);
    else {
      this.leave();
      const pauseMs = earlierLosses && random.unit() * backoff(BACKOFF_MS, earlierLosses);
      if (pauseMs > 0) await delay(clock, pauseMs, signal);
      if (path === undefined || !(await this.#queue(path, loss, signal))) return;
      this.#attemptsLeft = ATTEMPTS_PER_TURN;
    }
    // A function that takes over twice as long as before may never return.
    this.#renew(path, Math.min(2 * loss.tookMs, ATTEMPT_MS_MAX));
  }

  leave(): void {
    this.#attemptsLeft = 0;
    this.#cancelRenewal?.();
    for (const path of this.#claimed) this.#send(path, false);
    this.#claimed.clear();
    for (const end of this.#ends.splice(0)) end();
  }

  async #queue(path: string, loss: Loss, signal: AbortSignal | undefined): Promise<boolean> {
    const { kv, clock } = this.#host;
    const own = this.#queues?.join(path);
    if (own !== undefined) {
      this.#ends.push(own.ended.resolve);
      await abortable(own.started.promise, signal);
    }
    const turn = kv.takeTurn({ key: utf8(path), otherKeys: loss.updatedPaths.map(utf8) });
    if (turn !== undefined) this.#ends.push(turn.end);
    const isGranted = turn !== undefined && (await abortable(turn.isGranted, signal));
    if (own !== undefined) this.#ends.push(clock.after(TURN_MS, own.ended.resolve));
    return isGranted;
  }

  #renew(path: string, forMs: number): void {
    if (forMs < RENEWAL_MS) return;
    this.#cancelRenewal = this.#host.clock.after(RENEWAL_MS, () => {
      this.#claim(path);
      this.#renew(path, forMs - RENEWAL_MS);
    });
  }

  #claim(path: string): void {
    for (const each of this.#claimed.add(path)) this.#send(each, true);
  }

  #send(path: string, isHeld: boolean): void {
    // A claim is only advice, and the commit reports what is wrong with the store.
    // Further renewals would keep the process of a closed client alive.
    this.#host.kv.txn(claimTxn(utf8(path), isHeld)).catch(() => this.#cancelRenewal?.());
  }
}
