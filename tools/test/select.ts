/** Which test files a command line selects. */
import { relative } from 'node:path';
import { areaOf, type Area } from './areas';
import { NOT_IN_CI } from './ci/exceptions';
import { PROMISED_TESTS } from './promises';
import { slowestFirst, type Timing, type Timings } from './timings';

/** A file that took longer than this is slow: `npm test` leaves it out, unless it is selected. */
const QUICK_SECONDS = 7;

/** The CPU time of the quick files. On two cores, this leaves a fresh clone time to install. */
export const QUICK_CPU_SECONDS = 260;

/** What is assumed of a file without a recorded time. */
const UNTIMED = { quick: { seconds: 3, cpuSeconds: 2 }, slow: { seconds: 45, cpuSeconds: 30 } };

/** Tests that are slow whatever they took, because most need programs besides Node.js. */
export const NEVER_QUICK: readonly string[] = [
  'cluster-test/differential/',
  'cluster-test/end-to-end/',
  'testing/images/',
];

/** The tests of the repository's rules, which any change can break. */
export const ALWAYS: readonly string[] = ['tools/tidy/', 'cluster-test/mutants/mutants.test.ts'];

/** Basic tests of main features. Like those of `promises.ts`, they are quick whatever they took. */
export const BASIC: readonly string[] = [
  'apiserver/controllers/garbage-collection/',
  'cluster-test/storage/storage.test.ts',
  'testing/start-keelson.test.ts',
  'workloads/kubelet/kubelet.test.ts',
];

/** A command line that cannot be followed. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** What a command line asks for. The files of `paths`, `areas` and `affected` add up. */
export interface Selection {
  /** `ci` adds CI's long files to a folder, and `long` adds all long files to any selection. */
  readonly size: 'quick' | 'ci' | 'long';
  readonly paths: readonly string[];
  readonly areas?: readonly Area[] | undefined;
  /** The files that a diff affects. */
  readonly affected?: readonly string[] | undefined;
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

function mayBeQuick(file: string): boolean {
  return !isLongFile(file) && !isAmong(file, NEVER_QUICK);
}

/** A file's recorded time, or else a guess from its kind. */
export function timingOf(file: string, timings: Timings): Timing {
  return timings.get(file) ?? (mayBeQuick(file) ? UNTIMED.quick : UNTIMED.slow);
}

/**
 * The files of a plain `npm test`: the listed ones, those without a recorded time, and then as many
 * of the cheapest as fit `budgetCpuSeconds`.
 */
export function quickTests(
  tests: readonly string[],
  timings: Timings,
  budgetCpuSeconds = QUICK_CPU_SECONDS,
): string[] {
  const cpuOf = (file: string): number => timingOf(file, timings).cpuSeconds;
  const listed = [...ALWAYS, ...BASIC, ...PROMISED_TESTS];
  const candidates = tests.filter(mayBeQuick);
  const quick = new Set(candidates.filter((file) => isAmong(file, listed) || !timings.has(file)));
  let cpuSeconds = [...quick].reduce((sum, file) => sum + cpuOf(file), 0);
  const others = candidates.filter(
    (file) => !quick.has(file) && timingOf(file, timings).seconds <= QUICK_SECONDS,
  );
  for (const file of others.toSorted((a, b) => cpuOf(a) - cpuOf(b))) {
    cpuSeconds += cpuOf(file);
    if (cpuSeconds <= budgetCpuSeconds) quick.add(file);
  }
  return tests.filter((file) => quick.has(file));
}

/** The selected ones of `tests`, in their order. An empty selection means all of its size. */
export function selectTests(
  tests: readonly string[],
  { size, paths, areas, affected }: Selection,
  timings: Timings,
): readonly string[] {
  const isInCi = (file: string): boolean => !isAmong(file, Object.keys(NOT_IN_CI));
  const inArea = size === 'long' ? tests : tests.filter(isInCi);
  const inFolder = size === 'quick' ? tests.filter((file) => !isLongFile(file)) : inArea;
  if (paths.length === 0 && areas === undefined && affected === undefined) {
    return size === 'quick' ? quickTests(tests, timings) : inArea;
  }
  const selected = new Set([
    ...paths.flatMap((path) => testsAt(relative('.', path), tests, inFolder)),
    ...inArea.filter((file) => areas?.includes(areaOf(file)) || affected?.includes(file)),
    ...inArea.filter((file) => affected?.length && isAmong(file, ALWAYS)),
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
    totals[index] = least + timingOf(file, timings).seconds;
    return index + 1 === shard.index;
  });
}
