/** Runs plans, confirms their failures by replay, and groups those by cause. */
import type { Clock } from '../../base/ports/clock';
import type { Baseline } from './model/baseline';
import { causeOf, judgeFindings, judgeState } from './model/judge';
import { describePlan, type Plan } from './model/plans';
import type { Recording, Symptom } from './model/recording';
import type { Scenario } from './model/scenario';
import { stateAfter } from './model/state';
import { shortTimeline, type ExploreFinding, type PlanResult } from './report/report';

/** Runs a scenario once, on one job's server. */
export type RunScenario = (
  scenario: Scenario,
  trial?: { readonly plan: Plan; readonly baseline: Baseline },
) => Promise<Recording>;

/** A failure counts once it has occurred again in one of this many replays. */
const REPLAYS_MAX = 2;

/** The results of the plans so far. */
export class Trials {
  readonly #scenario: Scenario;
  readonly #baseline: Baseline;
  readonly #clock: Clock;
  readonly #results = new Map<Plan, { readonly result: PlanResult; readonly run: Recording }>();
  readonly #confirmedCauses = new Set<string>();

  constructor(scenario: Scenario, baseline: Baseline, clock: Clock) {
    this.#scenario = scenario;
    this.#baseline = baseline;
    this.#clock = clock;
  }

  /** Its last run is one of `plan`, so the server is left with a state of that plan. */
  async try(plan: Plan, run: RunScenario, { confirm = true } = {}): Promise<PlanResult> {
    const reference = await this.#runWithoutUnseenSteps(plan, run);
    const attempt = async (scenario: Scenario): Promise<Recording> =>
      this.#judged(await run(scenario, { plan, baseline: this.#baseline }), plan, reference);
    const startMs = this.#clock.monotonicMs();
    const first = await attempt(this.#scenario);
    const durationMs = Math.round(this.#clock.monotonicMs() - startMs);
    const { symptoms, wasDisturbed } = first;
    let status: PlanResult['status'] = symptoms.length === 0 ? 'passed' : 'failed';
    if (!wasDisturbed) status = symptoms.length === 0 ? 'unreached' : 'unstable';
    if (status === 'failed' && confirm && !(await this.#confirm(symptoms, attempt))) {
      status = 'unconfirmed';
    }
    const result = { ...this.#skipped(plan), status, durationMs, symptoms };
    this.#results.set(plan, { result, run: first });
    return result;
  }

  resultOf(plan: Plan): PlanResult {
    return this.#results.get(plan)?.result ?? this.#skipped(plan);
  }

  /** Those of the clean runs, then one for each cause, in the order of `plans`. */
  findings(plans: readonly Plan[], replayOf: (plan: Plan) => string): readonly ExploreFinding[] {
    const byCause = new Map<string, ExploreFinding>();
    for (const plan of plans) {
      const { result, run } = this.#results.get(plan) ?? {};
      if (result?.status !== 'failed' || run === undefined) continue;
      const { trigger, symptoms } = result;
      const timeline = shortTimeline(run.timeline);
      const own = { plans: [], trigger, symptoms, timeline, replay: replayOf(plan) };
      const finding = byCause.get(causeOf(symptoms)) ?? own;
      byCause.set(causeOf(symptoms), { ...finding, plans: [...finding.plans, plan.id] });
    }
    return [...this.#cleanFindings(), ...byCause.values()];
  }

  /** What every clean run shows is confirmed already. */
  #cleanFindings(): readonly ExploreFinding[] {
    const [first = [], ...others] = this.#baseline.runs.map((run) =>
      judgeFindings(run.findings, [], this.#scenario.ignore),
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

  /** A replay waits twice as long, in case the operator was only slow. */
  async #confirm(
    symptoms: readonly Symptom[],
    attempt: (scenario: Scenario) => Promise<Recording>,
  ): Promise<boolean> {
    const cause = causeOf(symptoms);
    const { timing } = this.#scenario;
    const patient = { ...this.#scenario, timing: { ...timing, patienceMs: 2 * timing.patienceMs } };
    for (let count = 0; count < REPLAYS_MAX && !this.#confirmedCauses.has(cause); count++) {
      const replay = await attempt(patient);
      const recurs = replay.symptoms.some(({ signature }) => cause.split('\n').includes(signature));
      if (replay.wasDisturbed && recurs) this.#confirmedCauses.add(cause);
    }
    return this.#confirmedCauses.has(cause);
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
      // A client that cannot see its own write is bound to meet conflicts.
      const isExpected = ['stale', 'relist'].includes(plan.disturbance.kind);
      const findings = run.findings.filter(({ kind }) => !isExpected || kind !== 'conflict-storm');
      return { ...run, symptoms: judgeFindings(findings, baseline.runs, this.#scenario.ignore) };
    }
    if (reference === undefined || run.symptoms.some(({ object }) => object === undefined))
      return run;
    const changes = reference.changes.filter(({ step }) => step <= run.lastStep);
    const states = [stateAfter(changes, baseline.names)];
    const isExplained = judgeState(run, { baseline, states, maySkip: true }).length === 0;
    return isExplained ? { ...run, symptoms: [] } : run;
  }
}
