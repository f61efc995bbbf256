/**
 * Runs plans, shows that the disturbance causes a failure, and groups failures by cause. A failure
 * must pass these checks, the cheapest first:
 *
 * 1. It recurs with the disturbance.
 * 2. It does not occur in clean runs with the same timing.
 * 3. It outlasts `retryDelay` in a replay, and a clean run that waits as long does not have it.
 */
import type { Finding } from '../../apiserver/workbench-surface';
import type { Clock } from '../../base/ports/clock';
import type { CleanRuns } from './clean-runs';
import { causeOf, judgeFindings, judgeState } from './model/judge';
import { describePlan, type Plan } from './model/plans';
import type { Recording } from './model/recording';
import type { RunScenario } from './model/run-request';
import { describeStep, type Scenario } from './model/scenario';
import { stateAfter } from './model/state';
import { shortTimeline, type ExploreFinding, type PlanResult } from './report/report';
import type { RunPool } from './run/pool';

export interface TrialsOptions {
  readonly scenario: Scenario;
  readonly clean: CleanRuns;
  readonly pool: Pick<RunPool, 'use'>;
  readonly clock: Clock;
  /** Called before a run that may wait this long. */
  readonly onReplay: (plan: Plan, patienceMs: number) => void;
}

/** How a plan ended, and the run that shows it. */
interface Outcome extends Pick<PlanResult, 'status' | 'pauseMs'> {
  readonly run: Recording;
}

/** A failure has to occur again in one of this many runs, in each check that repeats it. */
const REPEATS_MAX = 2;

/** A plan whose run differed without its disturbance is run again, up to this many times in all. */
const TRIES_MAX = 3;

/** The results of the plans so far. */
export class Trials {
  readonly #options: TrialsOptions;
  readonly #clean: CleanRuns;
  readonly #results = new Map<Plan, PlanResult>();
  readonly #failures = new Map<Plan, Recording>();
  readonly #confirmedCauses = new Set<string>();
  /** By cause: the checks of its first plan, whose result the others wait for. */
  readonly #firstChecks = new Map<string, Promise<unknown>>();
  readonly #references = new Map<string, Promise<Recording>>();

  constructor(options: TrialsOptions) {
    this.#options = options;
    this.#clean = options.clean;
  }

  /** Runs a plan when its turn comes, unless `mayStart` then says no, and checks a failure. */
  async try(plan: Plan, mayStart: () => boolean): Promise<PlanResult | undefined> {
    const first = await this.#options.pool.use('plan', (run) =>
      mayStart() ? this.#timed(() => this.#run(plan, run)) : Promise.resolve(undefined),
    );
    if (first === undefined) return undefined;
    let outcome = await this.#outcomeOf(plan, first.run);
    for (let tries = 1; ; tries++) {
      if (outcome.status === 'failed') {
        // This stands if the checks are interrupted.
        this.#record(plan, { ...outcome, status: 'unconfirmed' }, first.durationMs);
        outcome = await this.#confirmOnce(plan, outcome.run);
      }
      const result = this.#record(plan, outcome, first.durationMs);
      if (outcome.status !== 'unstable' || tries === TRIES_MAX) return result;
      outcome = await this.#repeat(plan);
    }
  }

  /** Runs a plan once, as its replay would, and leaves the server with that run's last state. */
  async hold(plan: Plan): Promise<PlanResult> {
    if (plan.unseenSteps.length > 0) await this.#runWithoutUnseenSteps(plan);
    const { run, durationMs } = await this.#timed(() => this.#replay(plan));
    return this.#record(plan, await this.#outcomeOf(plan, run), durationMs);
  }

  /** Withdraws the failures that a later clean run has had too. Call it after the last plan. */
  review(): void {
    for (const [plan, run] of this.#failures) {
      if (this.#clean.unexplained(run, plan).length === 0) this.#withdraw(plan, 'unstable');
    }
  }

  /**
   * Withdraws each cause that does not recur while no other operator runs, and returns whether
   * there was one. Operators may share something outside the API.
   */
  async reviewAlone(): Promise<boolean> {
    const { size } = this.#failures;
    for (const plans of this.#plansByCause([...this.#failures.keys()])) {
      if (await this.#recurs(plans[0], () => true)) continue;
      for (const plan of plans) this.#withdraw(plan, 'unconfirmed');
    }
    return this.#failures.size < size;
  }

  resultOf(plan: Plan): PlanResult {
    return this.#results.get(plan) ?? this.#skipped(plan);
  }

  /** A finding for each cause, in the order of `plans`. */
  findings(plans: readonly Plan[], replayOf: (plan: Plan) => string): readonly ExploreFinding[] {
    return this.#plansByCause(plans).map((same) => {
      const [first] = same;
      const { symptoms, timeline, lastStep } = this.#failures.get(first) as Recording;
      return {
        plans: same.map(({ id }) => id),
        trigger: this.resultOf(first).trigger,
        step: describeStep(this.#options.scenario, lastStep),
        symptoms,
        timeline: shortTimeline(timeline),
        replay: replayOf(first),
      };
    });
  }

  #plansByCause(plans: readonly Plan[]): readonly (readonly [Plan, ...Plan[]])[] {
    const byCause = new Map<string, readonly [Plan, ...Plan[]]>();
    for (const plan of plans) {
      const run = this.#failures.get(plan);
      if (run === undefined) continue;
      const known = byCause.get(causeOf(run.symptoms));
      byCause.set(causeOf(run.symptoms), known === undefined ? [plan] : [...known, plan]);
    }
    return [...byCause.values()];
  }

  #skipped(plan: Plan): PlanResult {
    const { id, disturbance } = plan;
    const trigger = describePlan(plan, this.#options.scenario);
    return { id, disturbance, trigger, status: 'skipped', durationMs: 0, symptoms: [] };
  }

  #record(plan: Plan, { run, ...outcome }: Outcome, durationMs: number): PlanResult {
    const symptoms = [...[...run.differences.values()].flat(), ...run.symptoms];
    const result = { ...this.#skipped(plan), ...outcome, durationMs, symptoms };
    this.#results.set(plan, result);
    if (outcome.status === 'failed') this.#failures.set(plan, run);
    return result;
  }

  #withdraw(plan: Plan, status: PlanResult['status']): void {
    this.#failures.delete(plan);
    this.#results.set(plan, { ...this.resultOf(plan), status });
  }

  async #timed(work: () => Promise<Recording>): Promise<{ run: Recording; durationMs: number }> {
    const { clock } = this.#options;
    const startMs = clock.monotonicMs();
    const run = await work();
    return { run, durationMs: Math.round(clock.monotonicMs() - startMs) };
  }

  #run(plan: Plan, run: RunScenario, isReplay = false): Promise<Recording> {
    const { scenario } = this.#options;
    return run({ scenario, baseline: this.#clean.baseline, plan, isReplay });
  }

  async #repeat(plan: Plan): Promise<Outcome> {
    const recording = await this.#options.pool.use('check', (run) => this.#run(plan, run));
    return this.#outcomeOf(plan, recording);
  }

  /** Reruns a plan with `retryDelay` added, since an idle operator may only be waiting to retry. */
  #replay(plan: Plan): Promise<Recording> {
    const { pool, scenario, onReplay } = this.#options;
    return pool.use('long', (run) => {
      onReplay(plan, scenario.timing.patienceMs + scenario.timing.retryDelayMs);
      return this.#run(plan, run, true);
    });
  }

  async #recurs(plan: Plan, isSame: (run: Recording) => boolean): Promise<boolean> {
    for (let count = 0; count < REPEATS_MAX; count++) {
      const { status, run } = await this.#repeat(plan);
      if (status === 'failed' && isSame(run)) return true;
    }
    return false;
  }

  /** Confirms a failure, unless another plan has already confirmed the same cause. */
  async #confirmOnce(plan: Plan, first: Recording): Promise<Outcome> {
    const cause = causeOf(first.symptoms);
    const earlier = this.#firstChecks.get(cause);
    if (earlier !== undefined) await earlier;
    const outcome = this.#reassessed(plan, first);
    if (outcome.status !== 'failed' || this.#confirmedCauses.has(cause)) return outcome;
    const checks = this.#confirm(plan, outcome.run);
    if (earlier === undefined) this.#firstChecks.set(cause, checks);
    return checks;
  }

  async #confirm(plan: Plan, first: Recording): Promise<Outcome> {
    const seen = new Set(first.symptoms.map(({ signature }) => signature));
    const wasSeen = (run: Recording): boolean =>
      run.symptoms.some(({ signature }) => seen.has(signature));
    const hasRecurred = await this.#recurs(plan, wasSeen);
    if (hasRecurred) await this.#clean.control(plan);
    const checked = this.#reassessed(plan, first);
    if (checked.status !== 'failed') return checked;
    // The first run may have ended before a late retry, so the replay's result is reported.
    // That retry may go wrong in another way, which then has to recur itself.
    for (let count = 0; hasRecurred && count < REPEATS_MAX; count++) {
      const outcome = await this.#replayBesideCleanRun(plan, first);
      if (outcome.status === 'slow') return outcome;
      if (outcome.status !== 'failed') continue;
      const { symptoms } = outcome.run;
      if (wasSeen(outcome.run)) this.#confirmedCauses.add(causeOf(symptoms));
      if (this.#confirmedCauses.has(causeOf(symptoms))) return outcome;
      for (const { signature } of symptoms) seen.add(signature);
    }
    return { status: 'unconfirmed', run: first };
  }

  async #replayBesideCleanRun(plan: Plan, first: Recording): Promise<Outcome> {
    const linger = async ({ symptoms, lastStep, wasDisturbed }: Recording): Promise<void> => {
      if (wasDisturbed && symptoms[0]?.object !== undefined) await this.#clean.linger(lastStep);
    };
    const [replay] = await Promise.all([this.#replay(plan), linger(first)]);
    await linger(replay);
    return this.#outcomeOf(plan, replay);
  }

  /** Judges a run that has just ended. One that was never disturbed is a clean run. */
  async #outcomeOf(plan: Plan, run: Recording): Promise<Outcome> {
    if (!run.wasDisturbed) {
      this.#clean.add(run);
      const isUnstable = run.symptoms.length > 0 || run.differences.size > 0;
      return { status: isUnstable ? 'unstable' : 'unreached', run };
    }
    if (run.symptoms.length > 0) {
      if (!(await this.#isLikeUnseenSteps(plan, run))) return this.#reassessed(plan, run);
      return { status: 'passed', run: { ...run, symptoms: [] } };
    }
    const isExpected = ['stale', 'relist'].includes(plan.disturbance.kind);
    const findings = run.findings.filter((each) => !isExpected || !isRejectedRepeat(each));
    const symptoms = judgeFindings(findings, this.#clean.baseline.runs);
    if (symptoms.length > 0) return this.#reassessed(plan, { ...run, symptoms });
    const pauseMs = Math.round(run.longestIdleMs);
    const isSlow = run.isReplay && pauseMs >= this.#options.scenario.timing.patienceMs;
    return isSlow ? { status: 'slow', pauseMs, run } : { status: 'passed', run };
  }

  /** A failed run, without the symptoms that clean runs have had by now. */
  #reassessed(plan: Plan, run: Recording): Outcome {
    const symptoms = this.#clean.unexplained(run, plan);
    return symptoms.length === 0
      ? { status: 'unstable', run }
      : { status: 'failed', run: { ...run, symptoms } };
  }

  /** Whether the state equals that of a run without the plan's unseen steps, which is correct. */
  async #isLikeUnseenSteps(plan: Plan, run: Recording): Promise<boolean> {
    if (plan.unseenSteps.length === 0) return false;
    if (run.symptoms.some(({ object }) => object === undefined)) return false;
    const reference = await this.#runWithoutUnseenSteps(plan);
    // A run that has ended early shows no correct state.
    if (reference.symptoms.length > 0 && reference.lastStep <= run.lastStep) return false;
    const { baseline } = this.#clean;
    const changes = reference.changes.filter(({ step }) => step <= run.lastStep);
    const states = [stateAfter(changes, baseline.names)];
    return judgeState(run, { baseline, states, maySkip: true }).length === 0;
  }

  #runWithoutUnseenSteps({ unseenSteps }: Plan): Promise<Recording> {
    const { scenario, pool } = this.#options;
    const steps = scenario.steps.filter(({ number }) => !unseenSteps.includes(number));
    return this.#references.getOrInsertComputed(unseenSteps.join(), () =>
      pool.use('check', (run) => run({ scenario: { ...scenario, steps } })),
    );
  }
}

/** Whether a finding is about repeated writes, which a client that cannot see its own must make. */
function isRejectedRepeat({ kind, field }: Finding): boolean {
  return kind === 'conflict-storm' || (kind === 'hot-loop' && field === '');
}
