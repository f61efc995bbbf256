/**
 * `npm run mutants`: patches each listed bug into a copy of the build, and reports which killer
 * found it and how fast. Exits with 1 if a mutant survives or a patch no longer applies.
 *
 *   npm run mutants -- --only=vote --jobs=1      names that contain "vote", one at a time
 */
import { availableParallelism } from 'node:os';
import { Command } from 'commander';
import { integerFrom } from '../fault-injection/harness/number-flags';
import { kill } from './kill-all';
import { MUTANTS } from './mutants';

const { only = '', jobs } = new Command('npm run mutants --')
  .description('Patch known bugs into a copy of the build, and check that a test finds each.')
  .option('--only <text>', 'only the mutants whose name contains this')
  .option('--jobs <n>', 'mutants to run at a time', integerFrom(1), availableParallelism())
  .parse()
  .opts<{ only?: string; jobs: number }>();

kill(
  MUTANTS.filter(({ name }) => name.includes(only)),
  { jobs },
  (line) => process.stdout.write(`${line}\n`),
).then(
  ({ survived, unfit }) => {
    process.exitCode = survived + unfit === 0 ? 0 : 1;
  },
  (error: unknown) => {
    process.stderr.write(`${String(error instanceof Error ? error.stack : error)}\n`);
    process.exitCode = 1;
  },
);
