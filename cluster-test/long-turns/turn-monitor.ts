/**
 * Finds long turns of this thread's event loop. A timer ticks between turns, and the CPU time of
 * the thread from one tick to the next, less the garbage collections in it, is the length of a
 * turn. Waiting for a CPU therefore does not lengthen it. A profiler runs all the time to name the
 * culprit.
 */
import { Session } from 'node:inspector/promises';
import { PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { culpritOf, type Span } from './culprit';

/** What the scheduler aims at. */
const TURN_MS_TARGET = 20;
/** Code that runs for the first time is compiled as well, and a busy machine slows every core. */
const TURN_MS_MAX = 50;
const ATTEMPTS_MAX = 3;
const SAMPLE_INTERVAL_MICROS = 2000;

/** One turn, on the clock of `performance.now`. */
interface Turn extends Span {
  readonly cpuMs: number;
}

/** What some activity cost this thread. */
interface Measurement {
  readonly name: string;
  /** With garbage collection. */
  readonly cpuMs: number;
  readonly longest: Turn;
  readonly limitMs: number;
}

/** A measurement in words. */
export interface Verdict {
  readonly text: string;
  /** The busiest stack of the longest turn, if that exceeded its limit. */
  readonly culprit: string | undefined;
}

/** Only one may run at a time. */
export class TurnMonitor {
  readonly #measurements: Measurement[] = [];
  readonly #session = new Session();
  /** What to add to the profiler's time. Undefined before the first measurement. */
  #offsetMs: number | undefined;

  /** Measures something that happens once. No turn may exceed {@link TURN_MS_MAX}. */
  async during(name: string, activity: () => Promise<unknown>): Promise<void> {
    this.#measurements.push({ name, ...(await this.#measure(activity)), limitMs: TURN_MS_MAX });
  }

  /**
   * Measures a repeatable activity. One of a few attempts must also meet {@link TURN_MS_TARGET}.
   */
  async repeating(name: string, activity: () => Promise<unknown>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const measured = await this.#measure(activity);
      const { cpuMs } = measured.longest;
      if (cpuMs > TURN_MS_TARGET && cpuMs <= TURN_MS_MAX && attempt < ATTEMPTS_MAX) continue;
      this.#measurements.push({ name, ...measured, limitMs: TURN_MS_TARGET });
      return;
    }
  }

  /** Stops, and judges each measurement. */
  async stop(): Promise<readonly Verdict[]> {
    const { profile } = await this.#session.post('Profiler.stop');
    this.#session.disconnect();
    return this.#measurements.map(({ name, cpuMs, longest, limitMs }) => ({
      text: `${name}: ${cpuMs.toFixed(0)} ms of CPU, longest turn ${longest.cpuMs.toFixed(0)} ms`,
      culprit:
        longest.cpuMs > limitMs ? culpritOf(profile, this.#offsetMs ?? 0, longest) : undefined,
    }));
  }

  async #startProfiler(): Promise<number> {
    // Steps of incremental marking are not reported, so they could not be subtracted.
    setFlagsFromString('--no-incremental-marking');
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.setSamplingInterval', { interval: SAMPLE_INTERVAL_MICROS });
    await this.#session.post('Profiler.start');
    return performance.now() - Number(process.hrtime.bigint()) / 1e6;
  }

  async #measure(
    activity: () => Promise<unknown>,
  ): Promise<Pick<Measurement, 'cpuMs' | 'longest'>> {
    this.#offsetMs ??= await this.#startProfiler();
    const collections: PerformanceEntry[] = [];
    const observer = new PerformanceObserver((list) => collections.push(...list.getEntries()));
    observer.observe({ entryTypes: ['gc'] });
    await setTimeout(1);
    const turns: Turn[] = [];
    const firstCpuMs = threadCpuMs();
    let startMs = performance.now();
    let startCpuMs = firstCpuMs;
    const timer = setInterval(() => {
      const endMs = performance.now();
      const endCpuMs = threadCpuMs();
      turns.push({ startMs, endMs, cpuMs: Math.min(endCpuMs - startCpuMs, endMs - startMs) });
      [startMs, startCpuMs] = [endMs, endCpuMs];
    }, 1);
    try {
      await activity();
      // One more tick ends the last turn.
      await setTimeout(2);
    } finally {
      clearInterval(timer);
      // Collections are reported a turn later.
      await setTimeout(1);
      collections.push(...observer.takeRecords());
      observer.disconnect();
    }
    return { cpuMs: startCpuMs - firstCpuMs, longest: longestOf(turns, collections) };
  }
}

/** A collection's duration is wall time, so load can only make a turn seem shorter. */
function longestOf(turns: readonly Turn[], collections: readonly PerformanceEntry[]): Turn {
  let longest: Turn = { startMs: 0, endMs: 0, cpuMs: 0 };
  for (const turn of turns) {
    if (turn.cpuMs <= longest.cpuMs) continue;
    const cpuMs = collections
      .filter(({ startTime }) => startTime >= turn.startMs && startTime < turn.endMs)
      .reduce((rest, { duration }) => rest - duration, turn.cpuMs);
    if (cpuMs > longest.cpuMs) longest = { ...turn, cpuMs };
  }
  return longest;
}

function threadCpuMs(): number {
  // Makes Linux bring the thread's time up to date, which it otherwise does at its ticks.
  process.cpuUsage();
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
