/**
 * `npm run mutants`: patches each listed bug into a copy of the build, and reports which killer
 * found it and how fast. Exits with 1 if a mutant survives or a patch no longer applies.
 *
 *   npm run mutants -- --only=vote --jobs=1      names that contain "vote", one at a time
 */
import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { Command } from 'commander';
import { integerFrom } from '../fault-injection/harness/number-flags';
import { kill } from './kill-all';
import type { Killer, Mutant } from './mutant';
import { MUTANTS } from './mutants';

const {
  only = '',
  since,
  jobs,
} = new Command('npm run mutants --')
  .description('Patch known bugs into a copy of the build, and check that a test finds each.')
  .option('--only <text>', 'only the mutants whose name contains this')
  .option('--since <commit>', 'only those whose code or killing test has changed since then')
  .option('--jobs <n>', 'mutants to run at a time', integerFrom(1), availableParallelism())
  .parse()
  .opts<{ only?: string; since?: string; jobs: number }>();

/** What decides the verdict of a killer that is a run of the simulator or of real processes. */
const CHECKERS = ['cluster-test/simulator/', 'cluster-test/fault-injection/check/'];
const STORAGE_TEST = 'cluster-test/storage/';

function changedFiles(commit: string): readonly string[] {
  const args = ['diff', '--name-only', '--no-renames', '--end-of-options', commit, '--'];
  return execFileSync('git', args, { encoding: 'utf8' }).split('\n');
}

const changed = since === undefined ? undefined : changedFiles(since);

function pathsOf(killer: Killer): readonly string[] {
  if (killer.kind === 'test') return [killer.file];
  return killer.kind === 'storage' ? [STORAGE_TEST] : CHECKERS;
}

function isAffected({ patches, killers }: Mutant): boolean {
  const paths = [...patches.map(({ file }) => file), ...killers.flatMap(pathsOf)];
  return changed?.some((file) => paths.some((path) => file.startsWith(path))) ?? true;
}

kill(MUTANTS.filter(({ name }) => name.includes(only)).filter(isAffected), { jobs }, (line) =>
  process.stdout.write(`${line}\n`),
).then(
  ({ survived, unfit }) => {
    process.exitCode = survived + unfit === 0 ? 0 : 1;
  },
  (error: unknown) => {
    process.stderr.write(`${String(error instanceof Error ? error.stack : error)}\n`);
    process.exitCode = 1;
  },
);
