/** How CI runs a file: on which Node.js, and with skips and leaked processes as failures. */
import { delimiter, dirname, resolve } from 'node:path';
import { runFile, type FileResult, type RunSettings } from '../run-file';
import { isAmong, isLongFile } from '../select';
import { ALLOWED_SKIPS, SKIP_WITHOUT_HISTORY } from './exceptions';
import { MarkedProcesses } from './leaks';

/** The Node.js on PATH, or the one of `--new-node`. */
export type NodeVersion = 'old' | 'new';

/** Folders whose tests run on both versions: they wrap parts of Node.js that differ. */
const ON_BOTH = ['base/', 'apiserver/http/server/'];
const LONG_ON_NEW = [
  'cluster-test/differential/',
  'cluster-test/long-turns/',
  'cluster-test/upgrade/',
];

/** The versions on which a file runs. */
export function versionsFor(file: string): readonly NodeVersion[] {
  if (isAmong(file, ON_BOTH)) return ['old', 'new'];
  if (file.startsWith('cluster-test/end-to-end/')) return ['old'];
  return isLongFile(file) && !isAmong(file, LONG_ON_NEW) ? ['old'] : ['new'];
}

/** The result with a failure in place of each skip that is not allowed. */
export function failUnlistedSkips(result: FileResult, lacksHistory = false): FileResult {
  const listed = lacksHistory ? [...ALLOWED_SKIPS, SKIP_WITHOUT_HISTORY] : ALLOWED_SKIPS;
  const allowed = listed.filter(({ path }) => result.file.startsWith(path));
  const isAllowed = (skip: string) => allowed.some(({ says }) => skip.includes(`: ${says}`));
  const failures = result.skipped
    .filter((skip) => !isAllowed(skip))
    .map((name) => ({ name, details: 'This skip is not in tools/test/ci/exceptions.ts.' }));
  return {
    ...result,
    failed: result.failed + failures.length,
    failures: [...result.failures, ...failures],
    skipped: result.skipped.filter(isAllowed),
  };
}

/** Runs a file, and gives the processes that it leaves `graceSeconds` to exit. */
export async function runStrictly(
  file: string,
  settings: RunSettings,
  {
    graceSeconds,
    lacksHistory,
  }: { readonly graceSeconds: number; readonly lacksHistory: boolean | undefined },
): Promise<FileResult> {
  const processes = new MarkedProcesses();
  const env: NodeJS.ProcessEnv = { ...settings.env, ...processes.env };
  if (settings.node !== undefined) {
    env['PATH'] = [dirname(resolve(settings.node)), env['PATH']].join(delimiter);
  }
  const result = failUnlistedSkips(await runFile(file, { ...settings, env }), lacksHistory);
  const leaked = await processes.killSurvivors(graceSeconds * 1000);
  if (leaked.length === 0) return result;
  const leak = { name: 'processes were left running', details: leaked.join('\n') };
  return { ...result, failed: result.failed + 1, failures: [...result.failures, leak] };
}
