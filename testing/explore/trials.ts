/** Runs plans, confirms their failures by replay, and groups those by cause. */
import type { Finding } from '../../apiserver/control';
import type { Clock } from '../../base/ports/clock';
import { learnBaseline, type Baseline } from './model/baseline';
import { causeOf, judgeFindings, judgeState } from './model/judge';
import { describePlan, type Plan } from './model/plans';
import type { Recording, Symptom, TimelineEntry } from './model/recording';
import type { Scenario } from './model/scenario';
import { stateAfter } from './model/state';
import { shortTimeline, type ExploreFinding, type PlanResult } from './report/report';

/** Runs a scenario once, on one job's server. */
export type RunScenario = (
  scenario: Scenario,
  trial?: { readonly plan: Plan; readonly baseline: Baseline },
) => Promise<Recording>;

/** What {@link Trials} needs besides the clean runs. */
export interface TrialsOptions {
  readonly scenario: Scenario;
  readonly clock: Clock;
  /** Called before a run that may wait this long. */
  readonly onReplay: (plan: Plan, patienceMs: number) => void;
}

/** Runs one plan once, and judges it. */
type Attempt = (scenario: Scenario) => Promise<Recording>;

/** How a plan ended, and the run that shows it. */
interface TrialResult extends Pick<PlanResult, 'status' | 'pauseMs'> {
  readonly run: Recording;
}

/** A failure counts once it has occurred again in one of this many replays. */
const REPLAYS_MAX = 2;

/** The results of the plans so far. */
export class Trials {
  readonly #options: TrialsOptions;
  readonly #scenario: Scenario;
  readonly #results = new Map<Plan, { result: PlanResult; timeline: readonly TimelineEntry[] }>();
  readonly #confirmedCauses = new Set<string>();
  #baseline: Baseline;

  constructor(baseline: Baseline, options: TrialsOptions) {
    this.#options = options;
    this.#scenario = options.scenario;
    this.#baseline = baseline;
  }

  /** It gains a clean run whenever one shows that more varies than the first ones did. */
  get baseline(): Baseline {
    return this.#baseline;
  }

  /** Runs a plan, and replays it if it fails. */
  async try(plan: Plan, run: RunScenario): Promise<PlanResult> {
    const attempt = await this.#prepare(plan, run);
    const baseline = this.#baseline;
    const timed = await this.#timed(() => attempt(this.#scenario));
    let first = timed.run;
    if (mayBeDrift(first.symptoms) && !this.#confirmedCauses.has(causeOf(first.symptoms))) {
      await this.#checkBaseline(run);
      if (this.#baseline !== baseline) first = await attempt(this.#scenario);
    }
    const status = statusOf(first);
    if (status !== 'failed') return this.#record(plan, { status, run: first }, timed.durationMs);
    // This stands if the replays are interrupted.
    this.#record(plan, { status: 'unconfirmed', run: first }, timed.durationMs);
    return this.#record(plan, await this.#confirm(plan, first, attempt), timed.durationMs);
  }

  /** Runs a plan once, as its replay would, and leaves the server with that run's last state. */
  async replay(plan: Plan, run: RunScenario): Promise<PlanResult> {
    const attempt = await this.#prepare(plan, run);
    const timed = await this.#timed(() => this.#replay(plan, attempt));
    return this.#record(plan, this.#resultOf(timed.run), timed.durationMs);
  }

  resultOf(plan: Plan): PlanResult {
    return this.#results.get(plan)?.result ?? this.#skipped(plan);
  }

  /** Those of the clean runs, then one for each cause, in the order of `plans`. */
  findings(plans: readonly Plan[], replayOf: (plan: Plan) => string): readonly ExploreFinding[] {
    const byCause = new Map<string, ExploreFinding>();
    for (const plan of plans) {
      const { result, timeline = [] } = this.#results.get(plan) ?? {};
      if (result?.status !== 'failed') continue;
      const { trigger, symptoms } = result;
      const own = { plans: [], trigger, symptoms, timeline, replay: replayOf(plan) };
      const finding = byCause.get(causeOf(symptoms)) ?? own;
      byCause.set(causeOf(symptoms), { ...finding, plans: [...finding.plans, plan.id] });
    }
    return [...this.#cleanFindings(), ...byCause.values()];
  }

  /** What every clean run shows is confirmed already. */
  #cleanFindings(): readonly ExploreFinding[] {
    const [first = [], ...others] = this.#baseline.runs.map((run) =>
      judgeFindings(run.findings, []),
    );
    const trigger = 'Every clean run shows this.';
    return first
      .filter(({ signature }) =>
        others.every((run) => run.some((each) => each.signature === signature)),
      )
      .map((symptom) => ({
        plans: [],
        trigger,
        symptoms: [symptom],
        timeline: [],
        replay: undefined,
      }));
  }

  #skipped(plan: Plan): PlanResult {
    const { id, disturbance } = plan;
    const trigger = describePlan(plan, this.#scenario);
    return { id, disturbance, trigger, status: 'skipped', durationMs: 0, symptoms: [] };
  }

  #record(plan: Plan, { run, ...outcome }: TrialResult, durationMs: number): PlanResult {
    const result = { ...this.#skipped(plan), ...outcome, durationMs, symptoms: run.symptoms };
    this.#results.set(plan, { result, timeline: shortTimeline(run.timeline) });
    return result;
  }

  async #timed(work: () => Promise<Recording>): Promise<{ run: Recording; durationMs: number }> {
    const { clock } = this.#options;
    const startMs = clock.monotonicMs();
    const run = await work();
    return { run, durationMs: Math.round(clock.monotonicMs() - startMs) };
  }

  async #prepare(plan: Plan, run: RunScenario): Promise<Attempt> {
    const reference = await this.#runWithoutUnseenSteps(plan, run);
    return async (scenario) =>
      this.#judged(await run(scenario, { plan, baseline: this.#baseline }), plan, reference);
  }

  /** A value such as the minute or the job's number can be the same in the first clean runs. */
  async #checkBaseline(run: RunScenario): Promise<void> {
    const clean = await run(this.#scenario);
    if (clean.symptoms.length > 0) return;
    const { runs, varying, unstable } = this.#baseline;
    const next = learnBaseline(this.#scenario, [...runs, clean]);
    const hasLearned =
      next.unstable.size > unstable.size || next.varying.some((each) => !varying.includes(each));
    if (hasLearned) this.#baseline = next;
  }

  /**
   * The first run may have ended before a late retry, so the replay's result is the one to report.
   * That retry may go wrong in another way, which then has to recur itself.
   */
  async #confirm(plan: Plan, first: Recording, attempt: Attempt): Promise<TrialResult> {
    if (this.#confirmedCauses.has(causeOf(first.symptoms))) return { status: 'failed', run: first };
    const seen = new Set(first.symptoms.map(({ signature }) => signature));
    for (let count = 0; count < REPLAYS_MAX; count++) {
      const outcome = this.#resultOf(await this.#replay(plan, attempt));
      if (outcome.status === 'slow') return outcome;
      if (outcome.status !== 'failed') continue;
      const { symptoms } = outcome.run;
      const cause = causeOf(symptoms);
      if (symptoms.some(({ signature }) => seen.has(signature))) this.#confirmedCauses.add(cause);
      if (this.#confirmedCauses.has(cause)) return outcome;
      for (const { signature } of symptoms) seen.add(signature);
    }
    return { status: 'unconfirmed', run: first };
  }

  /** An idle operator may only be waiting to retry, and the API does not show its timers. */
  #replay(plan: Plan, attempt: Attempt): Promise<Recording> {
    const { timing } = this.#scenario;
    const patienceMs = timing.patienceMs + timing.retryDelayMs;
    this.#options.onReplay(plan, patienceMs);
    return attempt({ ...this.#scenario, timing: { ...timing, patienceMs } });
  }

  #resultOf(replay: Recording): TrialResult {
    const status = statusOf(replay);
    const pauseMs = Math.round(replay.longestIdleMs);
    const isSlow = status === 'passed' && pauseMs >= this.#scenario.timing.patienceMs;
    return isSlow ? { status: 'slow', pauseMs, run: replay } : { status, run: replay };
  }

  /** Shows the other correct result of a plan that hides a state for good. */
  async #runWithoutUnseenSteps(plan: Plan, run: RunScenario): Promise<Recording | undefined> {
    const { unseenSteps } = plan;
    if (unseenSteps.length === 0) return undefined;
    const steps = this.#scenario.steps.filter(({ number }) => !unseenSteps.includes(number));
    return run({ ...this.#scenario, steps });
  }

  /** Adds the server's findings to a run's symptoms, or clears those that `reference` explains. */
  #judged(run: Recording, plan: Plan, reference: Recording | undefined): Recording {
    const baseline = this.#baseline;
    if (run.symptoms.length === 0) {
      const isExpected = ['stale', 'relist'].includes(plan.disturbance.kind);
      const findings = run.findings.filter((each) => !isExpected || !isRejectedRepeat(each));
      return { ...run, symptoms: judgeFindings(findings, baseline.runs) };
    }
    if (reference === undefined || run.symptoms.some(({ object }) => object === undefined))
      return run;
    const changes = reference.changes.filter(({ step }) => step <= run.lastStep);
    const states = [stateAfter(changes, baseline.names)];
    const isExplained = judgeState(run, { baseline, states, maySkip: true }).length === 0;
    return isExplained ? { ...run, symptoms: [] } : run;
  }
}

function statusOf({ symptoms, wasDisturbed }: Recording): PlanResult['status'] {
  if (wasDisturbed) return symptoms.length === 0 ? 'passed' : 'failed';
  return symptoms.length === 0 ? 'unreached' : 'unstable';
}

/** Whether a value, or a name, that depends on something outside the cluster could explain them. */
function mayBeDrift(symptoms: readonly Symptom[]): boolean {
  if (!symptoms.every(({ type }) => type === 'field' || type === 'objects')) return false;
  return symptoms.length > 1 || symptoms[0]?.type === 'field';
}

/** A client that cannot see its own write is bound to repeat it, and to get 409. */
function isRejectedRepeat({ kind, field }: Finding): boolean {
  return kind === 'conflict-storm' || (kind === 'hot-loop' && field === '');
}
