/**
 * Virtual time for whole clusters in one process. Events are kept in one heap, ordered by (time,
 * sequence). Each step runs one event and then drains the microtask queue, so that all promise work
 * it caused finishes before the next. No real clock or randomness is used, so a seed replays a run.
 */
import { assert } from '../../assert';
import type { Cancel } from '../../ports/clock';
import { Heap } from 'heap-js';
import { SeededRandom, type Random } from '../../ports/random';
import { SimClock } from './sim-clock';

interface SimEvent {
  readonly atMs: number;
  readonly sequence: number;
  readonly run: () => void;
  isCancelled: boolean;
}

/** The event loop of a simulated cluster. */
export class Simulator {
  readonly seed: string;
  /** Fork this per concern, so that an extra draw in one does not shift all the others. */
  readonly random: Random;
  readonly #events = new Heap<SimEvent>((a, b) =>
    a.atMs === b.atMs ? a.sequence - b.sequence : a.atMs - b.atMs,
  );
  #nowMs = 0;
  #sequence = 0;

  constructor(seed: string) {
    this.seed = seed;
    this.random = new SeededRandom(seed);
  }

  /** Virtual milliseconds since the start. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of events scheduled so far: a cheap digest of a run. */
  get eventCount(): number {
    return this.#sequence;
  }

  /** Runs `run` in `delayMs`. */
  schedule(delayMs: number, run: () => void): Cancel {
    assert(delayMs >= 0, 'time does not run backwards', { delayMs });
    const event: SimEvent = {
      atMs: this.#nowMs + delayMs,
      sequence: this.#sequence++,
      run,
      isCancelled: false,
    };
    this.#events.push(event);
    return () => {
      event.isCancelled = true;
    };
  }

  /** Creates a process. Its scheduled events are dropped when it is killed. */
  process(name: string): SimProcess {
    return new SimProcess(this, name);
  }

  /** Runs the next event and all promise work it causes; false if there is none. */
  async step(): Promise<boolean> {
    for (let event = this.#events.pop(); event !== undefined; event = this.#events.pop()) {
      if (event.isCancelled) continue;
      this.#nowMs = event.atMs;
      event.run();
      await settle();
      return true;
    }
    return false;
  }

  /** Runs until `ms` of virtual time have passed. */
  async runFor(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await settle();
    for (;;) {
      const next = this.#events.peek();
      if (next === undefined || next.atMs > endMs) break;
      await this.step();
    }
    this.#nowMs = endMs;
  }

  /** Runs until `condition` holds; fails when it does not within `withinMs` of virtual time. */
  async runUntil(what: string, condition: () => boolean, withinMs = 60_000): Promise<void> {
    const endMs = this.#nowMs + withinMs;
    await settle();
    while (!condition()) {
      const next = this.#events.peek();
      if (next === undefined || next.atMs > endMs) {
        const stuck = next === undefined ? ' (no event is pending)' : '';
        throw new Error(`Seed ${this.seed}: not within ${withinMs} virtual ms: ${what}${stuck}`);
      }
      await this.step();
    }
  }

  /** Runs until `promise` settles, and returns its result. */
  async runUntilSettled<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await this.runUntil('the promise of runUntilSettled settles', () => isSettled, withinMs);
    return promise;
  }
}

/** Captured before `withoutAmbient` disables the globals. */
const nextTick = process.nextTick.bind(process);
const nextMacrotask = setImmediate;
const SETTLED = Promise.resolve();
/** Steps between yields to the real event loop, for signals, output and test timeouts. */
const BREATHE_EVERY = 1_000;
let settles = 0;

/**
 * Waits until the microtask queue is empty. Node.js runs a `nextTick` callback queued from a
 * microtask only after all microtasks, at a tenth of the cost of a macrotask.
 */
function settle(): Promise<void> {
  if (++settles % BREATHE_EVERY === 0) return new Promise((resolve) => nextMacrotask(resolve));
  return new Promise((resolve) => void SETTLED.then(() => nextTick(resolve)));
}

/** A simulated process. After `kill`, none of its timers or I/O completions run. */
export class SimProcess {
  readonly name: string;
  readonly simulator: Simulator;
  readonly clock: SimClock;
  readonly #onKill: (() => void)[] = [];
  #isAlive = true;

  constructor(simulator: Simulator, name: string) {
    this.simulator = simulator;
    this.name = name;
    this.clock = new SimClock(this);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Runs `run` in `delayMs`, if the process is alive then. */
  schedule(delayMs: number, run: () => void): Cancel {
    return this.simulator.schedule(delayMs, () => {
      if (this.#isAlive) run();
    });
  }

  /** Calls `run` when the process is killed. */
  onKill(run: () => void): void {
    this.#onKill.push(run);
  }

  /** Ends the process at this instant. */
  kill(): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    for (const run of this.#onKill) run();
  }
}
