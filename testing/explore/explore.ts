/** `keelson explore`: records clean runs of a scenario, then disturbs the operator once per run. */
import { relative } from 'node:path';
import { quoteForShell } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import type { ServiceContext } from '../../runtime/service';
import { learnBaseline, type Baseline } from './model/baseline';
import { DISTURBANCES, makePlans, type Plan } from './model/plans';
import type { Recording } from './model/recording';
import type { Scenario } from './model/scenario';
import { readScenario } from './read-scenario';
import { baselineSummary } from './report/not-compared';
import type { ExploreReport, PlanResult } from './report/report';
import { symptomLines } from './report/text';
import type { Process } from './run/process';
import { runScenario } from './run/run';
import { Testbed } from './run/testbed';
import { Trials, type RunScenario } from './trials';

/** What to explore, and how far. */
export interface ExploreOptions {
  /** The path of the scenario file. */
  readonly scenario: string;
  /** The operator: a program and its arguments. */
  readonly command: readonly string[];
  /** The environment of the operator and of shell steps, before `KUBECONFIG` is set. */
  readonly env: NodeJS.ProcessEnv;
  /** The operator's working directory. */
  readonly cwd?: string | undefined;
  /** Names of disturbances and ids of plans; all plans by default. */
  readonly plans?: readonly string[] | undefined;
  /** How many runs at once; 1 by default. */
  readonly jobs?: number | undefined;
  /** No plan starts after this time. */
  readonly budgetMs?: number | undefined;
}

/** What an exploration tells as it goes. */
export type Progress =
  | { readonly kind: 'recording'; readonly total: number }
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

/** With two, a value that is random among few would too often look constant. */
const CLEAN_RUNS = 3;

/** However patient the scenario is, Ctrl-C must not take longer. */
const STOP_GRACE_MS_MAX = 5000;

/** Rejects with a `CommandError` if it cannot run. It leaves no process, port or file. */
export async function explore(
  options: ExploreOptions,
  hooks: ExploreHooks = { signal: new AbortController().signal },
): Promise<ExploreReport> {
  const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  checkSelection(options.plans ?? []);
  const scenario = readScenario(options.scenario);
  const testbeds = [await Testbed.start(scenario, context)];
  try {
    const [first] = testbeds as [Testbed];
    const jobs = hooks.hold === undefined ? (options.jobs ?? 1) : 1;
    while (testbeds.length < jobs) testbeds.push(await first.fork(context));
    const report = await new Exploration({ scenario, testbeds, options, hooks, context }).run();
    await hooks.hold?.(report, first.adminKubeconfig);
    return report;
  } finally {
    await Promise.all(testbeds.map((testbed) => testbed.close()));
  }
}

interface ExplorationParts {
  readonly scenario: Scenario;
  readonly testbeds: readonly Testbed[];
  readonly options: ExploreOptions;
  readonly hooks: ExploreHooks;
  readonly context: ServiceContext;
}

class Exploration {
  readonly #parts: ExplorationParts;
  /** Ends the other jobs when one fails. */
  readonly #failed = new AbortController();
  #ignoresSigterm = false;

  constructor(parts: ExplorationParts) {
    this.#parts = parts;
  }

  async run(): Promise<ExploreReport> {
    const { scenario, options, hooks, context } = this.#parts;
    const startMs = context.clock.monotonicMs();
    const elapsedMs = (): number => Math.round(context.clock.monotonicMs() - startMs);
    const trials = new Trials(await this.#record(), {
      scenario,
      clock: context.clock,
      onReplay: ({ id }, patienceMs) => hooks.onProgress?.({ kind: 'replaying', id, patienceMs }),
    });
    const plans = selectPlans(makePlans(trials.baseline), options.plans ?? []);
    if (hooks.hold !== undefined && plans.length !== 1) {
      throw new CommandError(`Only one plan can be held, but ${plans.length} are selected.`);
    }
    const total = plans.length;
    let done = 0;
    await this.#inParallel(plans, async (each, run) => {
      if (elapsedMs() >= (options.budgetMs ?? Infinity)) return;
      const plan = await (hooks.hold ? trials.replay(each, run) : trials.try(each, run));
      done += 1;
      hooks.onProgress?.({ kind: 'tried', done, total, plan });
    }).catch((error: unknown) => {
      // After an interrupt, the plans so far are still worth a report.
      if (!hooks.signal.aborted) throw error;
    });
    return {
      scenario: scenario.file,
      findings: trials.findings(plans, (plan) => replayCommand(options, plan)),
      plans: plans.map((plan) => trials.resultOf(plan)),
      baseline: baselineSummary(trials.baseline),
      warnings: this.#warnings(plans, total - done),
      durationMs: elapsedMs(),
    };
  }

  async #record(): Promise<Baseline> {
    const { scenario, hooks } = this.#parts;
    const runs: Recording[] = [];
    hooks.onProgress?.({ kind: 'recording', total: CLEAN_RUNS });
    await this.#inParallel(Array.from({ length: CLEAN_RUNS }), async (_, run) => {
      const recording = await run(scenario);
      if (recording.symptoms.length > 0) throw cleanRunError(this.#parts, recording, runs.length);
      runs.push(recording);
    });
    if (runs.every(({ operatorWrites }) => operatorWrites.size === 0)) {
      const problem =
        'The operator changed no object in the clean runs, so there is nothing to compare. If it ' +
        'acts only after a delay, add a "wait" step or raise "quiet" in the scenario.';
      const findings = runs[0]?.findings.map(({ message }) => message) ?? [];
      throw new CommandError([problem, ...findings].join('\n  '));
    }
    return learnBaseline(scenario, runs);
  }

  /** Each job takes the next item. All jobs have ended when this rejects. */
  async #inParallel<Item>(
    items: readonly Item[],
    work: (item: Item, run: RunScenario) => Promise<void>,
  ): Promise<void> {
    const queue = items.values();
    const jobs = this.#parts.testbeds.map(async (testbed, index) => {
      try {
        for (const item of queue) await work(item, this.#runner(testbed, index + 1));
      } catch (error) {
        this.#failed.abort(error);
      }
    });
    await Promise.all(jobs);
    this.#failed.signal.throwIfAborted();
  }

  #runner(testbed: Testbed, job: number): RunScenario {
    const { options, hooks, context } = this.#parts;
    const { command, cwd } = options;
    const env = { ...withoutClusterAccess(options.env), KEELSON_JOB: String(job) };
    return (scenario, trial) =>
      runScenario({
        scenario,
        testbed,
        operator: { command, cwd, env, onOutput: hooks.onOutput },
        stopOperator: (process) => this.#stop(process),
        clock: context.clock,
        signal: AbortSignal.any([hooks.signal, this.#failed.signal]),
        ...(trial !== undefined && { trial }),
      });
  }

  async #stop(process: Process): Promise<void> {
    if (this.#ignoresSigterm) return process.kill();
    const { wasKilled } = await process.stop(this.#stopGraceMs());
    this.#ignoresSigterm ||= wasKilled;
  }

  #stopGraceMs(): number {
    return Math.min(this.#parts.scenario.timing.patienceMs, STOP_GRACE_MS_MAX);
  }

  #warnings(plans: readonly Plan[], skipped: number): readonly string[] {
    const seconds = this.#stopGraceMs() / 1000;
    const unused = (this.#parts.options.plans ?? []).filter(
      (term) => !plans.some(({ id }) => id.startsWith(term)),
    );
    const end = this.#parts.hooks.signal.aborted ? 'interrupted' : 'the time budget ran out';
    return [
      ...unused.map((term) => `the scenario has no write or step for a ${term} plan.`),
      ...(this.#ignoresSigterm
        ? [`the operator did not exit within ${seconds} s of SIGTERM, so it was killed.`]
        : []),
      ...(skipped > 0 ? [`${end} with ${skipped} of the plans left.`] : []),
    ];
  }
}

/** In a Pod, such as a CI runner, many clients would prefer that cluster to `KUBECONFIG`. */
function withoutClusterAccess(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, KUBERNETES_SERVICE_HOST: undefined, KUBERNETES_SERVICE_PORT: undefined };
}

function cleanRunError(
  { scenario, testbeds }: ExplorationParts,
  run: Recording,
  passedRuns: number,
): CommandError {
  const location = scenario.steps[run.lastStep - 1]?.location ?? scenario.file;
  const heading =
    passedRuns === 0
      ? 'The scenario fails without any disturbance'
      : 'The baseline is unstable: one clean run passed, but another fails';
  const lines = [
    ...run.symptoms.flatMap(symptomLines),
    ...run.findings.map((each) => each.message),
  ];
  if (testbeds.length > 1 && run.symptoms[0]?.type === 'exit') {
    lines.push('Several operators ran at once. If they need ports, derive those from KEELSON_JOB.');
  }
  return new CommandError([`${heading}, at ${location}.`, ...lines].join('\n  '));
}

function checkSelection(terms: readonly string[]): void {
  const pattern = new RegExp(`^(${DISTURBANCES.join('|')})(-[0-9a-f]{6})?$`);
  const unknown = terms.find((term) => !pattern.test(term));
  if (unknown === undefined) return;
  throw new CommandError(
    `Unknown plan "${unknown}": expected an id from a report, or one of ${DISTURBANCES.join(', ')}.`,
  );
}

function selectPlans(plans: readonly Plan[], terms: readonly string[]): readonly Plan[] {
  const missing = terms.find((term) => term.includes('-') && !plans.some(({ id }) => id === term));
  if (missing !== undefined) {
    throw new CommandError(
      `There is no plan ${missing}: the clean runs no longer have the write or step that it disturbs.`,
    );
  }
  return plans.filter(
    ({ id, disturbance, isRare }) =>
      terms.includes(id) || (!isRare && (terms.length === 0 || terms.includes(disturbance.kind))),
  );
}

function replayCommand({ scenario, command, cwd }: ExploreOptions, { id }: Plan): string {
  const file = cwd === undefined ? scenario : relative(cwd, scenario);
  const words = ['keelson', 'explore', file, '--plan', id, '--hold', '--', ...command];
  const prefix = cwd === undefined ? '' : `cd ${quoteForShell(cwd)} && `;
  return prefix + words.map(quoteForShell).join(' ');
}
