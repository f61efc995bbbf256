/** `keelson explore`: records clean runs of a scenario, then disturbs the operator once per run. */
import { availableParallelism } from 'node:os';
import { relative } from 'node:path';
import { argumentsOf, type GivenOptions } from '../../base/arguments/settings';
import { quoteForShell } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { RealClock, systemRandom } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import { VERSION_SETTINGS } from '../../setup/settings/settings';
import { CleanRuns } from './clean-runs';
import { commonFindings } from './model/judge';
import { makePlans, type Plan } from './model/plans';
import type { Symptom } from './model/recording';
import { describeStep, type Scenario } from './model/scenario';
import { checkSelection, selectPlans, type Selection } from './model/selection';
import { readScenario } from './read-scenario';
import { CLEAN_RUNS, recordBaseline } from './record-baseline';
import { explainInstability, isMostlyUnstable } from './report/instability';
import { baselineSummary } from './report/not-compared';
import type { ExploreFinding, ExploreReport, PlanResult } from './report/report';
import { Jobs } from './run/jobs';
import { startOrigin, type Origin } from './run/origin';
import { RunPool, type PoolOptions } from './run/pool';
import { Trials } from './trials';

/** What to explore, and how far. A version or gate replaces that of the scenario. */
export interface ExploreOptions extends GivenOptions<typeof VERSION_SETTINGS> {
  /** The path of the scenario file. */
  readonly scenario: string;
  /** The operator: a program and its arguments. Not with the scenario's `images`. */
  readonly command?: readonly string[] | undefined;
  /** The environment of the operator and of shell steps, before `KUBECONFIG` is set. */
  readonly env: NodeJS.ProcessEnv;
  /** The operator's working directory. */
  readonly cwd?: string | undefined;
  /** Names of disturbances and ids of plans; all plans by default. */
  readonly plans?: readonly string[] | undefined;
  /** The numbers of the steps to disturb, with 0 for the start; all by default. */
  readonly steps?: readonly number[] | undefined;
  /** How many runs at once. By default, runs overlap while they wait. */
  readonly jobs?: number | undefined;
  /** No plan starts after this time. */
  readonly budgetMs?: number | undefined;
}

/** What an exploration tells as it goes. */
export type Progress =
  | { readonly kind: 'recording'; readonly total: number }
  | { readonly kind: 'step'; readonly run: number; readonly step: string }
  | { readonly kind: 'replaying'; readonly id: string; readonly patienceMs: number }
  | {
      readonly kind: 'tried';
      readonly done: number;
      readonly total: number;
      readonly plan: PlanResult;
    };

/** How the caller follows and ends an exploration. */
export interface ExploreHooks {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
  readonly onOutput?: ((text: string) => void) | undefined;
  /** Runs the one selected plan once, as a replay. Its last state stays until this resolves. */
  readonly hold?: ((report: ExploreReport, kubeconfig: string) => Promise<void>) | undefined;
}

/** The default limits of the run pool. All servers share one thread, so few runs are active. */
const DEFAULT_JOBS = { size: 10, activeMax: Math.min(availableParallelism(), 4) };

/** Rejects with a `CommandError` if it cannot run. It leaves no process, port or file. */
export async function explore(
  options: ExploreOptions,
  hooks: ExploreHooks = { signal: new AbortController().signal },
): Promise<ExploreReport> {
  const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const { command = [], cwd, env, plans = [], steps = [] } = options;
  const read = readScenario(options.scenario, env, options);
  const selection = { plans, steps };
  checkSelection(selection, read);
  const ended = new AbortController();
  const signal = AbortSignal.any([hooks.signal, ended.signal]);
  const { onOutput } = hooks;
  const origin = await startOrigin(read, { command, env, onOutput }, context);
  const { scenario } = origin;
  const jobs = new Jobs({ command, cwd, env, onOutput, scenario, origin, context, signal });
  try {
    const limits = jobLimits(scenario, origin, hooks.hold === undefined ? options.jobs : 1);
    const pool = new RunPool({ ...limits, runnerOf: (job, onIdle) => jobs.runnerOf(job, onIdle) });
    const parts = { scenario, selection, options, hooks, jobs, pool, clock: context.clock };
    const found = await new Exploration(parts).run();
    const unused = (scenario.imageArchives && origin.images?.unused()) ?? [];
    const report = { ...found, warnings: [...found.warnings, ...unused] };
    await hooks.hold?.(report, (await jobs.testbedOf(1)).adminKubeconfig);
    return report;
  } finally {
    ended.abort();
    await jobs.close();
    await origin.server.close();
  }
}

function jobLimits(
  { webhooks }: Scenario,
  { images }: Origin,
  jobs: number | undefined,
): Omit<PoolOptions, 'runnerOf'> {
  const hasFixedPort = (webhooks?.port ?? 0) !== 0 || images?.level === 'shared';
  if (hasFixedPort && (jobs ?? 1) > 1) {
    throw new CommandError(
      images === undefined
        ? 'Jobs cannot share a webhook port. Use "webhooks: true" and $KEELSON_WEBHOOK_PORT.'
        : `Several jobs would share the ports of the Pods, because ${images.reason ?? 'the level is shared'}.`,
    );
  }
  if (jobs !== undefined) return { size: jobs, activeMax: jobs };
  // Elsewhere, an operator that waits for a CPU looks idle.
  return process.platform === 'linux' && !hasFixedPort ? DEFAULT_JOBS : { size: 1, activeMax: 1 };
}

interface ExplorationParts {
  readonly scenario: Scenario;
  readonly selection: Selection;
  readonly options: ExploreOptions;
  readonly hooks: ExploreHooks;
  readonly jobs: Jobs;
  readonly pool: RunPool;
  readonly clock: Clock;
}

class Exploration {
  readonly #parts: ExplorationParts;
  readonly #startMs: number;
  readonly #warnings: string[] = [];
  #hasGivenUp = false;

  constructor(parts: ExplorationParts) {
    this.#parts = parts;
    this.#startMs = parts.clock.monotonicMs();
  }

  async run(): Promise<ExploreReport> {
    const { scenario, selection, options, hooks, pool, clock } = this.#parts;
    hooks.onProgress?.({ kind: 'recording', total: CLEAN_RUNS });
    const { size } = pool;
    const first = await recordBaseline(scenario, pool, {
      maySerialize: this.#isOverlapOurs(),
      onStep: (run, step) =>
        hooks.onProgress?.({ kind: 'step', run, step: describeStep(scenario, step) }),
    });
    if (pool.size < size) {
      this.#warnings.push(
        'two operators failed at once, as on a fixed port, so runs did not overlap.',
      );
    }
    const clean = new CleanRuns(first, scenario, pool);
    const onReplay = ({ id }: Plan, patienceMs: number): void =>
      hooks.onProgress?.({ kind: 'replaying', id, patienceMs });
    const trials = new Trials({ scenario, clean, pool, clock, onReplay });
    const plans = selectPlans(makePlans(first), selection, first);
    if (hooks.hold !== undefined && plans.length !== 1) {
      throw new CommandError(`Only one plan can be held, but ${plans.length} are selected.`);
    }
    await this.#search(plans, trials).catch((error: unknown) => {
      // After an interrupt, the plans so far are still worth a report.
      if (!hooks.signal.aborted) throw error;
    });
    const results = plans.map((plan) => trials.resultOf(plan));
    // In a short search, every plan starts before the first is known to be unstable.
    const isUnstable = this.#hasGivenUp || isMostlyUnstable(results);
    return {
      scenario: scenario.file,
      findings: [
        ...commonFindings(first.runs).map(findingOfCleanRuns),
        ...trials.findings(plans, (plan) => replayCommand(options, plan)),
      ],
      races: clean.races,
      plans: results,
      baseline: baselineSummary(clean.baseline),
      ...(isUnstable && { stopped: explainInstability(results, scenario) }),
      warnings: this.#allWarnings(results),
      durationMs: this.#elapsedMs(),
    };
  }

  async #search(plans: readonly Plan[], trials: Trials): Promise<void> {
    const { options, hooks } = this.#parts;
    const done: PlanResult[] = [];
    const mayStart = (): boolean => {
      if (this.#elapsedMs() >= (options.budgetMs ?? Infinity)) return false;
      this.#hasGivenUp ||= isMostlyUnstable(done);
      return !this.#hasGivenUp;
    };
    const tries = plans.map(async (each) => {
      const plan = await (hooks.hold ? trials.hold(each) : trials.try(each, mayStart));
      if (plan === undefined) return;
      done.push(plan);
      hooks.onProgress?.({ kind: 'tried', done: done.length, total: plans.length, plan });
    });
    await Promise.all(tries);
    trials.review();
    if (this.#isOverlapOurs() && (await trials.reviewAlone())) {
      this.#warnings.push(
        'some plans failed only beside other runs. If operators share something, use --jobs 1.',
      );
    }
  }

  /** Whether commands run at once although the caller has not said that they can. */
  #isOverlapOurs(): boolean {
    const { options, pool } = this.#parts;
    return options.jobs === undefined && (options.command ?? []).length > 0 && pool.size > 1;
  }

  #elapsedMs(): number {
    return Math.round(this.#parts.clock.monotonicMs() - this.#startMs);
  }

  #allWarnings(plans: readonly PlanResult[]): readonly string[] {
    const { selection, hooks, jobs } = this.#parts;
    const unused = selection.plans.filter((term) => !plans.some(({ id }) => id.startsWith(term)));
    const { length: skipped } = plans.filter(({ status }) => status === 'skipped');
    const end = hooks.signal.aborted ? 'interrupted' : 'the time budget ran out';
    return [
      ...unused.map((term) => `the scenario has no write or step for a ${term} plan.`),
      ...this.#warnings,
      ...jobs.warnings,
      ...(skipped > 0 && !this.#hasGivenUp ? [`${end} with ${skipped} of the plans left.`] : []),
    ];
  }
}

/** Reports a symptom that every clean run has. It needs no replay to confirm it. */
function findingOfCleanRuns(symptom: Symptom): ExploreFinding {
  const trigger = 'Every clean run shows this.';
  return { plans: [], trigger, symptoms: [symptom], timeline: [], replay: undefined };
}

function replayCommand(options: ExploreOptions, { id }: Plan): string {
  const { scenario, command = [], cwd } = options;
  const flags = argumentsOf(VERSION_SETTINGS, options);
  const file = cwd === undefined ? scenario : relative(cwd, scenario);
  const operator = command.length === 0 ? [] : ['--', ...command];
  const words = ['keelson', 'explore', file, ...flags, '--plan', id, '--hold', ...operator];
  const prefix = cwd === undefined ? '' : `cd ${quoteForShell(cwd)} && `;
  return prefix + words.map(quoteForShell).join(' ');
}
