/**
 * One run of a scenario. A single loop samples the server and the processes, and every wait is a
 * condition on what it has seen.
 *
 * A clean run ends a step when the operator is quiet. A disturbed run ends it when the state is
 * the expected one too, and gives up only after the much longer `patienceMs`. A short wait can
 * thus never cause a finding.
 */
import { CommandError } from '../../../base/failure';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Baseline } from '../model/baseline';
import { describeChurn } from '../model/churn';
import { IdleTimer, SAMPLE_INTERVAL_MS } from '../model/idle-timer';
import { judgeState } from '../model/judge';
import type { Plan } from '../model/plans';
import type { Recording, Symptom } from '../model/recording';
import { describeStep, type Scenario, type Step } from '../model/scenario';
import { Disturber } from './disturber';
import { Operator } from './operator';
import { describeExit, type Process, type ProcessOptions } from './process';
import { Recorder } from './recorder';
import { beginStep, type RunningStep } from './steps';
import type { Testbed } from './testbed';

export interface RunOptions {
  readonly scenario: Scenario;
  readonly testbed: Testbed;
  readonly operator: Omit<ProcessOptions, 'temporaryDirectory'>;
  /** Ends the operator's last process. */
  readonly stopOperator: (process: Process) => Promise<void>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Absent in a clean run. */
  readonly trial?: { readonly plan: Plan; readonly baseline: Baseline };
}

/** More in one step is a loop, and would fill the memory before the timeout. */
const STEP_CHANGES_MAX = 3000;

/** Where the state is as expected and nothing was disturbed, this share of `quietMs` will do. */
const BRIEF_SHARE = 0.2;

/** Ends a run early. */
class RunFailure extends Error {
  readonly symptoms: readonly Symptom[];

  constructor(symptoms: readonly Symptom[]) {
    super(symptoms[0]?.message);
    this.symptoms = symptoms;
  }
}

/** Resets the testbed, and leaves the run's last state in it. No process outlives the call. */
export async function runScenario(options: RunOptions): Promise<Recording> {
  await options.testbed.reset();
  return new Run(options).execute();
}

class Run {
  readonly #options: RunOptions;
  readonly #recorder: Recorder;
  readonly #operator: Operator;
  readonly #disturber: Disturber | undefined;
  readonly #timer = new IdleTimer();
  readonly #watched = new Map<number, ReadonlySet<string>>();
  readonly #durationsMs = new Map<number, number>();
  #running: RunningStep | undefined;
  #stepStart = { timeMs: 0, changes: 0 };
  /** Whether a step has settled since the disturbance ended. */
  #hasRecovered = false;
  #verdict: { readonly key: string; readonly symptoms: readonly Symptom[] } | undefined;

  constructor(options: RunOptions) {
    const { scenario, testbed, trial } = options;
    const env = { ...options.operator.env, KUBECONFIG: testbed.operatorKubeconfig };
    const process = { ...options.operator, env, temporaryDirectory: testbed.directory };
    const recorder = new Recorder(testbed, scenario.ignore);
    const operator = new Operator(process, testbed, recorder);
    this.#options = options;
    this.#recorder = recorder;
    this.#operator = operator;
    this.#disturber =
      trial && new Disturber(trial.plan.disturbance, { testbed, recorder, operator });
  }

  async execute(): Promise<Recording> {
    try {
      await this.#recorder.start();
      await this.#runSteps();
      return await this.#recording([]);
    } catch (error) {
      if (!(error instanceof RunFailure)) throw error;
      return await this.#recording(error.symptoms);
    } finally {
      this.#recorder.close();
      await this.#running?.process?.kill();
      const { process } = this.#operator;
      if (process !== undefined) await this.#options.stopOperator(process);
    }
  }

  async #runSteps(): Promise<void> {
    const { scenario, trial } = this.#options;
    this.#enterStep(0);
    await this.#disturber?.arm();
    await this.#operator.start();
    await this.#settle();
    for (const [index, step] of scenario.steps.entries()) {
      // Between two hidden steps, the others could only wait for what the operator cannot do.
      const isWriting = trial?.baseline.writingSteps.includes(step.number) === true;
      if (this.#disturber?.hidesBeyond(step.number) === true && !isWriting) continue;
      await this.#disturber?.beforeStep(step.number);
      this.#enterStep(step.number);
      if (step.kind !== 'wait') await this.#recorder.note('step', step.title);
      await this.#perform(step);
      if (scenario.steps[index + 1]?.kind !== 'wait') await this.#settle();
    }
  }

  #enterStep(number: number): void {
    const { length: changes } = this.#recorder.changes;
    this.#recorder.step = number;
    this.#stepStart = { timeMs: this.#options.clock.monotonicMs(), changes };
  }

  async #perform(step: Step): Promise<void> {
    const { scenario, testbed, operator, clock, trial } = this.#options;
    const { quietMs, patienceMs } = scenario.timing;
    const usualMs = trial?.baseline.runs.map((run) => run.durationsMs.get(step.number) ?? 0);
    const stalledMs = usualMs === undefined ? Infinity : patienceMs + Math.max(...usualMs);
    const context = { testbed, recorder: this.#recorder, scenarioFile: scenario.file };
    try {
      this.#running = await beginStep(step, { ...context, env: operator.env });
      while (!(await this.#running.isDone())) {
        const idleMs = await this.#sample();
        // The step may be waiting for the operator.
        if (this.#disturber?.phase === 'hiding' && idleMs >= quietMs)
          await this.#disturber.reveal();
        else if (idleMs >= stalledMs) throw await this.#stepFailure('never completes');
      }
    } catch (error) {
      // The client throws a TypeError for a target that cannot exist.
      const isOfStep = error instanceof CommandError || error instanceof TypeError;
      if (!isOfStep || this.#options.signal.aborted) throw error;
      throw await this.#stepFailure(`fails: ${error.message}`);
    }
    await this.#running.process?.kill();
    this.#running = undefined;
    this.#durationsMs.set(step.number, clock.monotonicMs() - this.#stepStart.timeMs);
  }

  /** Waits for the step's consequences, and judges them. */
  async #settle(): Promise<void> {
    const { step } = this.#recorder;
    while (!(await this.#isSettled(await this.#sample())));
    if (this.#disturber?.phase === 'hiding') return;
    this.#hasRecovered = this.#disturber?.phase === 'over';
    this.#watched.set(step, await this.#recorder.watched());
    if (this.#options.trial?.baseline.checkpoints.has(step) !== true) return;
    const symptoms = this.#judge();
    if (symptoms.length > 0) throw new RunFailure(symptoms);
  }

  async #isSettled(idleMs: number): Promise<boolean> {
    const { quietMs, patienceMs } = this.#options.scenario.timing;
    const { step } = this.#recorder;
    const disturber = this.#disturber;
    if (disturber?.phase === 'hiding') {
      const windowMs = this.#operator.process === undefined ? BRIEF_SHARE * quietMs : quietMs;
      if (idleMs < windowMs) return false;
      if (disturber.hidesBeyond(step)) return true;
      await disturber.reveal();
      return false;
    }
    if (!this.#operator.hasConnected) return false;
    if (idleMs >= Math.max(patienceMs, quietMs)) return true;
    if (idleMs < (this.#isCritical() ? quietMs : BRIEF_SHARE * quietMs)) return false;
    return (await this.#isWatching()) && this.#judge().length === 0;
  }

  /** Whether the operator may be about to do something that no clean run has shown. */
  #isCritical(): boolean {
    const { trial } = this.#options;
    if (trial === undefined) return true;
    if (this.#disturber?.phase === 'over') return !this.#hasRecovered;
    return 'point' in trial.plan.disturbance && this.#recorder.step >= trial.plan.step;
  }

  /** An operator that is starting, or backing off before a relist, only looks quiet. */
  async #isWatching(): Promise<boolean> {
    const { trial } = this.#options;
    const watched = await this.#recorder.watched();
    if (trial === undefined) return this.#recorder.step > 0 || watched.size > 0;
    const { disturbance } = trial.plan;
    const isRelisting = disturbance.kind === 'relist' && this.#isCritical();
    const wanted = [
      ...trial.baseline.watchedAtStart,
      ...(isRelisting ? [disturbance.resource] : []),
    ];
    return wanted.every((resource) => watched.has(resource));
  }

  #judge(): readonly Symptom[] {
    const { trial } = this.#options;
    if (trial === undefined) return [];
    const { step, changes } = this.#recorder;
    const key = `${step} ${changes.length}`;
    if (this.#verdict?.key === key) return this.#verdict.symptoms;
    const { baseline, plan } = trial;
    const states = baseline.states[step] ?? [];
    const maySkip = !('point' in plan.disturbance);
    this.#verdict = { key, symptoms: judgeState(this.#recorder, { baseline, states, maySkip }) };
    return this.#verdict.symptoms;
  }

  /** Waits one interval, and returns the idle time. Throws if the run cannot go on. */
  async #sample(): Promise<number> {
    const { clock, signal } = this.#options;
    await delay(clock, SAMPLE_INTERVAL_MS, signal);
    signal.throwIfAborted();
    await this.#recorder.poll();
    await this.#disturber?.poll();
    const operator = this.#operator.process;
    if (operator?.exit !== undefined) {
      await operator.kill();
      const message = `The operator ${describeExit(operator.exit)} during ${this.#stepName()}`;
      throw failure('exit', message, operator.lastLines);
    }
    const { activityCount, changes } = this.#recorder;
    const timeMs = clock.monotonicMs();
    const isBusy = operator?.isBusy === true || this.#running?.process?.isBusy === true;
    this.#timer.add({ timeMs, activityCount, isBusy });
    const isOverdue = timeMs - this.#stepStart.timeMs > this.#limitMs();
    if (isOverdue || changes.length - this.#stepStart.changes > STEP_CHANGES_MAX) {
      throw await this.#overdue(isBusy);
    }
    return this.#timer.idleMs;
  }

  /**
   * A wait that the patience bounds must not end in a timeout instead. It counts twice, because
   * the operator may use up most of one before it acts and another begins.
   */
  #limitMs(): number {
    const { scenario, trial } = this.#options;
    const isBounded = trial !== undefined || this.#running === undefined;
    const waitedMs = isBounded && this.#operator.hasConnected ? this.#timer.longestIdleMs : 0;
    return scenario.timing.timeoutMs + 2 * waitedMs;
  }

  async #overdue(isBusy: boolean): Promise<RunFailure> {
    const { timeoutMs, quietMs } = this.#options.scenario.timing;
    const limit = `${timeoutMs / 1000} s`;
    const { process, hasConnected } = this.#operator;
    if (!hasConnected) {
      const message = `The operator made no request within ${limit}: does it read $KUBECONFIG?`;
      return failure('busy', message, process?.lastLines);
    }
    const churn = describeChurn(this.#recorder.changes.slice(this.#stepStart.changes));
    if (this.#running !== undefined && (churn === undefined || this.#timer.idleMs >= quietMs)) {
      return this.#stepFailure(`does not complete within ${limit}`);
    }
    const why = churn ?? (isBusy ? 'it keeps using the CPU' : `it is still active after ${limit}`);
    return failure('busy', `The operator never goes quiet in ${this.#stepName()}: ${why}`);
  }

  async #stepFailure(what: string): Promise<RunFailure> {
    await this.#running?.process?.kill();
    const name = this.#stepName();
    const { symptoms } = failure('step', `S${name.slice(1)} ${what}`, this.#running?.details());
    // The state usually shows why.
    return new RunFailure([...symptoms, ...this.#judge()]);
  }

  #stepName(): string {
    return describeStep(this.#options.scenario, this.#recorder.step);
  }

  async #recording(symptoms: readonly Symptom[]): Promise<Recording> {
    const { changes, operatorWrites, stepWrites, timeline, step } = this.#recorder;
    return {
      changes,
      operatorWrites,
      stepWrites,
      timeline,
      watched: this.#watched,
      durationsMs: this.#durationsMs,
      findings: await this.#recorder.findings(),
      longestIdleMs: this.#timer.longestIdleMs,
      wasDisturbed: this.#disturber !== undefined && this.#disturber.phase !== 'waiting',
      lastStep: step,
      symptoms,
    };
  }
}

function failure(
  type: Symptom['type'],
  message: string,
  details: readonly string[] = [],
): RunFailure {
  return new RunFailure([{ type, message, signature: type, details }]);
}
