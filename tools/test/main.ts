/** `npm test`: runs each compiled tap test file in its own process, several at a time. */
import { once } from 'node:events';
import { resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { listSources } from '../build/sources';
import { readEffects } from './affected';
import { changedFiles, nextChange } from './changes';
import { runStrictly } from './ci/strict';
import { takeChildCpuSeconds } from './cpu-time';
import { parseCommandLine } from './flags';
import { selectForGate } from './gate/selection';
import { ensureBuilt, needsBundles } from './needed-build';
import { runQueue } from './queue';
import { formatFile, formatSummary } from './report';
import { runFile, type FileResult } from './run-file';
import { quickTests, selectTests, shardOf, UsageError } from './select';
import { settingsFor } from './settings';
import { committedTimings, latestTimings, saveTimings, slowestFirst } from './timings';

/** An editor may save in several steps. */
const SAVE_MS = 50;

const { paths, flags } = parseCommandLine();
const isLong = flags.long === true;
/** Only a whole file, at its usual size and with its usual settings, says how long it takes. */
const isTimed =
  !isLong &&
  flags.grep === undefined &&
  !Object.keys(process.env).some((name) => name.startsWith('KEELSON_'));
const committed = committedTimings();
const listTests = (): string[] => listSources().filter((file) => file.endsWith('.test.ts'));
const gate = flags.gate && selectForGate(listTests(), committed);

function selectFiles(tests: readonly string[]): readonly string[] {
  const changed = flags.changed ? changedFiles(flags.since) : undefined;
  const affected = changed && readEffects()(changed);
  const size = isLong ? 'long' : flags.ci ? 'ci' : 'quick';
  // npm runs scripts in the project root, and says in INIT_CWD where the command was typed.
  const given = paths.map((path) => resolve(process.env['INIT_CWD'] ?? '.', path));
  const files =
    gate?.files ??
    selectTests(tests, { size, paths: given, areas: flags.area, affected }, committed);
  if (changed) console.error(`Changed files: ${changed.length}. Test files: ${files.length}.`);
  for (const file of changed?.filter((each) => tests.includes(each) && !files.includes(each)) ??
    []) {
    console.error(`${file} has changed, but runs only with --long.`);
  }
  const part = flags.shard === undefined ? files : shardOf(files, flags.shard, committed);
  return slowestFirst(part, latestTimings());
}

/** Runs a file and prints its result. */
async function runAndPrint(
  file: string,
  isQuick: boolean,
  stop?: AbortSignal,
): Promise<FileResult> {
  const settings = settingsFor(file, { isLong, isQuick });
  if (!flags.ci) {
    if (flags.grep !== undefined) settings.env['TAP_GREP'] = `/${flags.grep}/`;
    const result = await runFile(file, { ...settings, stop });
    if (!stop?.aborted) console.log(formatFile(result));
    return result;
  }
  const strictness = { graceSeconds: flags.grace, lacksHistory: gate?.lacksHistory };
  const result = await runStrictly(file, settings, strictness);
  const minutes = (process.uptime() / 60).toFixed(1).padStart(4);
  console.log(`${minutes} min  ${formatFile(result)}`);
  return result;
}

/** Returns whether the selected tests passed. `stop` ends the run without a result. */
async function runOnce(stop?: AbortSignal): Promise<boolean> {
  const tests = listTests();
  const files = selectFiles(tests);
  if (gate) console.error(gate.report);
  if (flags.list) {
    for (const file of files) console.log(file);
    return true;
  }
  if (needsBundles(files) && !ensureBuilt()) return false;
  // The time of git and the build belongs to no test.
  takeChildCpuSeconds();
  const quick = quickTests(tests, committed);
  const results: FileResult[] = [];
  await runQueue(files, { jobs: flags.jobs, isLong }, async (file) => {
    if (!stop?.aborted) results.push(await runAndPrint(file, quick.includes(file), stop));
  });
  if (stop?.aborted) return false;
  const passed = results.filter(({ failed }) => failed === 0);
  if (isTimed && passed.length > 0)
    saveTimings(new Map(passed.map((each) => [each.file, each])), tests);
  console.log(formatSummary(results));
  if (flags.grep !== undefined && results.every(({ passed, failed }) => passed + failed === 0)) {
    throw new UsageError(`No top-level test that matches /${flags.grep}/ has run`);
  }
  return results.every(({ failed }) => failed === 0);
}

function printError(error: unknown): false {
  console.error(error instanceof UsageError ? error.message : error);
  return false;
}

async function runAtEachChange(): Promise<never> {
  for (;;) {
    const change = nextChange();
    if (ensureBuilt('--no-bundles')) await runOnce(change).catch(printError);
    if (!change.aborted) {
      console.log('\nWaiting for a change. Ctrl-C ends this.');
      await once(change, 'abort');
    }
    await setTimeout(SAVE_MS);
  }
}

void (flags.watch ? runAtEachChange() : runOnce()).catch(printError).then((hasPassed) => {
  process.exitCode = hasPassed ? 0 : 1;
});
