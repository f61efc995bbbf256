/** `npm test`: runs each compiled tap test file in its own process, several at a time. */
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { inParallel } from '../../base/async/in-parallel';
import { wholeNumber } from '../../cli/flags/parsers';
import { listSources } from '../build/sources';
import { runCiTests, type CiFlags } from './ci/queue';
import { formatFile, formatSummary } from './report';
import { runFile, type FileResult } from './run-file';
import { needsWholeMachine, NoTestsError, selectTests } from './select';
import { JOBS, settingsFor } from './settings';

interface Flags extends CiFlags {
  readonly ci?: true;
  readonly long?: true;
  readonly grep?: string;
}

async function runTests(paths: readonly string[], flags: Flags): Promise<FileResult[]> {
  const isLong = flags.long === true;
  const files = selectTests(listSources(), { paths, isLong });
  const results: FileResult[] = [];
  const run = async (file: string): Promise<void> => {
    const settings = settingsFor(file, { isLong });
    if (flags.grep !== undefined) settings.env['TAP_GREP'] = `/${flags.grep}/`;
    const result = await runFile(file, settings);
    results.push(result);
    console.log(formatFile(result));
  };
  const alone = files.filter((file) => needsWholeMachine(file, { isLong }));
  const sharing = files.filter((file) => !alone.includes(file));
  await inParallel(sharing, flags.jobs, run);
  await inParallel(alone, 1, run);
  return results;
}

async function main(given: readonly string[], flags: Flags): Promise<void> {
  // npm runs scripts in the project root, and says in INIT_CWD where the command was typed.
  const paths = given.map((path) => resolve(process.env['INIT_CWD'] ?? '.', path));
  const results = await (flags.ci ? runCiTests : runTests)(paths, flags);
  console.log(formatSummary(results));
  process.exitCode = results.some(({ failed }) => failed > 0) ? 1 : 0;
}

new Command('npm test --')
  .argument('[path...]', 'test files or folders (default: all but the slow ones)')
  .option('--long', 'run at full size, and include *.long.test.ts')
  .option('--grep <pattern>', 'run only the top-level tests whose name matches')
  .option('--jobs <n>', 'processes to run at a time', wholeNumber(1, 256), JOBS)
  .addOption(
    new Option('--ci', "run CI's files, and fail on skips and leaks").conflicts(['long', 'grep']),
  )
  .option('--new-node <program>', 'with --ci, the newer Node.js (default: this one)')
  .option('--grace <seconds>', 'with --ci, time for processes to exit', wholeNumber(0, 600), 60)
  .action(main)
  .parseAsync()
  .catch((error: unknown) => {
    console.error(error instanceof NoTestsError ? error.message : error);
    process.exitCode = 1;
  });
