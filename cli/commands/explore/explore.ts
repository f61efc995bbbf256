/** `keelson explore`: shows progress, prints the report and sets the exit code. */
import { writeFileSync } from 'node:fs';
import { valuesOf, type GivenOptions } from '../../../base/arguments/settings';
import { whenAborted } from '../../../base/async/abortable';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError, describeFailure } from '../../../base/failure';
import { VERSION_SETTINGS } from '../../../setup/settings/settings';
import { exitCodeOf } from '../../../testing/command/start-command';
import { explore, type ExploreHooks, type Progress } from '../../../testing/explore/explore';
import { exitCodeFor, whyInconclusive } from '../../../testing/explore/report/exit-code';
import { formatJunit, formatJunitError } from '../../../testing/explore/report/junit';
import type { ExploreReport } from '../../../testing/explore/report/report';
import { formatReport } from '../../../testing/explore/report/text';
import { reportFailure } from '../../output/failure';
import { printError, printErrorLines, printJson, printLines } from '../../output/print';

export interface ExploreFlags extends GivenOptions<typeof VERSION_SETTINGS> {
  readonly plan?: readonly string[];
  readonly hold?: boolean;
  readonly step?: readonly number[];
  readonly jobs?: number;
  readonly budget?: number;
  readonly junit?: string;
  readonly verbose?: boolean;
  readonly output: 'text' | 'json';
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Never rejects: a failure is exit code 2. */
export async function runExplore(
  scenario: string,
  command: readonly string[],
  flags: ExploreFlags,
): Promise<void> {
  const interrupt = new AbortController();
  const { signal } = interrupt;
  for (const name of SIGNALS) process.on(name, () => interrupt.abort(name));
  const { plan: plans, step: steps, jobs, budget: budgetMs } = flags;
  const hooks: ExploreHooks = {
    signal,
    onProgress: showProgress,
    // eslint-disable-next-line keelson/no-raw-output -- the user's own program, with its colours
    onOutput: flags.verbose === true ? (text) => process.stderr.write(text) : undefined,
    hold: flags.hold === true ? (report, file) => hold(report, file, flags, signal) : undefined,
  };
  try {
    if (flags.hold === true && plans?.length !== 1) {
      throw new CommandError('--hold needs --plan with one id from a report.');
    }
    // An unwritable path should not cost a whole exploration.
    writeJunit(flags, formatJunitError(scenario, 'The search did not finish.'));
    const version = valuesOf(VERSION_SETTINGS, flags);
    const report = await explore(
      { scenario, command, env: process.env, plans, steps, jobs, budgetMs, ...version },
      hooks,
    );
    if (flags.hold !== true) deliver(report, flags);
    if (signal.aborted && flags.hold !== true) throw signal.reason;
  } catch (error) {
    if (signal.aborted) process.exitCode = exitCodeOf(signal.reason as NodeJS.Signals);
    else fail(scenario, error, flags);
  }
}

function fail(scenario: string, error: unknown, flags: ExploreFlags): void {
  reportFailure(error);
  process.exitCode = 2;
  try {
    writeJunit(flags, formatJunitError(scenario, describeFailure(error)));
  } catch {
    // The first write has failed too, and that is the error above.
  }
}

function showProgress(progress: Progress): void {
  if (progress.kind === 'recording') {
    printError(
      `Recording ${progress.total} clean runs. Side effects outside the API repeat on every run.`,
    );
    return;
  }
  if (progress.kind === 'step') {
    printError(`  clean run ${progress.run}: ${progress.step}`);
    return;
  }
  if (progress.kind === 'replaying') {
    const limit = `${progress.patienceMs / 1000} s`;
    printError(
      `Replaying ${progress.id}. A wrong state gets ${limit} (patience + retryDelay) to recover.`,
    );
    return;
  }
  const { done, total, plan } = progress;
  const count = `${String(done).padStart(String(total).length)}/${total}`;
  printError(`${count} ${plan.status.padEnd(11)} ${plan.id.padEnd(15)} ${plan.trigger}`);
  if (done === total) printError('');
}

function deliver(report: ExploreReport, flags: ExploreFlags): void {
  if (flags.output === 'json') printJson(report);
  else printLines(formatReport(report));
  writeJunit(flags, formatJunit(report));
  const problem = whyInconclusive(report);
  if (problem !== undefined) reportFailure(new CommandError(problem));
  process.exitCode = exitCodeFor(report);
}

function writeJunit({ junit }: ExploreFlags, text: string): void {
  try {
    if (junit !== undefined) writeFileSync(junit, text);
  } catch (error) {
    throw new CommandError(`Cannot write the JUnit report: ${(error as Error).message}`);
  }
}

async function hold(
  report: ExploreReport,
  kubeconfig: string,
  flags: ExploreFlags,
  signal: AbortSignal,
): Promise<void> {
  deliver(report, flags);
  signal.throwIfAborted();
  const file = quoteForShell(kubeconfig);
  printErrorLines(
    '\nThe operator is stopped, and the state is held until you press Ctrl-C. To inspect it:\n' +
      `  keelson ui --kubeconfig ${file}\n  export KUBECONFIG=${file}`,
  );
  await whenAborted(signal);
}
