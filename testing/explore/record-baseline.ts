/** Records the first clean runs, and explains why there is no baseline if one of them fails. */
import { CommandError } from '../../base/failure';
import { learnBaseline, type Baseline } from './model/baseline';
import type { Recording } from './model/recording';
import { givenImages } from './model/operator-objects';
import type { RunRequest } from './model/run-request';
import type { Scenario } from './model/scenario';
import { unknownKindProblems } from './read/ignore';
import { symptomLines } from './report/text';
import type { RunPool } from './run/pool';

/** The initial clean runs. With two, a random choice among few values would often look constant. */
export const CLEAN_RUNS = 3;

/** The server's hint names flags that `explore` does not have. */
const FLAG_HINT = / \(to say where it runs, start keelson with [^)]*\)/g;

interface BaselineOptions {
  readonly maySerialize: boolean;
  /** Runs count from 1. */
  readonly onStep: (run: number, step: number) => void;
}

/**
 * The first run is alone, and the others overlap as far as the pool lets them. If they then fail
 * and `maySerialize` is set, the pool falls back to one job.
 */
export async function recordBaseline(
  scenario: Scenario,
  pool: RunPool,
  { maySerialize, onStep }: BaselineOptions,
): Promise<Baseline> {
  const first = await pool.use('check', (run) =>
    run({ scenario, onStep: (step) => onStep(1, step) }),
  );
  const problems = unknownKindProblems(scenario, first);
  if (hasFailed(first)) {
    throw cleanRunError('The scenario fails without any disturbance', scenario, first, problems);
  }
  if (problems.length > 0) throw new CommandError(problems.join('\n'));
  // From a single run, every name would be learned as a generated one.
  const baseline = learnBaseline(scenario, [first, first]);
  const requests = Array.from({ length: CLEAN_RUNS - 1 }, (_, index) => ({
    scenario,
    baseline,
    onStep: (step: number) => onStep(index + 2, step),
  }));
  const recordOthers = (): Promise<Recording[]> => runTogether(pool, requests);
  let others = await recordOthers();
  if (others.some(hasFailed) && maySerialize && pool.size > 1) {
    pool.serialize();
    others = await recordOthers();
  }
  const failed = others.find(hasFailed);
  if (failed !== undefined) {
    const heading = 'The baseline is unstable: one clean run passed, but another fails';
    const hint = 'Several operators ran at once. If they need a port, use $KEELSON_PORT.';
    const isClash = pool.size > 1 && failed.symptoms[0]?.type === 'exit';
    throw cleanRunError(heading, scenario, failed, isClash ? [hint] : []);
  }
  const runs = [first, ...others];
  if (runs.some(({ operatorWrites }) => operatorWrites.size > 0)) {
    return learnBaseline(scenario, runs);
  }
  throw idleOperatorError(first);
}

/**
 * No operator stops while another run is in progress. Otherwise a run that starts late would miss
 * the others, and a clash such as a fixed port would show only among the plans.
 */
function runTogether(pool: RunPool, requests: readonly RunRequest[]): Promise<Recording[]> {
  const ends: Promise<void>[] = [];
  return Promise.all(
    requests.map((request) =>
      pool.use('check', (run) => {
        const { promise: ended, resolve: end }: PromiseWithResolvers<void> =
          Promise.withResolvers();
        ends.push(ended);
        const beforeStop = (): Promise<unknown> => {
          end();
          return Promise.all(ends);
        };
        return run({ ...request, beforeStop }).finally(end);
      }),
    ),
  );
}

/** The error for an operator that changed nothing. Without denials, it advises a longer wait. */
function idleOperatorError({ findings, output }: Recording): CommandError {
  const denials = denialsAmong(findings);
  const advice =
    'If it acts only after a delay, add a "wait" step or raise "patience" in the scenario.';
  const lines = [
    ...denials,
    'The operator changed no object in the clean runs, so there is nothing to compare.',
    ...findings.map(({ message }) => message),
  ];
  return new CommandError(
    [...new Set(lines), ...outputLines(output), ...(denials.length === 0 ? [advice] : [])].join(
      '\n  ',
    ),
  );
}

function denialsAmong(findings: Recording['findings']): readonly string[] {
  return findings.filter(({ kind }) => kind === 'rbac-denied').map(({ message }) => message);
}

function outputLines(output: readonly string[]): readonly string[] {
  if (output.length === 0) return [];
  return ["The operator's last output:", ...output.map((line) => `  | ${line}`)];
}

function hasFailed({ symptoms }: Recording): boolean {
  return symptoms.length > 0;
}

function cleanRunError(
  heading: string,
  scenario: Scenario,
  { symptoms, findings, lastStep, output }: Recording,
  hints: readonly string[] = [],
): CommandError {
  const location = scenario.steps[lastStep - 1]?.location ?? scenario.file;
  const denials = denialsAmong(findings);
  const others = findings.map(({ message }) => message).filter((each) => !denials.includes(each));
  const lines = [...denials, ...symptoms.flatMap(symptomLines), ...others].map((line) =>
    line.replace(FLAG_HINT, ''),
  );
  const isConnected = scenario.webhooks !== undefined || givenImages(scenario).length > 0;
  if (!isConnected && lines.some((line) => line.includes('failed calling webhook'))) {
    lines.push(
      'To connect the webhooks of the operator, add "images" or "webhooks" to the scenario.',
    );
  }
  if (symptoms[0]?.details?.at(-1) !== output.at(-1)) lines.push(...outputLines(output));
  return new CommandError([`${heading}, at ${location}.`, ...lines, ...hints].join('\n  '));
}
