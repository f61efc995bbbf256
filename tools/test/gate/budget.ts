/** The gate's time on two cores of a 2 GHz Xeon, and how much of it each test file takes. */
import { isAlone, isSensitive } from '../queue';
import { timingOf } from '../select';
import type { Timings } from '../timings';

/** The time that the selection fills, for the whole of `.ci/run`. */
export const TARGET_SECONDS = 28 * 60;

/** The time that no selection may exceed, even if its files do not fit the target. */
export const LIMIT_SECONDS = 30 * 60;

/** The most commits that a file may wait for its turn. */
export const TURNS_MAX = 24;

/** What the recorded times do not show. Work beside the tests counts with half of its CPU time. */
const OTHER_WORK = { install: 170, typesAndLint: 150, buildsOfReleases: 60, runOnEtcd: 20 };

/** The seconds of a run that are not spent on test files. */
export const OTHER_SECONDS: number = Object.values(OTHER_WORK).reduce((sum, each) => sum + each);

const CORES = 2;
const JOBS = CORES + 1;

/** The seconds that a file adds to a run: the larger of its shares of the cores and the queue. */
export function costOf(file: string, timings: Timings): number {
  const { seconds, cpuSeconds } = timingOf(file, timings);
  // A sensitive file leaves one job idle.
  const jobs = isAlone(file) ? JOBS : isSensitive(file) ? 2 : 1;
  return Math.max(cpuSeconds / CORES, (seconds * jobs) / JOBS);
}
