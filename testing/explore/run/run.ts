/**
 * One run of a scenario. Every wait is a condition on what its monitor has seen.
 *
 * The first clean run ends a step only after `patienceMs` without activity, so its states are
 * settled. A later run ends it as soon as the operator is quiet in the expected state, and
 * otherwise waits just as long. A short wait can thus never cause a finding.
 */
import { CommandError } from '../../../base/failure';
import type { Clock } from '../../../base/ports/clock';
import { judgeState } from '../model/judge';
import { quietMsOf } from '../model/pauses';
import type { Recording, StartUp, Symptom } from '../model/recording';
import type { RunRequest } from '../model/run-request';
import type { Step } from '../model/scenario';
import { Disturber } from './disturber';
import { Monitor, RunFailure } from './monitor';
import { Operator, type Launcher } from './operator';
import { Recorder } from './recorder';
import { beginStep } from './steps';
import type { Testbed } from './testbed';

/** A request, and the job that serves it. */
export interface RunOptions extends RunRequest {
  readonly testbed: Testbed;
  readonly launcher: Launcher;
  /** The environment of shell steps. */
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly onIdle: (isIdle: boolean) => void;
}

/** Where the state is as expected and nothing was disturbed, this share of `quietMs` will do. */
const BRIEF_SHARE = 0.2;

/** How the server reports a webhook that it cannot reach, unlike one that denies. */
const WEBHOOK_FAILURE = /failed calling webhook|conversion webhook for .* failed/;

/** Ends a run that can have no verdict. */
class RunAbandoned extends Error {}

/** Resets the testbed, and leaves the run's last state in it. No process outlives the call. */
export async function runScenario(options: RunOptions): Promise<Recording> {
  const { testbed, plan, focusStep = 0 } = options;
  const skipped = await testbed.reset({ skipsStartUp: (plan?.step ?? focusStep) > 0 });
  return new Run({ ...options, skipped }).execute();
}

interface RunParts extends RunOptions {
  readonly skipped: StartUp | undefined;
}

class Run {
  readonly #options: RunParts;
  readonly #recorder: Recorder;
  readonly #operator: Operator;
  readonly #disturber: Disturber | undefined;
  readonly #monitor: Monitor;
  readonly #watched = new Map<number, ReadonlySet<string>>();
  readonly #durationsMs = new Map<number, number>();
  readonly #differences = new Map<number, readonly Symptom[]>();
  /** Whether a step has settled since the disturbance ended, or would have. */
  #hasRecovered = false;
  #verdict: { readonly key: string; readonly symptoms: readonly Symptom[] } | undefined;

  constructor(options: RunParts) {
    const { scenario, testbed, plan } = options;
    const recorder = new Recorder(testbed, scenario.ignore);
    const operator = new Operator({ ...options, recorder });
    const disturber = plan && new Disturber(plan.disturbance, { ...options, recorder, operator });
    const isActionPatient = plan !== undefined;
    this.#options = options;
    this.#recorder = recorder;
    this.#operator = operator;
    this.#disturber = disturber;
    this.#monitor = new Monitor({ ...options, recorder, operator, disturber, isActionPatient });
  }

  async execute(): Promise<Recording> {
    try {
      await this.#recorder.start(this.#options.skipped);
      await this.#runSteps();
      return await this.#recording([]);
    } catch (error) {
      // With a finding, the baseline would learn from it as from a clean run.
      if (error instanceof RunAbandoned)
        return { ...(await this.#recording([])), findings: [], wasDisturbed: false };
      if (!(error instanceof RunFailure)) throw error;
      // The state usually shows why a step has failed.
      const isOfStep = error.symptoms[0]?.type === 'step' && this.#isDisturbed();
      return await this.#recording([...error.symptoms, ...(isOfStep ? this.#judge() : [])]);
    } finally {
      this.#recorder.close();
      await this.#monitor.running?.process?.kill();
      await this.#options.beforeStop?.();
      await this.#operator.stop();
    }
  }

  async #runSteps(): Promise<void> {
    const { scenario, testbed, baseline, onStep, lingerStep = Infinity } = this.#options;
    this.#monitor.enterStep(0);
    onStep?.(0);
    await this.#disturber?.arm();
    await this.#operator.start();
    await this.#settle();
    const isClean = !this.#isDisturbed() && this.#differences.size === 0;
    if (isClean) await testbed.saveStartUp(this.#recorder.startUp);
    for (const [index, step] of scenario.steps.entries()) {
      if (step.number > lingerStep) return;
      // Between two hidden steps, the others could only wait for what the operator cannot do.
      const isWriting = baseline?.writingSteps.includes(step.number) === true;
      if (this.#disturber?.hidesBeyond(step.number) === true && !isWriting) continue;
      await this.#disturber?.beforeStep(step.number);
      this.#monitor.enterStep(step.number);
      onStep?.(step.number);
      await this.#disturber?.poll();
      if (step.kind !== 'wait') await this.#recorder.note('step', step.title);
      await this.#perform(step);
      if (scenario.steps[index + 1]?.kind !== 'wait') await this.#settle();
    }
  }

  /** Performs a step's action, and retries as a user would if the operator's webhook is down. */
  async #perform(step: Step): Promise<void> {
    const monitor = this.#monitor;
    const writesBefore = this.#recorder.stepWrites.size;
    for (let why = await this.#act(step); why !== undefined; why = await this.#act(step, true)) {
      const failure = await monitor.stepFailure(`fails: ${why}`);
      const text = [why, ...(failure.symptoms[0]?.details ?? [])].join('\n');
      if (!WEBHOOK_FAILURE.test(text)) throw failure;
      await this.#recorder.poll();
      // A script may not survive a repetition of its first writes.
      if (step.kind === 'run' && this.#recorder.stepWrites.size > writesBefore) {
        throw this.#isDisturbed() ? new RunAbandoned() : failure;
      }
      if (!this.#operator.isUp) await this.#disturber?.reveal();
      if (this.#isOutOfPatience(await this.#sampleWhenReady())) throw failure;
    }
    await monitor.running?.process?.kill();
    monitor.running = undefined;
    this.#durationsMs.set(step.number, monitor.stepMs);
  }

  /** Resolves when the step's action is over, with the reason if it has failed. */
  async #act(step: Step, isRetry = false): Promise<string | undefined> {
    const { scenario, testbed, env, plan, baseline, signal } = this.#options;
    const monitor = this.#monitor;
    const usualMs = baseline?.runs.map((run) => run.durationsMs.get(step.number) ?? 0) ?? [];
    const allowedMs = plan === undefined ? Infinity : Math.max(...usualMs);
    const recorder = this.#recorder;
    const context = { testbed, recorder, scenarioFile: scenario.file, env, isRetry };
    try {
      monitor.running = undefined;
      const running = (monitor.running = await beginStep(step, context));
      while (!(await running.isDone())) {
        const idleMs = await monitor.sample();
        // The step may be waiting for the operator.
        if (this.#disturber?.phase === 'hiding') {
          if (this.#hasHiddenEnough(idleMs, scenario.timing.quietMs))
            await this.#disturber.reveal();
        } else if (this.#isReady(idleMs) && this.#isOutOfPatience(idleMs - allowedMs)) {
          throw await monitor.stepFailure('never completes');
        }
      }
      return undefined;
    } catch (error) {
      // The client throws a TypeError for a target that cannot exist.
      const isOfStep = error instanceof CommandError || error instanceof TypeError;
      if (!isOfStep || signal.aborted) throw error;
      return error.message;
    }
  }

  /** Waits for the step's consequences, and judges them. */
  async #settle(): Promise<void> {
    const { baseline, focusStep = Infinity } = this.#options;
    const { step } = this.#recorder;
    while (!(await this.#isSettled(await this.#monitor.sample())));
    if (this.#disturber?.phase === 'hiding') return;
    this.#hasRecovered = this.#disturber ? this.#disturber.phase === 'over' : step >= focusStep;
    this.#watched.set(step, await this.#recorder.watched());
    const symptoms = baseline?.checkpoints.has(step) === true ? this.#judge() : [];
    if (symptoms.length === 0) return;
    if (this.#isDisturbed()) throw new RunFailure(symptoms);
    this.#differences.set(step, symptoms);
    await this.#disturber?.cancel();
  }

  async #isSettled(idleMs: number): Promise<boolean> {
    const { scenario, baseline, lingerStep } = this.#options;
    const { step } = this.#recorder;
    const disturber = this.#disturber;
    const quietMs = quietMsOf(step, baseline?.runs ?? [], scenario.timing);
    const briefMs = BRIEF_SHARE * scenario.timing.quietMs;
    if (disturber?.phase === 'hiding') {
      if (!this.#hasHiddenEnough(idleMs, this.#operator.isUp ? quietMs : briefMs)) return false;
      if (disturber.hidesBeyond(step)) return true;
      await disturber.reveal();
      return false;
    }
    if (!this.#isReady(idleMs)) return false;
    if (idleMs >= quietMs && this.#isOutOfPatience(idleMs)) return true;
    if (baseline === undefined || step === lingerStep) return false;
    if (idleMs < (this.#isCritical() ? quietMs : briefMs)) return false;
    return (await this.#isWatching()) && this.#judge().length === 0;
  }

  /** Whether the hiding may end. A delay mimics a restart, so it lets a short Job finish. */
  #hasHiddenEnough(idleMs: number, quietMs: number): boolean {
    const { isDelayOnly = false, scenario } = this.#options;
    const mayWait = isDelayOnly && idleMs < scenario.timing.patienceMs / 2;
    return idleMs >= quietMs && !(mayWait && this.#monitor.hasPendingTimer);
  }

  /** Throws if the operator has been idle for too long without becoming ready. */
  #isReady(idleMs: number): boolean {
    const { isReady, hasConnected } = this.#operator;
    if (isReady || !hasConnected) return isReady;
    if (idleMs < Math.max(this.#options.scenario.timing.timeoutMs, this.#patienceMs()))
      return false;
    throw this.#monitor.unreadyFailure();
  }

  async #sampleWhenReady(): Promise<number> {
    for (;;) {
      const idleMs = await this.#monitor.sample();
      if (this.#isReady(idleMs)) return idleMs;
    }
  }

  #isOutOfPatience(idleMs: number): boolean {
    return idleMs >= this.#patienceMs() && !this.#monitor.hasPendingTimer;
  }

  #patienceMs(): number {
    const { scenario, isReplay, lingerStep } = this.#options;
    const { patienceMs, retryDelayMs } = scenario.timing;
    const isLong = (isReplay === true && this.#isDisturbed()) || this.#recorder.step === lingerStep;
    return isLong ? patienceMs + retryDelayMs : patienceMs;
  }

  #isDisturbed(): boolean {
    const { phase = 'waiting' } = this.#disturber ?? {};
    return phase !== 'waiting' && this.#options.isDelayOnly !== true;
  }

  /** Whether the operator may be about to do something that no clean run has shown. */
  #isCritical(): boolean {
    const { plan, focusStep } = this.#options;
    const { step } = this.#recorder;
    if (this.#hasRecovered) return false;
    if (plan === undefined) return step >= (focusStep ?? 0);
    return this.#isDisturbed() || ('point' in plan.disturbance && step >= plan.step);
  }

  /** Whether the operator's watches are open. While it starts or backs off, it only looks quiet. */
  async #isWatching(): Promise<boolean> {
    const { baseline, plan } = this.#options;
    const watched = await this.#recorder.watched();
    const disturbance = this.#isCritical() ? plan?.disturbance : undefined;
    const relisted = disturbance?.kind === 'relist' ? [disturbance.resource] : [];
    return [...(baseline?.watchedAtStart ?? []), ...relisted].every((each) => watched.has(each));
  }

  /** Leaves out the differences that the run has already waited out in an earlier step. */
  #judge(): readonly Symptom[] {
    const { baseline, plan } = this.#options;
    if (baseline === undefined) return [];
    const { step, changes } = this.#recorder;
    const key = `${step} ${changes.length}`;
    if (this.#verdict?.key === key) return this.#verdict.symptoms;
    const states = baseline.states[step] ?? [];
    const maySkip = plan !== undefined && !('point' in plan.disturbance);
    const known = new Set([...this.#differences.values()].flat().map(({ message }) => message));
    const symptoms = judgeState(this.#recorder, { baseline, states, maySkip }).filter(
      ({ message }) => !known.has(message),
    );
    this.#verdict = { key, symptoms };
    return symptoms;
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
      pausesMs: this.#monitor.pausesMs,
      findings: await this.#recorder.findings(),
      longestIdleMs: this.#monitor.timer.longestIdleMs,
      wasDisturbed: this.#isDisturbed(),
      isReplay: this.#options.isReplay === true,
      lastStep: step,
      symptoms,
      differences: this.#differences,
      output: this.#operator.launcher.lastLines,
    };
  }
}
