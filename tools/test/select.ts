/** Which test files a command line selects. */
import { relative } from 'node:path';

/** The slowest files are here. They start first, so that none is left running alone at the end. */
const SLOW_FOLDERS = /^(cluster-test|testing)\//;

/** Whether a file fills gigabytes and checks that no election occurs, so that it must run alone. */
export function needsWholeMachine(file: string): boolean {
  return file.startsWith('cluster-test/end-to-end/full-store/');
}

/** A path on the command line that selects nothing. */
export class NoTestsError extends Error {
  override readonly name = 'NoTestsError';
}

/**
 * The test files at or below `paths`, or all of them if there is no path. A `*.long.test.ts` file
 * runs only in a long run, or when it is named.
 */
export function selectTests(
  sources: readonly string[],
  { paths, isLong }: { readonly paths: readonly string[]; readonly isLong: boolean },
): readonly string[] {
  const tests = sources
    .filter((file) => file.endsWith('.test.ts'))
    .sort((a, b) => Number(SLOW_FOLDERS.test(b)) - Number(SLOW_FOLDERS.test(a)));
  const eligible = tests.filter((file) => isLong || !file.endsWith('.long.test.ts'));
  const selected = (paths.length === 0 ? ['.'] : paths).flatMap((given) => {
    const path = relative('.', given);
    if (tests.includes(path)) return [path];
    const isBelow = (file: string): boolean => path === '' || file.startsWith(`${path}/`);
    if (eligible.some(isBelow)) return eligible.filter(isBelow);
    throw new NoTestsError(
      tests.some(isBelow)
        ? `${path} has only long tests: run npm run test:long -- ${path}`
        : `${path} is neither a *.test.ts file nor a folder that contains one`,
    );
  });
  return [...new Set(selected)];
}
