/** How many test files run at a time, and the environment and time that each gets. */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import type { RunSettings } from './run-file';
import { isAmong, isLongFile, SLOW } from './slow-files';

/** The extra process uses the time in which the others wait for servers and timers. */
export const JOBS: number = availableParallelism() + 1;

const TIMEOUT_SECONDS = { quick: 300, slow: 600, long: 1800 };

/** The settings of a file, at full size if `isLong`. */
export function settingsFor(file: string, { isLong }: { readonly isLong: boolean }): RunSettings {
  // From Node.js 22 on. The default is below TMPDIR, which many tests replace with an empty folder.
  const env: NodeJS.ProcessEnv = { NODE_COMPILE_CACHE: resolve('.cache/compiled'), ...process.env };
  if (isLong) env['KEELSON_TEST_LONG'] = '1';
  if (isLong || isLongFile(file)) return { env, timeoutSeconds: TIMEOUT_SECONDS.long };
  // Only long tests download, and Node.js would parse the bundle at the start of every process.
  delete env['NODE_EXTRA_CA_CERTS'];
  return { env, timeoutSeconds: TIMEOUT_SECONDS[isAmong(file, SLOW) ? 'slow' : 'quick'] };
}
