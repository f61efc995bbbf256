/** The tests of `.ci/run`: one queue for two versions of Node.js, strict about skips and leaks. */
import { delimiter, dirname, resolve } from 'node:path';
import { inParallel } from '../../../base/async/in-parallel';
import { listSources } from '../../build/sources';
import { formatFile } from '../report';
import { runFile, type FileResult } from '../run-file';
import { settingsFor } from '../settings';
import { MarkedProcesses } from './leaks';
import { failUnlistedSkips, planTests, versionsFor } from './plan';

/** The flags of `npm test` that apply to `--ci`. */
export interface CiFlags {
  readonly jobs: number;
  readonly newNode?: string | undefined;
  readonly grace: number;
}

async function runStrictly(file: string, { newNode, grace }: CiFlags): Promise<FileResult> {
  const settings = settingsFor(file, { isLong: false });
  const processes = new MarkedProcesses();
  const env: NodeJS.ProcessEnv = { ...settings.env, ...processes.env };
  const node = resolve(newNode ?? process.execPath);
  if (newNode !== undefined) env['PATH'] = [dirname(node), env['PATH']].join(delimiter);
  const result = failUnlistedSkips(await runFile(file, { ...settings, env, node }));
  const leaked = await processes.killSurvivors(grace * 1000);
  if (leaked.length === 0) return result;
  const leak = { name: 'processes were left running', details: leaked.join('\n') };
  return { ...result, failed: result.failed + 1, failures: [...result.failures, leak] };
}

/** Runs CI's tests at or below `paths`, and prints each file's result as it ends. */
export async function runCiTests(paths: readonly string[], flags: CiFlags): Promise<FileResult[]> {
  const { sensitive, others, alone } = planTests(listSources(), paths);
  const results: FileResult[] = [];
  const run = async (file: string): Promise<void> => {
    for (const version of versionsFor(file)) {
      const newNode = version === 'new' ? flags.newNode : undefined;
      const result = await runStrictly(file, { ...flags, newNode });
      results.push(result);
      const minutes = (process.uptime() / 60).toFixed(1).padStart(4);
      console.log(`${minutes} min  ${version} Node.js  ${formatFile(result)}`);
    }
  };
  const queue = others.values();
  await Promise.all([
    inParallel(queue, 1, run),
    inParallel(sensitive, 1, run).then(() => inParallel(queue, flags.jobs - 1, run)),
  ]);
  await inParallel(alone, 1, run);
  return results;
}
