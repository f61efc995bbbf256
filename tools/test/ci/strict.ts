/** How CI runs a file: with skips and leaked processes as failures. */
import { runFile, type FileResult, type RunSettings } from '../run-file';
import { ALLOWED_SKIPS, SKIP_WITHOUT_HISTORY } from './exceptions';
import { MarkedProcesses } from './leaks';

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
  const result = failUnlistedSkips(await runFile(file, { ...settings, env }), lacksHistory);
  const leaked = await processes.killSurvivors(graceSeconds * 1000);
  if (leaked.length === 0) return result;
  const leak = { name: 'processes were left running', details: leaked.join('\n') };
  return { ...result, failed: result.failed + 1, failures: [...result.failures, leak] };
}
