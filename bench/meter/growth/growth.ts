/**
 * `npm run bench -- work --growth`: how each job's cost grows with ten times the size.
 *
 * Each feature runs through each interface, at a usual size and at ten times that. The factors of
 * CPU time and of peak memory stand beside the factor that the job needs: 1 for a small change in a
 * large store, and 10 for a job that handles everything. A factor over twice that is a gap, but
 * memory may always grow tenfold. To add a row, add a job to a scene in `scenes/`.
 *
 * Warm-up and fixed costs would hide growth. So most scenes run without V8's optimizing compilers,
 * and their times are several times those of a real server. The factors leave out the memory at
 * size 1, and for a linear job its time there. Repeat a row near its limit on an idle machine.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { builtPath } from '../../../base/node/package-info';
import { THIS_BUILD, type Build } from '../../harness/builds';
import {
  formatRatio,
  formatValue,
  printCells,
  printColumns,
  printMachine,
} from '../../harness/comparison';
import type { Order } from './entry';
import { factorsOf } from './factors';
import { GROWTH_PARTS } from './parts';
import type { Reading, Report } from './trial';

/** What to run. */
export interface GrowthOptions {
  readonly beside: readonly Build[];
  /** Selects by `things: job`. */
  readonly rows: RegExp;
  /** For one job at one size, and for growing a scene. */
  readonly deadlineMs: number;
}

/** A job's readings by rising size, and its verdict if they are too few. */
interface Outcome {
  readonly readings: readonly Reading[];
  readonly ending: 'unfinished' | 'failed';
}

/**
 * Code gets faster for thousands of requests. The large size would find it three times as fast as
 * the usual one did, which hides growth. A trial passes these flags on to its servers.
 */
const STEADY_CODE = ['--disable-optimizing-compilers', '--always-sparkplug'];
const SIZES = 3;
const COLUMNS = ['CPU ms, N', '10 N', 'factor', 'MiB, N', '10 N', 'factor', 'verdict'];

/** Prints one table. Returns the exit code, which a gap does not affect. */
export async function benchGrowth(
  parts: readonly (keyof typeof GROWTH_PARTS)[],
  { beside, rows, deadlineMs }: GrowthOptions,
): Promise<number> {
  const builds = [...beside, THIS_BUILD];
  let exitCode = 0;
  printMachine();
  printColumns(['interface', 'N', 'job', 'build', 'needs', ...COLUMNS]);
  for (const part of parts) {
    for (const [index, { things, size, jobs, isOptimized }] of GROWTH_PARTS[part].entries()) {
      const selected = Object.entries(jobs).filter(([title]) => rows.test(`${things}: ${title}`));
      if (selected.length === 0) continue;
      for (const { name, command } of builds) {
        const order = { part, index, command, jobs: selected.map(([title]) => title) };
        const outcomes = await runOrder(order, isOptimized ? [] : STEADY_CODE, deadlineMs);
        for (const [title, { needs }] of selected) {
          const cells = cellsOf(needs, outcomes.get(title) as Outcome);
          printCells([part, `${formatValue(size)} ${things}`, title, name, needs, ...cells]);
          if (cells.at(-1) === 'failed') exitCode = 1;
        }
      }
    }
  }
  return exitCode;
}

/** If one job ends the trial, the others that it has cut short run again without it. */
async function runOrder(
  order: Order,
  execArgv: string[],
  deadlineMs: number,
): Promise<ReadonlyMap<string, Outcome>> {
  const child = fork(builtPath('bench/meter/growth/entry.ts'), [JSON.stringify(order)], {
    execArgv,
  });
  // Its servers and directories end with it.
  const deadline = setTimeout(() => child.kill('SIGKILL'), deadlineMs);
  const reports: Report[] = [];
  child.on('message', (report: Report) => {
    deadline.refresh();
    reports.push(report);
  });
  await once(child, 'close');
  clearTimeout(deadline);
  const ending = child.killed ? 'unfinished' : 'failed';
  const readingsOf = (job: string): Reading[] =>
    reports.flatMap((report) => (report.job === job ? [report] : []));
  const outcomes = new Map(
    order.jobs.map((job) => [job, { readings: readingsOf(job), ending } as const]),
  );
  // Undefined if it ended while the scene grew.
  const culprit = order.jobs[reports.toReversed().findIndex(({ job }) => job === undefined)];
  const jobs = order.jobs.filter((job) => job !== culprit && readingsOf(job).length < SIZES);
  if (culprit === undefined || jobs.length === 0) return outcomes;
  return new Map([...outcomes, ...(await runOrder({ ...order, jobs }, execArgv, deadlineMs))]);
}

function cellsOf(needs: number, { readings, ending }: Outcome): string[] {
  const [least, usual, large] = readings;
  const factors = least && usual && large && factorsOf(needs, least, usual, large);
  const ms = ({ cpuSeconds }: Reading): string =>
    (1000 * cpuSeconds).toLocaleString('en-US', { maximumSignificantDigits: 3 });
  const mib = ({ peakBytes }: Reading): string => (peakBytes / 2 ** 20).toFixed(0);
  return [
    ...[usual, large].map((each) => (each ? ms(each) : '')),
    formatRatio(factors?.cpu ?? NaN),
    ...[usual, large].map((each) => (each ? mib(each) : '')),
    formatRatio(factors?.memory ?? NaN),
    factors === undefined ? ending : factors.isGap ? '**gap**' : 'ok',
  ];
}
