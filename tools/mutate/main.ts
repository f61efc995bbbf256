/**
 * `npm run mutate`: generates mutants of some code, runs the nearest tests against each, and lists
 * those that survive. Exits with 1 if there are any.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { Command } from 'commander';
import { integerFrom } from '../../cluster-test/fault-injection/harness/number-flags';
import { listSources } from '../build/sources';
import { isLongFile } from '../test/select';
import { runCampaign } from './campaign';
import { findMutations } from './mutations';
import { isAt, isMutable, isWithin, parseTarget, sampleOf, targetsOfDiff } from './selection';

interface Flags {
  readonly since?: string;
  readonly sample?: number;
  readonly seed: string;
  readonly tests?: readonly string[];
  readonly budget: number;
}

const command = new Command('npm run mutate --')
  .description('Change comparisons and conditions, drop calls, and list what no test notices.')
  .argument('[paths...]', 'folders, files, or lines as in raft/core/log.ts:10-40')
  .option('--since <commit>', 'also the lines that differ from this commit')
  .option('--sample <n>', 'only this many of the mutants, at random', integerFrom(1))
  .option('--seed <text>', 'decides the sample', '1')
  .option('--tests <paths...>', "test files or folders (default: the code's top-level folders)")
  .option('--budget <seconds>', 'CPU time after which a mutant survives', integerFrom(1), 15)
  .parse();
const flags = command.opts<Flags>();
const sources = listSources();

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function diffSince(commit: string): string {
  const format = ['--unified=0', '--no-prefix', '--no-color', '--no-ext-diff'];
  const args = ['diff', ...format, '--end-of-options', commit, '--'];
  return execFileSync('git', args, { encoding: 'utf8', maxBuffer: Infinity });
}

function testsAt(path: string): string[] {
  const tests = sources.filter(
    (file) => file.endsWith('.test.ts') && (isLongFile(file) ? file === path : isAt(file, path)),
  );
  return tests.length > 0 ? tests : command.error(`${path} has no tests: use --tests`);
}

async function main(stop: AbortSignal): Promise<void> {
  const named = command.args.map(parseTarget);
  for (const { path } of named) {
    if (!sources.some((file) => isAt(file, path))) command.error(`${path} has no source file`);
  }
  const changed = flags.since === undefined ? [] : targetsOfDiff(diffSince(flags.since));
  const targets = [...named, ...changed];
  const all = sources
    .filter((file) => isMutable(file) && targets.some(({ path }) => isAt(file, path)))
    .flatMap((file) => findMutations(file, readFileSync(file, 'utf8')))
    .filter((mutation) => targets.some((target) => isWithin(mutation, target)));
  if (all.length === 0) command.error('There is nothing to mutate: name some code, or use --since');
  const mutations = flags.sample === undefined ? all : sampleOf(all, flags.sample, flags.seed);
  const testPaths = flags.tests ?? mutations.map(({ file }) => file.replace(/\/.*/, ''));
  const tests = [...new Set(testPaths.flatMap((path) => testsAt(relative('.', path))))].sort();
  say(`${mutations.length} of ${all.length} mutants`);
  const verdicts = await runCampaign({ mutations, tests, budgetSeconds: flags.budget }, say, stop);
  const count = (wanted: string): number =>
    verdicts.filter(({ status }) => status === wanted).length;
  say(`${count('killed')} killed, ${count('survived')} survived, ${count('unreached')} unreached`);
  process.exitCode = count('killed') === verdicts.length ? 0 : 1;
}

// The tests run in process groups of their own, which the terminal's signals do not reach.
const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => interruption.abort());
}
main(interruption.signal).catch((error: unknown) => {
  if (!interruption.signal.aborted) throw error;
  say('Interrupted. The same command continues this run, unless a source has changed.');
  process.exitCode = 1;
});
