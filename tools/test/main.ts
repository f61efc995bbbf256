/** `npm test`: runs each compiled tap test file in its own process, several at a time. */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { inParallel } from '../../base/async/in-parallel';
import { wholeNumber } from '../../cli/flags/parsers';
import { listSources } from '../build/sources';
import { formatFile, formatSummary } from './report';
import { runFile, type FileResult } from './run-file';
import { needsWholeMachine, NoTestsError, selectTests } from './select';

interface Flags {
  readonly long?: true;
  readonly grep?: string;
  readonly jobs: number;
}

const TIMEOUT_SECONDS = 300;
const LONG_TIMEOUT_SECONDS = 1800;
/** The extra process uses the time in which the others wait for servers and timers. */
const JOBS = availableParallelism() + 1;

async function runTests(given: readonly string[], flags: Flags): Promise<void> {
  const isLong = flags.long === true;
  // npm runs scripts in the project root, and says in INIT_CWD where the command was typed.
  const paths = given.map((path) => resolve(process.env['INIT_CWD'] ?? '.', path));
  const files = selectTests(listSources(), { paths, isLong });
  const env = { ...process.env };
  if (isLong) env['KEELSON_TEST_LONG'] = '1';
  if (flags.grep !== undefined) env['TAP_GREP'] = `/${flags.grep}/`;

  const results: FileResult[] = [];
  const run = async (file: string): Promise<void> => {
    const isSlow = isLong || file.endsWith('.long.test.ts');
    const timeoutSeconds = isSlow ? LONG_TIMEOUT_SECONDS : TIMEOUT_SECONDS;
    const result = await runFile(file, { env, timeoutSeconds });
    results.push(result);
    console.log(formatFile(result));
  };
  const sharing = files.filter((file) => !needsWholeMachine(file));
  await inParallel(sharing, flags.jobs, run);
  await inParallel(files.filter(needsWholeMachine), 1, run);
  console.log(formatSummary(results));
  process.exitCode = results.some(({ failed }) => failed > 0) ? 1 : 0;
}

new Command('npm test --')
  .argument('[path...]', 'test files or folders (default: all)')
  .option('--long', 'run at full size, and include *.long.test.ts')
  .option('--grep <pattern>', 'run only the top-level tests whose name matches')
  .option('--jobs <n>', 'processes to run at a time', wholeNumber(1, 256), JOBS)
  .action(runTests)
  .parseAsync()
  .catch((error: unknown) => {
    console.error(error instanceof NoTestsError ? error.message : error);
    process.exitCode = 1;
  });
