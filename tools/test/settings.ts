/** The environment and time that a test file gets. */
import { resolve } from 'node:path';
import type { RunSettings } from './run-file';
import { isLongFile } from './select';

const TIMEOUT_SECONDS = { quick: 300, slow: 600, long: 1800 };

/** The settings of a file, at full size if `isLong`. */
export function settingsFor(
  file: string,
  { isLong, isQuick }: { readonly isLong: boolean; readonly isQuick: boolean },
): RunSettings {
  // The default is below TMPDIR, which many tests replace with an empty folder.
  const env: NodeJS.ProcessEnv = { NODE_COMPILE_CACHE: resolve('.cache/compiled'), ...process.env };
  // `npm run coverage` has its own variable, so that the runner and the build are not measured.
  env['NODE_V8_COVERAGE'] ??= env['KEELSON_TEST_COVERAGE'];
  if (isLong) env['KEELSON_TEST_LONG'] = '1';
  if (isLong || isLongFile(file)) return { env, timeoutSeconds: TIMEOUT_SECONDS.long };
  // Only long tests download, and Node.js would parse the bundle at the start of every process.
  delete env['NODE_EXTRA_CA_CERTS'];
  return { env, timeoutSeconds: TIMEOUT_SECONDS[isQuick ? 'quick' : 'slow'] };
}
