/** Samples the server and the processes during a run, and ends a step that cannot go on. */
import { delay, type Clock } from '../../../base/ports/clock';
import { describeChurn } from '../model/churn';
import { IdleTimer } from '../model/idle-timer';
import type { Symptom } from '../model/recording';
import { describeStep, timeoutOfStep, type Scenario } from '../model/scenario';
import type { Disturber } from './disturber';
import type { Operator } from './operator';
import type { Recorder } from './recorder';
import type { RunningStep } from './steps';
import type { Testbed } from './testbed';

export interface MonitorParts {
  readonly scenario: Scenario;
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly operator: Operator;
  readonly disturber: Disturber | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether a step's action may wait for the patience, as well as its consequences. */
  readonly isActionPatient: boolean;
  /** Called when the run starts or stops merely waiting. */
  readonly onIdle: (isIdle: boolean) => void;
}

/** Ends a run early. */
export class RunFailure extends Error {
  readonly symptoms: readonly Symptom[];

  constructor(symptoms: readonly Symptom[]) {
    super(symptoms[0]?.message);
    this.symptoms = symptoms;
  }
}

/** The most changes in one step. More indicate a loop, which would fill the memory. */
const STEP_CHANGES_MAX = 3000;

/** A controller's timer counts as unfinished work if due within this multiple of the patience. */
const TIMER_HORIZON = 3;

/** How long a timer counts after it was last seen: several samples at the longest interval. */
const TIMER_GRACE_MS = 500;

/** The observer of one run. */
export class Monitor {
  readonly timer = new IdleTimer();
  /** The step whose action is in progress. */
  running: RunningStep | undefined;
  readonly #parts: MonitorParts;
  /** By revision: the idle time that came before a change, outside the action of a step. */
  readonly #idleBeforeMs = new Map<number, number>();
  #stepStart = { timeMs: 0, changes: 0 };
  #lastChange = { timeMs: 0, count: 0, longestIdleMs: 0 };
  #isWaiting = false;
  /** The observed time of the last sample that saw a controller's timer. */
  #timerSeenMs = -Infinity;

  constructor(parts: MonitorParts) {
    this.#parts = parts;
  }

  /** The time since the step began. */
  get stepMs(): number {
    return this.timer.observedMs - this.#stepStart.timeMs;
  }

  get stepName(): string {
    return describeStep(this.#parts.scenario, this.#parts.recorder.step);
  }

  /**
   * Whether one of keelson's own controllers is about to act, as on a Pod that stops slowly. A
   * timer that has just fired still counts, because its write may not have been recorded yet.
   */
  get hasPendingTimer(): boolean {
    const { operator, clock } = this.#parts;
    const isRecent = this.timer.observedMs - this.#timerSeenMs < TIMER_GRACE_MS;
    return isRecent || clock.monotonicMs() < operator.retriesEndMs;
  }

  /** See `Recording.pausesMs`. */
  get pausesMs(): ReadonlyMap<number, number> {
    const { changes, operatorWrites } = this.#parts.recorder;
    const pauses = new Map<number, number>();
    for (const { step, revision } of changes.filter((each) => operatorWrites.has(each.revision))) {
      pauses.set(step, Math.max(pauses.get(step) ?? 0, this.#idleBeforeMs.get(revision) ?? 0));
    }
    return pauses;
  }

  enterStep(number: number): void {
    const { recorder, clock } = this.#parts;
    recorder.step = number;
    this.#stepStart = { timeMs: this.timer.observedMs, changes: recorder.changes.length };
    this.#lastChange = { ...this.#lastChange, timeMs: clock.monotonicMs(), longestIdleMs: 0 };
  }

  /** Waits one interval, and returns the idle time. Throws if the run cannot go on. */
  async sample(): Promise<number> {
    const { clock, signal, recorder, operator, disturber, onIdle } = this.#parts;
    await delay(clock, this.timer.intervalMs, signal);
    signal.throwIfAborted();
    await recorder.poll();
    await disturber?.poll();
    const exit = operator.isUp ? await operator.launcher.findExit(operator.isReady) : undefined;
    if (exit !== undefined) {
      const message = `The operator ${exit} during ${this.stepName}`;
      throw failure('exit', message, operator.launcher.lastLines);
    }
    // The wait for a start is no part of any later one.
    const activityCount = recorder.activityCount + (operator.isReady ? 0.5 : 0);
    // Reading the state of each thread is the most expensive part of a sample.
    const isBusy = this.timer.isActivity(activityCount) || this.#isBusy();
    this.timer.add({ timeMs: clock.monotonicMs(), activityCount, isBusy });
    this.#notePause();
    this.#noteTimer();
    const isStarting = operator.isUp && !operator.hasConnected;
    const isWaiting = !isStarting && this.timer.leavesRoom;
    if (isWaiting !== this.#isWaiting) onIdle((this.#isWaiting = isWaiting));
    const changeCount = recorder.changes.length - this.#stepStart.changes;
    if (this.stepMs > this.#limitMs() || changeCount > STEP_CHANGES_MAX) {
      throw await this.#overdue();
    }
    return this.timer.idleMs;
  }

  /** Ends the step's command, if it has one. */
  async stepFailure(what: string): Promise<RunFailure> {
    await this.running?.process?.kill();
    return failure('step', `S${this.stepName.slice(1)} ${what}`, this.running?.details());
  }

  unreadyFailure(): RunFailure {
    const { whyUnready = 'it has made no request', launcher } = this.#parts.operator;
    const message = `The operator does not become ready in ${this.stepName}: ${whyUnready}`;
    return failure('busy', message, launcher.lastLines);
  }

  #isBusy(): boolean {
    return this.#parts.operator.launcher.isBusy || this.running?.process?.isBusy === true;
  }

  #noteTimer(): void {
    const { testbed, clock, scenario } = this.#parts;
    const horizonMs = this.#lastChange.timeMs + TIMER_HORIZON * scenario.timing.patienceMs;
    if (clock.monotonicMs() + testbed.nextTimerInMs > horizonMs) return;
    this.#timerSeenMs = this.timer.observedMs;
  }

  #notePause(): void {
    const { recorder, operator, clock } = this.#parts;
    const last = this.#lastChange;
    const { length: count } = recorder.changes;
    if (count === last.count) {
      const counts = this.running === undefined && operator.isReady;
      last.longestIdleMs = counts ? Math.max(last.longestIdleMs, this.timer.idleMs) : 0;
      return;
    }
    for (const { revision } of recorder.changes.slice(last.count)) {
      this.#idleBeforeMs.set(revision, last.longestIdleMs);
    }
    this.#lastChange = { timeMs: clock.monotonicMs(), count, longestIdleMs: 0 };
  }

  /**
   * The step's timeout plus twice the longest idle time, so that the patience runs out first.
   * Twice, because the operator may use up most of one wait before it acts and another begins.
   */
  #limitMs(): number {
    const { scenario, operator, recorder, isActionPatient } = this.#parts;
    const isBounded = isActionPatient || this.running === undefined;
    const waitedMs = isBounded && operator.hasConnected ? this.timer.longestIdleMs : 0;
    return timeoutOfStep(scenario, recorder.step) + 2 * waitedMs;
  }

  async #overdue(): Promise<RunFailure> {
    const { scenario, testbed, operator, recorder } = this.#parts;
    const { quietMs } = scenario.timing;
    const limit = `${timeoutOfStep(scenario, recorder.step) / 1000} s`;
    if (!operator.hasConnected && testbed.pods === undefined) {
      const message = `The operator made no request within ${limit}: does it read $KUBECONFIG?`;
      return failure('busy', message, operator.launcher.lastLines);
    }
    if (operator.isUp && !operator.isReady) return this.unreadyFailure();
    const churn = describeChurn(recorder.changes.slice(this.#stepStart.changes));
    if (this.running !== undefined && (churn === undefined || this.timer.idleMs >= quietMs)) {
      return this.stepFailure(`does not complete within ${limit}`);
    }
    const why =
      churn ?? (this.#isBusy() ? 'it keeps using the CPU' : `it is still active after ${limit}`);
    return failure('busy', `The operator never goes quiet in ${this.stepName}: ${why}`);
  }
}

function failure(
  type: Symptom['type'],
  message: string,
  details: readonly string[] = [],
): RunFailure {
  return new RunFailure([{ type, message, signature: type, details }]);
}
