/**
 * Bounds the requests that priority levels serve at once, and queues the rest per flow (K71).
 *
 *   take ──a seat is free──────────▶ seated ──release──▶ the next of all queues
 *    ├────its queue has room──▶ waiting ──▶ seated, or rejected: timed out, cancelled
 *    └────it has no queue, or that is full──▶ rejected
 *
 * Part of a level's nominal seats is reserved for it, and the rest goes to a pool that all levels
 * draw from. A freed seat goes to the level that holds the smallest part of its nominal seats, so a
 * lender is repaid first. The flows of a level take turns, those without a seat first.
 *
 * A caller may let a request exceed a full queue, for as long as such requests are served quickly.
 * They do not count against the level's length, so one flow's burst leaves the others their room.
 * Within its flow, a request that may exceed the queue takes no room from those that may not.
 *
 * Invariant: no waiting request may take a seat.
 */
import type { Eventual } from '../../../base/async/eventual';
import type { Clock } from '../../../base/ports/clock';

/** k8s: borrowing follows the demand of the last period of this length. */
const BORROWING_PERIOD_MS = 10_000;
const RETRY_AFTER_SECONDS_MAX = 32;
/** Once a request beyond a full queue has waited this long, the burst is an overload. */
const EXCESS_WAIT_MS_MAX = 5_000;

/** The seats and the queue of one level. */
export interface LevelLimits {
  readonly name: string;
  readonly nominalSeats: number;
  /** The nominal seats that it does not lend. */
  readonly reservedSeats: number;
  /** The most seats that the level may hold, including borrowed ones. */
  readonly seatsMax: number;
  /** If false, the level holds at most twice its nominal seats, or twice its recent demand. */
  readonly borrowsAtOnce: boolean;
  /** Undefined if a request that finds no seat is rejected at once. */
  readonly queue: QueueLimits | undefined;
}

interface QueueLimits {
  readonly perFlowMax: number;
  readonly lengthMax: number;
  readonly waitMsMax: number;
  /**
   * A flow gets another seat only while it holds fewer than this many per free one. If it could
   * take all, the next flow would have to wait for one of its requests, however long they are.
   */
  readonly flowSeatsPerFreeSeat: number;
}

/** Why a request was rejected, as labelled in Kubernetes' metrics. */
type Reason = 'concurrency-limit' | 'queue-full' | 'time-out' | 'cancelled';

/** The outcome of a request for a seat. Only the first call of `release` counts. */
export type Seating =
  | {
      readonly kind: 'seated';
      readonly release: () => void;
      /** Releases only the further seat that is shared among all levels, if there is one. */
      readonly releaseShared?: () => void;
    }
  | { readonly kind: 'rejected'; readonly reason: Reason; readonly retryAfterSeconds: number };

/** What one request changes about the limits of its queue. */
export interface Patience {
  /** How many of the level's requests may wait beyond full queues. */
  readonly excessMax?: number;
  /** Applies if it is shorter than the queue's. */
  readonly waitMsMax?: number;
}

type Settle = (seating: Seating) => void;

interface Flow {
  readonly name: string;
  readonly level: Level;
  seats: number;
  /** In arrival order; undefined until a request waits. */
  waiting: Set<Settle> | undefined;
  /** How many of the waiting requests are allowed to exceed a full queue. */
  exceeding: number;
}

interface Level {
  limits: LevelLimits;
  seats: number;
  waiting: number;
  /** The waiting requests that found their queue full, with their times of arrival, in order. */
  readonly excess: Map<Settle, number>;
  /** The flows that hold a seat or wait for one. */
  readonly flows: Map<string, Flow>;
  /** The waiting flows, in the order of their turns: first without a seat, then with one. */
  readonly turns: readonly [Set<Flow>, Set<Flow>];
  /** The most requests at once in this period of borrowing, and in the last. */
  readonly demand: { peak: number; lastPeak: number; endMs: number };
  readonly rejections: { count: number; sinceMs: number; retryAfterSeconds: number };
}

/** The seats of all levels. */
export class Seats {
  readonly #clock: Clock;
  readonly #levels = new Map<string, Level>();
  /** Free seats of the pool. Negative if a new configuration has fewer than are held. */
  #pool = 0;
  #waiting = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Replaces the limits. A level that is left out still serves the requests that it has. */
  configure(all: readonly LevelLimits[]): void {
    const names = new Set(all.map(({ name }) => name));
    for (const [name, { flows }] of this.#levels) {
      if (!names.has(name) && flows.size === 0) this.#levels.delete(name);
    }
    this.#pool = 0;
    for (const limits of all) {
      const level = this.#levels.get(limits.name) ?? newLevel(limits);
      level.limits = limits;
      this.#levels.set(limits.name, level);
      this.#pool += limits.nominalSeats - limits.reservedSeats;
    }
    for (const { seats, limits } of this.#levels.values()) {
      this.#pool -= Math.max(seats - limits.reservedSeats, 0);
    }
    this.#dispatch();
  }

  /** The most seats that a configured level could hold now. */
  limitOf(levelName: string): number {
    const level = this.#levels.get(levelName) as Level;
    return level.seats + this.#freeSeats(level);
  }

  /** Takes a seat of a configured level, or waits for one until the signal aborts. */
  take(
    levelName: string,
    name: string,
    signal: AbortSignal,
    { excessMax = 0, waitMsMax = Infinity }: Patience = {},
  ): Eventual<Seating> {
    const level = this.#levels.get(levelName) as Level;
    if (!level.limits.borrowsAtOnce) this.#noteDemand(level);
    const flow = level.flows.get(name) ?? {
      name,
      level,
      seats: 0,
      waiting: undefined,
      exceeding: 0,
    };
    if (maySit(flow, this.#freeSeats(level))) return this.#seat(flow);
    const { queue } = level.limits;
    if (queue === undefined) return this.#reject(level, 'concurrency-limit');
    const mayExceed = excessMax > 0;
    const ahead = (flow.waiting?.size ?? 0) - (mayExceed ? 0 : flow.exceeding);
    const isExcess =
      ahead >= queue.perFlowMax || level.waiting - level.excess.size >= queue.lengthMax;
    if (isExcess && !this.#hasExcessRoom(level, excessMax))
      return this.#reject(level, 'queue-full');
    const terms = { waitMsMax: Math.min(waitMsMax, queue.waitMsMax), mayExceed, isExcess };
    return this.#wait(flow, terms, signal);
  }

  #hasExcessRoom({ excess }: Level, excessMax: number): boolean {
    if (excess.size >= excessMax) return false;
    const [oldestMs = Infinity] = excess.values();
    return this.#clock.monotonicMs() - oldestMs < EXCESS_WAIT_MS_MAX;
  }

  /** As in Kubernetes, a level without any seat still serves one request at a time. */
  #freeSeats({ limits, seats, demand }: Level): number {
    const available = Math.max(limits.reservedSeats - seats, 0) + Math.max(this.#pool, 0);
    const earned = limits.borrowsAtOnce
      ? Infinity
      : 2 * Math.max(limits.nominalSeats, demand.lastPeak);
    const free = Math.min(available, Math.min(limits.seatsMax, earned) - seats);
    return Math.max(free, seats === 0 ? 1 : 0);
  }

  #noteDemand(level: Level): void {
    const { demand } = level;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= demand.endMs) {
      demand.lastPeak = nowMs < demand.endMs + BORROWING_PERIOD_MS ? demand.peak : 0;
      demand.peak = 0;
      demand.endMs = nowMs + BORROWING_PERIOD_MS;
      this.#dispatch();
    }
    demand.peak = Math.max(demand.peak, level.seats + level.waiting + 1);
  }

  #seat(flow: Flow): Seating {
    const { level } = flow;
    if (level.seats++ >= level.limits.reservedSeats) this.#pool -= 1;
    if (flow.seats++ === 0) level.flows.set(flow.name, flow);
    let isHeld = true;
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      if (--level.seats >= level.limits.reservedSeats) this.#pool += 1;
      if (--flow.seats === 0) requeue(flow);
      this.#dispatch();
    };
    return { kind: 'seated', release };
  }

  #wait(
    flow: Flow,
    {
      waitMsMax,
      mayExceed,
      isExcess,
    }: { waitMsMax: number; mayExceed: boolean; isExcess: boolean },
    signal: AbortSignal,
  ): Promise<Seating> {
    const { level } = flow;
    const waiting = (flow.waiting ??= new Set());
    return new Promise((resolve) => {
      const settle: Settle = (seating) => {
        cancel();
        signal.removeEventListener('abort', onAbort);
        waiting.delete(settle);
        if (waiting.size === 0 || seating.kind === 'seated') requeue(flow);
        if (mayExceed) flow.exceeding -= 1;
        level.excess.delete(settle);
        level.waiting -= 1;
        this.#waiting -= 1;
        resolve(seating);
      };
      const onAbort = (): void => settle(this.#reject(level, 'cancelled'));
      const cancel = this.#clock.after(waitMsMax, () => settle(this.#reject(level, 'time-out')));
      waiting.add(settle);
      level.flows.set(flow.name, flow);
      if (waiting.size === 1) requeue(flow);
      if (mayExceed) flow.exceeding += 1;
      if (isExcess) level.excess.set(settle, this.#clock.monotonicMs());
      level.waiting += 1;
      this.#waiting += 1;
      signal.addEventListener('abort', onAbort, { once: true });
      if (signal.aborted) onAbort();
    });
  }

  #dispatch(): void {
    while (this.#waiting > 0) {
      let next: Flow | undefined;
      for (const level of this.#levels.values()) {
        if (next === undefined || usage(level) < usage(next.level))
          next = this.#nextFlow(level) ?? next;
      }
      const [settle] = next?.waiting ?? [];
      if (next === undefined || settle === undefined) return;
      settle(this.#seat(next));
    }
  }

  #nextFlow(level: Level): Flow | undefined {
    const free = this.#freeSeats(level);
    if (free === 0) return undefined;
    for (const flows of level.turns) for (const flow of flows) if (maySit(flow, free)) return flow;
    return undefined;
  }

  /** As in Kubernetes, the delay doubles while a level rejects three requests a second. */
  #reject({ rejections }: Level, reason: Reason): Seating {
    const nowMs = this.#clock.monotonicMs();
    const seconds = (nowMs - rejections.sinceMs) / 1000;
    const last = rejections.retryAfterSeconds;
    if (seconds >= last) {
      const isOverloaded = rejections.count >= 3 * seconds;
      const next = isOverloaded ? 2 * last : last - Math.floor(seconds);
      rejections.retryAfterSeconds = Math.min(Math.max(next, 1), RETRY_AFTER_SECONDS_MAX);
      rejections.count = 0;
      rejections.sinceMs = nowMs;
    }
    rejections.count += 1;
    return { kind: 'rejected', reason, retryAfterSeconds: rejections.retryAfterSeconds };
  }
}

function newLevel(limits: LevelLimits): Level {
  return {
    limits,
    seats: 0,
    waiting: 0,
    excess: new Map(),
    flows: new Map(),
    turns: [new Set(), new Set()],
    demand: { peak: 0, lastPeak: 0, endMs: -Infinity },
    rejections: { count: 0, sinceMs: -Infinity, retryAfterSeconds: 1 },
  };
}

function maySit({ seats, level }: Flow, freeSeats: number): boolean {
  const ratio = level.limits.queue?.flowSeatsPerFreeSeat ?? Infinity;
  return freeSeats > 0 && seats < ratio * freeSeats;
}

function usage({ seats, limits }: Level): number {
  return seats === 0 ? 0 : seats / limits.nominalSeats;
}

/** Puts a flow last among those that wait, or forgets it if it is idle. */
function requeue(flow: Flow): void {
  const { turns, flows } = flow.level;
  if (flow.waiting !== undefined) for (const each of turns) each.delete(flow);
  if ((flow.waiting?.size ?? 0) > 0) turns[flow.seats === 0 ? 0 : 1].add(flow);
  else if (flow.seats === 0) flows.delete(flow.name);
}
