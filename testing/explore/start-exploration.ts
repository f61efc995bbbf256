/** `explore` for a test. It runs in a worker thread, which keeps real timers. */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkFields, POSITIVE, required, STRINGS } from '../../base/arguments/check-fields';
import { rulesOf, type GivenOptions } from '../../base/arguments/settings';
import { VERSION_SETTINGS } from '../../setup/settings/settings';
import { COMMAND, ENVIRONMENT, PATH_OR_URL } from '../command/rules';
import type { ExploreReport } from './report/report';
import { KitThread } from '../kit-thread';
import type { ExploreCalls } from './worker';

/** Options of {@link explore}. Most are named after the flags of `keelson explore`. */
export interface ExploreOptions extends GivenOptions<typeof VERSION_SETTINGS> {
  /** The scenario file. */
  readonly scenario: string | URL;
  /** The operator: a program and its arguments. No shell is involved. Not with `images`. */
  readonly command?: readonly string[];
  /** The operator's working directory; that of this process by default. */
  readonly cwd?: string | URL;
  /** Added to the environment of the operator and of shell steps. */
  readonly env?: Readonly<Record<string, string>>;
  /** Names of disturbances and ids of plans; all plans by default. */
  readonly plans?: readonly string[];
  /** The numbers of the steps to disturb, with 0 for the start; all by default. */
  readonly steps?: readonly number[];
  /** How many runs at once. By default, runs overlap while they wait. */
  readonly jobs?: number;
  /** No plan starts after this time. */
  readonly budgetMs?: number;
}

/** What `keelson explore --output json` prints, and its other two formats. */
export interface ExploreResult extends ExploreReport {
  readonly text: string;
  readonly junit: string;
  /** The exit code of `keelson explore`: 1 for findings, and 2 if no plan reached a verdict. */
  readonly exitCode: 0 | 1 | 2;
}

/**
 * Runs a scenario with one disturbance after another, and resolves with the findings. It rejects
 * only if it cannot run. Either way no process is left. See docs/kubernetes/explore.md.
 */
export async function explore(options: ExploreOptions): Promise<ExploreResult> {
  const checked = checkOptions(options);
  const { scenario, cwd, env } = checked;
  const thread = new KitThread<ExploreCalls>('kit-explore');
  try {
    return await thread.call('explore', {
      ...checked,
      scenario: pathOf(scenario),
      cwd: cwd === undefined ? undefined : pathOf(cwd),
      env: { ...process.env, ...env },
    });
  } finally {
    await thread.exit();
  }
}

function pathOf(path: string | URL): string {
  return typeof path === 'string' ? resolve(path) : fileURLToPath(path.href);
}

function checkOptions(options: ExploreOptions): ExploreOptions {
  return checkFields('explore', options, {
    scenario: required(PATH_OR_URL),
    command: COMMAND,
    cwd: PATH_OR_URL,
    env: ENVIRONMENT,
    ...rulesOf(VERSION_SETTINGS),
    plans: STRINGS,
    steps: {
      expected: 'an array of step numbers, with 0 for the start',
      accepts: (value) =>
        Array.isArray(value) && value.every((each) => Number.isInteger(each) && each >= 0),
    },
    jobs: {
      expected: 'an integer from 1 to 64',
      accepts: (value) => Number.isInteger(value) && Number(value) >= 1 && Number(value) <= 64,
    },
    budgetMs: POSITIVE,
  });
}
