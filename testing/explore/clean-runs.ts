/** Collects what runs without a disturbance show, so that none of it is blamed on one. */
import { learnBaseline, type Baseline } from './model/baseline';
import { commonFindings, judgeFindings, judgeState } from './model/judge';
import type { Plan } from './model/plans';
import type { Recording, Symptom } from './model/recording';
import type { RunRequest } from './model/run-request';
import { describeStep, type Scenario } from './model/scenario';
import type { Race } from './report/report';
import type { RunPool } from './run/pool';

/** The clean runs that a step's first failure is checked with. Each further cause adds one. */
const CONTROL_RUNS = 3;

/** The most runs in a baseline. Each one that differs leaves fewer fields to compare. */
const BASELINE_RUNS_MAX = 12;

/** The baseline, and the differences that later clean runs had from it. */
export class CleanRuns {
  readonly #scenario: Scenario;
  readonly #pool: Pick<RunPool, 'use'>;
  readonly #races: Race[] = [];
  readonly #raceKeys = new Set<string>();
  /** Symptoms that have ended just one clean run, not a control run. They excuse no failure yet. */
  readonly #accidentKeys = new Set<string>();
  readonly #controls = new Map<number, Promise<unknown>>();
  readonly #lingered = new Map<number, Promise<void>>();
  #baseline: Baseline;

  constructor(baseline: Baseline, scenario: Scenario, pool: Pick<RunPool, 'use'>) {
    this.#baseline = baseline;
    this.#scenario = scenario;
    this.#pool = pool;
    const common = commonFindings(baseline.runs).map(({ signature }) => signature);
    for (const { findings, lastStep } of baseline.runs) {
      const rare = judgeFindings(findings, []).filter((each) => !common.includes(each.signature));
      this.#addRace(lastStep, rare, false);
    }
  }

  /** The current baseline, which is extended by each complete clean run that differs from it. */
  get baseline(): Baseline {
    return this.#baseline;
  }

  get races(): readonly Race[] {
    return this.#races;
  }

  /**
   * Learns from a run that was not disturbed. All crashes in a step look alike, as do all hangs, so
   * one that load has caused must not excuse the others.
   */
  add(run: Recording, { isControl } = { isControl: false }): void {
    for (const key of run.symptoms.map((each) => keyOf(run.lastStep, each))) {
      if (isControl || this.#raceKeys.has(key)) this.#accidentKeys.delete(key);
      else this.#accidentKeys.add(key);
    }
    const { runs } = this.#baseline;
    const isComplete = run.symptoms.length === 0 && run.lastStep === this.#scenario.steps.length;
    const findings = isComplete ? judgeFindings(run.findings, runs) : [];
    const news = [...run.differences]
      .map(([step, symptoms]) => [step, this.#stillDiffering(run, step, symptoms)] as const)
      .concat([[run.lastStep, [...run.symptoms, ...findings]]])
      .filter(([, symptoms]) => symptoms.length > 0);
    for (const [step, symptoms] of news) this.#addRace(step, symptoms, false);
    if (!isComplete || news.length === 0 || runs.length >= BASELINE_RUNS_MAX) return;
    this.#baseline = learnBaseline(this.#scenario, [...runs, run]);
  }

  /**
   * Runs the scenario with the timing of a plan, but without its disturbance. A disturbance also
   * delays the operator, so in one of these runs the response to the plan's write is late.
   */
  async control(plan: Plan): Promise<void> {
    const { step, disturbance } = plan;
    const earlier = this.#controls.get(step);
    const runs = Array.from({ length: earlier === undefined ? CONTROL_RUNS : 1 }, (_, index) => {
      const delay = index === 0 && 'point' in disturbance ? { plan, isDelayOnly: true } : {};
      return this.#pool.use('check', async (run) =>
        this.add(await run({ ...this.#request(step), ...delay }), { isControl: true }),
      );
    });
    const all = Promise.all([earlier, ...runs]);
    this.#controls.set(step, all);
    await all;
  }

  /** Shows what a timer changes in this step during a wait as long as a replay's. */
  linger(step: number): Promise<void> {
    const known = this.#lingered.get(step);
    if (known !== undefined) return known;
    const lingered = this.#pool.use('long', async (run) => {
      const recording = await run({ ...this.#request(step), lingerStep: step });
      const symptoms = recording.differences.get(step) ?? [];
      this.#addRace(step, this.#stillDiffering(recording, step, symptoms), true);
    });
    this.#lingered.set(step, lingered);
    return lingered;
  }

  /** The symptoms of a disturbed run that no clean run has had. */
  unexplained(run: Recording, plan: Plan): readonly Symptom[] {
    const { symptoms, lastStep } = run;
    const maySkip = !('point' in plan.disturbance);
    const isRace = (symptom: Symptom): boolean => {
      const key = keyOf(lastStep, symptom);
      return this.#raceKeys.has(key) && !this.#accidentKeys.has(key);
    };
    // The state after a failed step only illustrates that failure.
    if (symptoms.some((each) => each.type === 'step' && isRace(each))) return [];
    return this.#stillDiffering(run, lastStep, symptoms, maySkip).filter((each) => !isRace(each));
  }

  #request(focusStep: number): RunRequest {
    return { scenario: this.#scenario, baseline: this.#baseline, focusStep };
  }

  /** The symptoms that still hold against the baseline, which may have grown since the run. */
  #stillDiffering(
    run: Recording,
    step: number,
    symptoms: readonly Symptom[],
    maySkip = false,
  ): readonly Symptom[] {
    if (symptoms.every(({ object }) => object === undefined)) return symptoms;
    const baseline = this.#baseline;
    const changes = run.changes.filter((change) => change.step <= step);
    const states = baseline.states[step] ?? [];
    const now = judgeState({ ...run, changes }, { baseline, states, maySkip });
    const signatures = new Set(now.map(({ signature }) => signature));
    return symptoms.filter((each) => each.object === undefined || signatures.has(each.signature));
  }

  #addRace(step: number, all: readonly Symptom[], isLate: boolean): void {
    const symptoms = all.filter((each) => !this.#raceKeys.has(keyOf(step, each)));
    if (symptoms.length === 0) return;
    for (const symptom of symptoms) this.#raceKeys.add(keyOf(step, symptom));
    this.#races.push({ step: describeStep(this.#scenario, step), symptoms, isLate });
  }
}

/** Identifies a symptom across runs. The step is part of the key, except for a server's finding. */
function keyOf(step: number, { type, signature, object }: Symptom): string {
  return `${type === 'finding' ? '' : step} ${signature} ${object?.name ?? ''}`;
}
