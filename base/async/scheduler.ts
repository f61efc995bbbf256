/**
 * Shares one thread among long pieces of work. Whatever grows with the number of objects runs in
 * slices, and each turn of the event loop has a budget for slices, so sockets and timers are served
 * in between. Work belongs to a flow, and a flow to a level. Levels get shares of the measured time
 * by their weights, and so do the flows of a level.
 *
 * While no slice waits and the budget lasts, work runs at once. Otherwise it waits for a slot:
 *
 *   … sockets, timers │ new budget, slot, slot, …, last slot │ sockets, timers …
 *
 * Each slot is a callback of its own, so the promise chains that one sets off have ended when the
 * next begins, and their time is charged to the right flow. The last slot only takes that time.
 *
 * While the waiting requests all belong to one flow, several share a slot. They then pass through
 * each function together, which takes a fifth less CPU than one request after the other.
 */
import type { Clock } from '../ports/clock';
import type { Eventual } from './eventual';
import { FairQueue, type Turn } from './fair-queue';
import { OwnWork } from './own-work';

/** A request needs several turns, so its latency is a multiple of their length. */
const TURN_MS = 5;
const SLICE_MS = 2;
/** Requests share a slot as long as they fit into a turn of this length, with what it has used. */
const SHARED_SLICE_MS = 10;
/**
 * A flow's steps count as its most expensive recent ones, whose weight halves with this much of its
 * work. In a burst, the cheap steps before the bodies say nothing about those that follow.
 */
const COST_HALF_LIFE_MS = 50;
/** A garbage collection or a preemption during a slice must not cost its flow many turns. */
const CHARGE_MS_MAX = 2 * TURN_MS;
/** Keeps flows alternating if the clock is too coarse to measure a slice. */
const CHARGE_MS_MIN = 0.01;
const SLOTS_PER_TURN_MAX = 128;
/** Async steps that may be let through together, before the clock can show what they cost. */
const UNTIMED_STEPS_MAX = 8;
/** Short steps count as one in this number, and share a slot. */
const SHORT_STEPS = 32;

const BACKGROUND: Level = { name: 'background', weight: 20, isOwn: true };

/** Flows with one share of the time. */
export interface Level {
  readonly name: string;
  /** Positive, and on the scale of `nominalConcurrencyShares`. */
  readonly weight: number;
  /** Whether the level's work is the server's own, such as a reaction to a write. */
  readonly isOwn?: boolean;
}

/** Synchronous work that may be paused at each `yield`, where any other code may run. */
export type Work<T> = Generator<undefined, T, undefined>;

/** Real time, and real turns of the event loop for `after(0)`. */
export type SliceClock = Pick<Clock, 'monotonicMs' | 'after'>;

/**
 * Work with one share of its level's time, served in the order of arrival. An abort is noticed at
 * the call and after each wait, and throws the signal's reason.
 */
export interface Flow {
  /** To be awaited before each step of async code. Undefined if the caller may go on at once. */
  turn(signal?: AbortSignal): Promise<void> | undefined;
  /** Like `turn`, for a step of some microseconds that many take at once, as watchers do. */
  shortTurn(): Promise<void> | undefined;
  /** Runs `work` to its end, with a promise only if it has to wait, which it may do first. */
  run<T>(work: Work<T>, signal?: AbortSignal): Eventual<T>;
  /** Visits the items in order, as `run` would. */
  each<T>(items: Iterable<T>, visit: (item: T) => void, signal?: AbortSignal): Eventual<void>;
}

/** Runs `work` without a pause, for input that is known to be small. */
export function finish<T>(work: Work<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** For callers that have no flow, because their input is small. */
export const AT_ONCE: Flow = {
  turn: () => undefined,
  shortTurn: () => undefined,
  run: finish,
  each: (items, visit) => finish(visiting(items, visit)),
};

/** As `flow.run`, but the first step does not wait: for work that usually has no second. */
export function startNow<T>(flow: Flow, work: Work<T>, signal?: AbortSignal): Eventual<T> {
  const first = work.next();
  return first.done === true ? first.value : flow.run(work, signal);
}

interface FlowName {
  readonly level: Level;
  readonly key: string;
}

interface Waiter {
  readonly name: FlowName;
  /** A step of a client's request, a slice of its long work, or what `afterOwnWork` waits for. */
  readonly kind: 'step' | 'slice' | 'own';
  readonly resume: () => void;
}

/** The slot that is running, with its turns among the levels and among its level's flows. */
interface Slice {
  readonly level: Turn<FairQueue<Waiter>>;
  readonly flow: Turn<Waiter>;
  readonly startMs: number;
  /** How many waiters share the slot. */
  readonly count: number;
}

/** The slots of one turn. */
interface Slots {
  /** How many have yet to run. */
  count: number;
  /** How many waiters they have resumed. */
  resumed: number;
  /** When a socket or a timer of their turn first added a waiter. */
  arrivedMs: number | undefined;
}

/** The scheduler of one thread. Its queue is bounded by the concurrency of its callers. */
export class Scheduler {
  readonly #clock: SliceClock;
  /** The queues of the busy levels, by name. */
  readonly #queues = new Map<string, FairQueue<Waiter>>();
  /** Holds each queue that is not empty, once. */
  readonly #levels = new FairQueue<FairQueue<Waiter>>();
  readonly #own = new OwnWork();
  #waiting = 0;
  #waitingSteps = 0;
  /** Undefined until the budget of this turn is first used. */
  #turnEndMs: number | undefined;
  /** Whether work that ran at once began this turn's budget, and not a slot. */
  #isBegunAtOnce = false;
  #nextSlots: Slots | undefined;
  #slice: Slice | undefined;
  #untimedSteps = 0;
  /** The flow whose steps had the latest slot for steps, and what each of them may cost. */
  #lastSteps: { readonly name: FlowName; readonly ms: number } | undefined;
  /** The latest slot that short steps wait for. */
  #shared: { readonly name: FlowName; readonly slot: Promise<void>; steps: number } | undefined;

  constructor(clock: SliceClock) {
    this.#clock = clock;
  }

  /** The number of slices that wait for a slot. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Whether clients' requests wait for their turn. */
  get hasWaitingRequests(): boolean {
    return this.#waitingSteps > 0;
  }

  /** A handle that holds no state: equal names mean the same flow. */
  flow(level: Level, key: string): Flow {
    const name = { level, key };
    return {
      turn: (signal) => this.#turn(name, signal),
      shortTurn: () => this.#shortTurn(name),
      run: (work, signal) => this.#run(name, work, signal),
      each: (items, visit, signal) => this.#run(name, visiting(items, visit), signal),
    };
  }

  /** A flow of the level for work that no client waits for. */
  background(key: string): Flow {
    return this.flow(BACKGROUND, key);
  }

  /**
   * Resolves once no slice of an own level and no short step waits, or once these have taken
   * `stepsMax` steps. Undefined if none waits, or if that limit was reached since they last ended.
   */
  afterOwnWork(stepsMax: number): Promise<void> | undefined {
    return this.#own.whenEnded(stepsMax);
  }

  #turn(name: FlowName, signal: AbortSignal | undefined): Promise<void> | undefined {
    signal?.throwIfAborted();
    if (name.level.isOwn === true) this.#own.count(1);
    if (this.#admits(name, 1)) return undefined;
    return this.#slot(name, 'step').then(() => signal?.throwIfAborted());
  }

  #shortTurn(name: FlowName): Promise<void> | undefined {
    this.#own.count(1 / SHORT_STEPS);
    if (this.#admits(name, 1 / SHORT_STEPS)) return undefined;
    let shared = this.#shared;
    if (shared === undefined || shared.steps === SHORT_STEPS || !isSame(shared.name, name))
      shared = this.#shared = { name, slot: this.#slot(name, 'own'), steps: 0 };
    shared.steps++;
    return shared.slot;
  }

  #admits(name: FlowName, steps: number): boolean {
    if (this.#untimedSteps >= UNTIMED_STEPS_MAX) return false;
    if (this.#clock.monotonicMs() >= this.#endMs(name)) return false;
    // Cannot reject.
    if (this.#untimedSteps === 0) void Promise.resolve().then(() => (this.#untimedSteps = 0));
    this.#untimedSteps += steps;
    return true;
  }

  #run<T>(name: FlowName, work: Work<T>, signal: AbortSignal | undefined): Eventual<T> {
    signal?.throwIfAborted();
    const endMs = this.#endMs(name);
    const step = this.#clock.monotonicMs() < endMs ? this.#advance(name, work, endMs) : undefined;
    return step === undefined ? this.#resume(name, work, signal) : step.value;
  }

  async #resume<T>(name: FlowName, work: Work<T>, signal: AbortSignal | undefined): Promise<T> {
    for (;;) {
      await this.#slot(name, 'slice');
      if (signal?.aborted === true) {
        work.return(undefined as T);
        signal.throwIfAborted();
      }
      const step = this.#advance(name, work, this.#endMs(name));
      if (step !== undefined) return step.value;
    }
  }

  /** Takes at least one step. Undefined if the time ended before the work. */
  #advance<T>(name: FlowName, work: Work<T>, endMs: number): IteratorReturnResult<T> | undefined {
    do {
      if (name.level.isOwn === true) this.#own.count(1 / SHORT_STEPS);
      const step = work.next();
      if (step.done === true) return step;
    } while (this.#clock.monotonicMs() < endMs);
    return undefined;
  }

  /** Until when a flow may run without waiting for a slot. */
  #endMs(name: FlowName): number {
    const slice = this.#slice;
    if (slice !== undefined && isSame(slice.flow.value.name, name))
      return slice.startMs + (slice.count > 1 ? SHARED_SLICE_MS : SLICE_MS);
    if (this.#waiting > 0) return -Infinity;
    this.#isBegunAtOnce ||= this.#turnEndMs === undefined;
    return this.#useTurn();
  }

  /** Returns the end of this turn's budget, which begins with its first use. */
  #useTurn(): number {
    if (this.#turnEndMs === undefined) {
      this.#turnEndMs = this.#clock.monotonicMs() + TURN_MS;
      this.#slotsOfNextTurn();
    }
    return this.#turnEndMs;
  }

  #slotsOfNextTurn(): Slots {
    if (this.#nextSlots === undefined) {
      this.#nextSlots = { count: 0, resumed: 0, arrivedMs: undefined };
      this.#clock.after(0, () => this.#renewBudget());
    }
    return this.#nextSlots;
  }

  /** The slots that follow a socket's callback are in its turn, so they share its budget. */
  #renewBudget(): void {
    this.#nextSlots = undefined;
    if (this.#isBegunAtOnce && this.#waiting > 0) this.#slotsOfNextTurn();
    else this.#turnEndMs = undefined;
    this.#isBegunAtOnce = false;
  }

  #slot(name: FlowName, kind: Waiter['kind']): Promise<void> {
    const { level, key } = name;
    return new Promise((resume) => {
      const waiter: Waiter = { name, kind: level.isOwn === true ? 'own' : kind, resume };
      let queue = this.#queues.get(level.name);
      if (queue === undefined) this.#queues.set(level.name, (queue = new FairQueue()));
      if (queue.isEmpty) this.#levels.push(level.name, 0, queue, level.weight);
      queue.push(key, 0, waiter);
      this.#count(waiter, 1);
      if (this.#slice === undefined)
        this.#slotsOfNextTurn().arrivedMs ??= this.#clock.monotonicMs();
      this.#addSlots();
    });
  }

  #count({ kind }: Waiter, change: number): void {
    this.#waiting += change;
    if (kind === 'own') this.#own.waiting += change;
    if (kind === 'step') this.#waitingSteps += change;
  }

  #addSlots(): void {
    const slots = this.#slotsOfNextTurn();
    for (; slots.count <= Math.min(this.#waiting, SLOTS_PER_TURN_MAX); slots.count++)
      this.#clock.after(0, () => this.#onSlot(slots));
  }

  #onSlot(slots: Slots): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#slice !== undefined) this.#endSlice(this.#slice, nowMs);
    this.#own.check();
    if (--slots.count === 0) {
      if (this.#waiting > 0) this.#addSlots();
      // A debt must not outlast the contention in which it arose.
      else this.#levels.forgetIfEmpty();
      return;
    }
    if (slots.resumed >= SLOTS_PER_TURN_MAX || nowMs >= this.#useTurn()) return;
    const level = this.#levels.take();
    if (level === undefined) return;
    const budgetEndMs = this.#useTurn();
    const beganMs = Math.min(slots.arrivedMs ?? nowMs, budgetEndMs - TURN_MS);
    // Single slots would use the rest of the budget too, at a higher cost.
    const leftMs = Math.max(beganMs + SHARED_SLICE_MS, budgetEndMs) - nowMs;
    slots.resumed += this.#beginSlice(level, nowMs, leftMs);
  }

  /** Resumes the level's next waiters, and returns their number. */
  #beginSlice(level: Slice['level'], startMs: number, leftMs: number): number {
    const queue = level.value;
    const turn = queue.take() as Turn<Waiter>;
    const countMax = this.#sharersMax(turn, leftMs);
    let count = 0;
    for (let waiter: Waiter | undefined = turn.value; waiter !== undefined;) {
      this.#count(waiter, -1);
      waiter.resume();
      waiter = ++count < countMax ? queue.takeNext(turn, isStep) : undefined;
    }
    this.#slice = { level, flow: turn, startMs, count };
    this.#shared = undefined;
    const { name, weight } = turn.value.name.level;
    if (!queue.isEmpty) this.#levels.push(name, 0, queue, weight);
    return count;
  }

  /** How many waiters may share the slot of this one. */
  #sharersMax({ value, flow }: Turn<Waiter>, leftMs: number): number {
    const last = this.#lastSteps;
    if (!isStep(value) || last === undefined || !isSame(last.name, value.name)) return 1;
    const isAlone = flow.size + 1 === this.#waiting - this.#own.waiting;
    return isAlone ? Math.min(Math.floor(leftMs / last.ms), UNTIMED_STEPS_MAX) : 1;
  }

  #endSlice({ level, flow, startMs, count }: Slice, nowMs: number): void {
    const { name } = flow.value;
    const ms = Math.max(nowMs - startMs, CHARGE_MS_MIN);
    const charge = Math.min(ms, count * CHARGE_MS_MAX);
    this.#slice = undefined;
    if (isStep(flow.value)) {
      const last = this.#lastSteps;
      const earlierMs = last !== undefined && isSame(last.name, name) ? last.ms : 0;
      const fadedMs = earlierMs / 2 ** (ms / COST_HALF_LIFE_MS);
      this.#lastSteps = { name, ms: Math.max(charge / count, fadedMs) };
    }
    level.value.charge(flow, charge);
    this.#levels.charge(level, charge);
    if (level.value.isEmpty) this.#queues.delete(name.level.name);
  }
}

function isStep({ kind }: Waiter): boolean {
  return kind === 'step';
}

function isSame(a: FlowName, b: FlowName): boolean {
  return a.key === b.key && a.level.name === b.level.name;
}

function* visiting<T>(items: Iterable<T>, visit: (item: T) => void): Work<void> {
  for (const item of items) {
    visit(item);
    yield;
  }
}
