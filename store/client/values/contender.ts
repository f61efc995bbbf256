/**
 * Decides when a call repeats its attempt after a conflict. It waits for a turn in its client, and
 * then at its member. If it loses even so, as to a client of another member, or if it is slow, it
 * claims every key that it reads. Then only older claims and writes without turns can come between.
 * It shares the keys that its lost run has not written. If the next run writes one after all, its
 * commit gives way to the older readers, as any commit does, and the younger ones run again.
 */
import { abortable } from '../../../base/async/abortable';
import { backoff } from '../../../base/backoff';
import { utf8 } from '../../../base/encoding/bytes';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import {
  HOLD_MS_MAX,
  LAPSE_MS,
  type AbortableKvClient,
  type MemberTurn,
  type Turns,
} from '../../wire';

const BACKOFF_MS = { first: 1, max: 100 };
/** A turn in the client ends after this time, since its function may wait for one behind it. */
const TURN_MS = 1_000;
/** A run this long costs more than a claim does, so it does not try its turn without one. */
const SLOW_MS = 100;
/** This bounds the others' wait. No number helps against writers that take no turns. */
const RUNS_PER_CLAIM = 3;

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
  readonly readPaths: readonly string[];
  readonly updatedPaths: readonly string[];
  readonly earlierLosses: number;
}

/** A turn that was granted. */
interface Turn {
  readonly id: number;
  readonly claim: MemberTurn['claim'];
  /** The keys of its claim, once it has one. */
  paths?: Set<string> | undefined;
  /** The claimed keys that the lost run has written. */
  updatedPaths?: ReadonlySet<string>;
  /** The latest change of the claim, which the next one has to await. */
  changed: Promise<void>;
  /** The change that has not been sent yet, and so can take more keys. */
  unsent?: Promise<void> | undefined;
  runsLeft: number;
  /** An older claim has had one of its keys since the latest run began. */
  wasOvertaken: boolean;
}

/** The turn of a transaction, or of consecutive updates. Its owner must call `leave`. */
export class Contender {
  readonly #host: ContenderHost;
  readonly #queues: Turns | undefined;
  readonly #ends: Cancel[] = [];
  #turn: Turn | undefined;
  #wasRefused = false;
  /** Moves forward by the time that the run has waited for its claim. */
  #runStartMs = 0;
  #longestRunMs = 0;

  /** Updates need no `queues`, since they run one at a time. */
  constructor(host: ContenderHost, queues?: Turns) {
    this.#host = host;
    this.#queues = queues;
  }

  /** For `txnInTurn`. Undefined if it got no turn, since it could then give way for ever. */
  get turnId(): number | undefined {
    return this.#wasRefused ? undefined : (this.#turn?.id ?? 0);
  }

  startRun(): void {
    this.#runStartMs = this.#host.clock.monotonicMs();
  }

  /** Resolves when the next attempt may start. */
  async wait(loss: Loss, signal: AbortSignal | undefined): Promise<void> {
    const { clock, random } = this.#host;
    const { path, earlierLosses } = loss;
    this.#longestRunMs = Math.max(this.#longestRunMs, this.#runMs());
    if (path !== undefined && (await this.#claim(loss, signal))) return;
    this.leave();
    const pauseMs = earlierLosses && random.unit() * backoff(BACKOFF_MS, earlierLosses);
    if (pauseMs > 0) await delay(clock, pauseMs, signal);
    if (path === undefined) return;
    await this.#queue(path, loss, signal);
    if (this.#longestRunMs >= SLOW_MS) await this.#claim(loss, signal);
  }

  /** Adds a key that a run is about to read to its claim, if it has one that lacks the key. */
  claimAlso(path: string): Promise<void> | undefined {
    const turn = this.#turn;
    if (turn?.paths === undefined || turn.paths.has(path)) return undefined;
    turn.paths.add(path);
    turn.unsent ??= turn.changed = turn.changed.then(async () => {
      turn.unsent = undefined;
      const runMs = this.#runMs();
      if (runMs < this.#holdMs()) await this.#sendClaim(turn, this.#holdMs() - runMs);
      this.#runStartMs = this.#host.clock.monotonicMs() - runMs;
    });
    return turn.unsent;
  }

  leave(): void {
    if (this.#turn !== undefined) this.#turn.paths = undefined;
    this.#turn = undefined;
    for (const end of this.#ends.splice(0)) end();
  }

  async #queue(path: string, loss: Loss, signal: AbortSignal | undefined): Promise<void> {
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
    this.#wasRefused = !isGranted;
    if (!isGranted) return;
    this.#turn = {
      id: turn.id,
      claim: turn.claim,
      changed: Promise.resolve(),
      runsLeft: RUNS_PER_CLAIM,
      wasOvertaken: false,
    };
  }

  /** Claims the keys of the lost run. Resolves with whether the next run may use the claim. */
  async #claim(loss: Loss, signal: AbortSignal | undefined): Promise<boolean> {
    const turn = this.#turn;
    if (turn === undefined) return false;
    await abortable(turn.changed, signal);
    const hasRun = turn.paths !== undefined;
    turn.paths = new Set(loss.readPaths);
    turn.updatedPaths = new Set(loss.updatedPaths);
    turn.changed = this.#sendClaim(turn, this.#holdMs());
    await abortable(turn.changed, signal);
    // Older claims are finite, so a run that was lost to one need not count.
    if (hasRun && !turn.wasOvertaken) turn.runsLeft -= 1;
    turn.wasOvertaken = false;
    return this.#turn === turn && turn.runsLeft > 0;
  }

  async #sendClaim(turn: Turn, holdMs: number): Promise<void> {
    if (turn.paths === undefined) return;
    const keys: Uint8Array[] = [];
    const readKeys: Uint8Array[] = [];
    for (const path of turn.paths)
      (turn.updatedPaths?.has(path) ? keys : readKeys).push(utf8(path));
    const grant = await turn.claim({ keys, readKeys, holdMs: Math.ceil(holdMs) });
    turn.wasOvertaken ||= grant.wasOvertaken === true;
    if (grant.isGranted || this.#turn !== turn) return;
    this.#wasRefused = true;
    this.leave();
  }

  #runMs(): number {
    return this.#host.clock.monotonicMs() - this.#runStartMs;
  }

  /** A function that takes over twice as long as before may never return. */
  #holdMs(): number {
    return Math.min(Math.max(2 * this.#longestRunMs, LAPSE_MS), HOLD_MS_MAX);
  }
}
