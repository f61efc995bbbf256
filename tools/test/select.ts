/** Which test files a command line selects. */
import { relative } from 'node:path';
import { areasNeededBy, homeOf, type Area } from './areas';
import { NOT_IN_CI } from './ci/exceptions';
import { slowestFirst, type Timings } from './timings';

/** A file that took longer than this is slow: `npm test` leaves it out, unless it is selected. */
const QUICK_SECONDS = 7;

/** Tests that are slow whatever they took, because most need programs besides Node.js. */
export const NEVER_QUICK: readonly string[] = [
  'cluster-test/differential/',
  'cluster-test/end-to-end/',
  'testing/images/',
];

/** The tests of the repository's rules, which any change can break. */
export const ALWAYS: readonly string[] = ['tools/tidy/', 'cluster-test/mutants/mutants.test.ts'];

/** The basic tests of main features, which are quick whatever they took. */
export const BASIC: readonly string[] = [
  'apiserver/controllers/garbage-collection/',
  'apiserver/custom-resources.test.ts',
  'store/replica/failover.test.ts',
  'store/replica/leases/lease-timing.test.ts',
  'testing/start-keelson.test.ts',
  'workloads/kubelet/kubelet.test.ts',
];

/** A command line that cannot be followed. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** What a command line asks for. The files of `paths`, `areas` and `changed` add up. */
export interface Selection {
  /** `ci` adds CI's long files to a folder, and `long` adds all long files to any selection. */
  readonly size: 'quick' | 'ci' | 'long';
  readonly paths: readonly string[];
  readonly areas?: readonly Area[] | undefined;
  /** The files of a diff. */
  readonly changed?: readonly string[] | undefined;
}

/** Part `index` of `count`, counted from 1. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/** Whether the path `file` starts with one of `prefixes`. */
export function isAmong(file: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => file.startsWith(prefix));
}

/** Whether a file runs only in CI, with its area, in a long run, or when it is named. */
export function isLongFile(file: string): boolean {
  return file.endsWith('.long.test.ts');
}

/** Whether a plain `npm test` runs the file. A file without a timing is quick. */
export function isQuick(file: string, timings: Timings): boolean {
  if (isLongFile(file) || isAmong(file, NEVER_QUICK)) return false;
  return isAmong(file, [...ALWAYS, ...BASIC]) || (timings.get(file)?.seconds ?? 0) <= QUICK_SECONDS;
}

/** The selected ones of `tests`, in their order. An empty selection means all of its size. */
export function selectTests(
  tests: readonly string[],
  { size, paths, areas, changed }: Selection,
  timings: Timings,
): readonly string[] {
  const isInCi = (file: string): boolean => !isAmong(file, Object.keys(NOT_IN_CI));
  const inArea = size === 'long' ? tests : tests.filter(isInCi);
  const inFolder = size === 'quick' ? tests.filter((file) => !isLongFile(file)) : inArea;
  if (paths.length === 0 && areas === undefined && changed === undefined) {
    return size === 'quick' ? tests.filter((file) => isQuick(file, timings)) : inArea;
  }
  const wanted = [...(areas ?? []), ...areasNeededBy(changed ?? [])];
  const selected = new Set([
    ...paths.flatMap((path) => testsAt(relative('.', path), tests, inFolder)),
    ...inArea.filter((file) => wanted.includes(homeOf(file)) || changed?.includes(file)),
    ...inArea.filter((file) => changed?.length && isAmong(file, ALWAYS)),
  ]);
  return tests.filter((file) => selected.has(file));
}

function testsAt(path: string, tests: readonly string[], inFolder: readonly string[]): string[] {
  if (tests.includes(path)) return [path];
  const isBelow = (file: string): boolean => path === '' || file.startsWith(`${path}/`);
  if (inFolder.some(isBelow)) return inFolder.filter(isBelow);
  throw new UsageError(
    tests.some(isBelow)
      ? `${path} has only long tests: run npm run test:long -- ${path}`
      : `${path} is neither a *.test.ts file nor a folder that contains one`,
  );
}

/** The files of one shard. Each file goes to the shard that has the least time so far. */
export function shardOf(files: readonly string[], shard: Shard, timings: Timings): string[] {
  const totals = Array.from({ length: shard.count }, () => 0);
  return slowestFirst(files, timings).filter((file) => {
    const least = Math.min(...totals);
    const index = totals.indexOf(least);
    totals[index] = least + (timings.get(file)?.seconds ?? QUICK_SECONDS);
    return index + 1 === shard.index;
  });
}
