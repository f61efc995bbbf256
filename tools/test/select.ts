/** Which test files a command line selects. */
import { relative } from 'node:path';
import { isAmong, isLongFile, SLOW, slowestFirst } from './slow-files';

const ALONE: readonly string[] = [
  // These fill gigabytes, and check that no election occurs.
  'cluster-test/end-to-end/full-store/',
  // A member must join a state of 100 MB within a deadline, and with one election at most.
  'cluster-test/end-to-end/raft-library/large-state',
  // These limit CPU time, which for cold code can double on a busy machine.
  'cluster-test/long-turns/',
];

const ALONE_AT_FULL_SIZE: readonly string[] = [
  // It checks the delays of the real controllers, which are late on a busy machine.
  'cluster-test/differential/controllers/',
  // It keeps two cores busy, and has a deadline.
  'cluster-test/fault-injection/power/power-cuts',
];

/** Whether a file must run with no other beside it. */
export function needsWholeMachine(file: string, { isLong }: { readonly isLong: boolean }): boolean {
  return isAmong(file, ALONE) || (isLong && isAmong(file, ALONE_AT_FULL_SIZE));
}

/** A path on the command line that selects nothing. */
export class NoTestsError extends Error {
  override readonly name = 'NoTestsError';
}

/**
 * The test files at or below `paths`. Without a path, they are all in a long run, and otherwise the
 * quick ones. A `*.long.test.ts` file runs only in a long run, or when it is named.
 */
export function selectTests(
  sources: readonly string[],
  { paths, isLong }: { readonly paths: readonly string[]; readonly isLong: boolean },
): readonly string[] {
  const tests = slowestFirst(sources.filter((file) => file.endsWith('.test.ts')));
  const eligible = tests.filter((file) => isLong || !isLongFile(file));
  if (paths.length === 0) return eligible.filter((file) => isLong || !isAmong(file, SLOW));
  const selected = paths.flatMap((given) => {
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
