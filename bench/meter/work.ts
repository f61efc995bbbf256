/** `npm run bench -- work`: what a request costs each process, in counts instead of time. */
import { THIS_BUILD, type Build } from '../harness/builds';
import { functionsOf, isOwn, listCalls, sumCalls } from './function-calls';
import { measureWork, type ProcessWork, type RoleWork } from './measure';
import type { ProbeMode } from './probe';
import { WORK_PARTS } from './subjects';

/** What to run beside today's build, and what to print. */
export interface WorkOptions {
  readonly beside: readonly Build[];
  readonly inFlight: number;
  /** Only traces, and lists the calls of each function. */
  readonly listsFunctions: boolean;
}

type Columns = Readonly<Record<string, (work: ProcessWork) => number | undefined>>;

const TRACED: Columns = {
  calls: ({ scripts = [] }) => sumCalls(functionsOf(scripts)),
  'own calls': ({ scripts = [] }) => sumCalls(functionsOf(scripts).filter(isOwn)),
  promises: ({ promises }) => promises,
};
const TRIPS: Columns = { trips: ({ trips }) => trips };
const UNTRACED: Columns = {
  'heap bytes': ({ heapBytes }) => heapBytes,
  'system calls': ({ systemCalls }) => systemCalls,
  syncs: ({ syncs }) => syncs,
  instructions: ({ instructions }) => instructions,
  'CPU µs': ({ cpuSeconds }) => cpuSeconds * 1e6,
};
/** Work that comes in bursts, which the lowest count among the loads would miss. */
const AVERAGED: Columns = {
  'written bytes': ({ writtenBytes }) => writtenBytes,
  'full GCs/1000': ({ fullCollections = NaN }) => fullCollections * 1_000,
};

/** Prints a table for each part and build. Returns the exit code. */
export async function benchWork(
  parts: readonly (keyof typeof WORK_PARTS)[],
  { beside, inFlight, listsFunctions }: WorkOptions,
): Promise<number> {
  for (const part of parts) {
    for (const { name, command } of [...beside, THIS_BUILD]) {
      const run = (mode: ProbeMode): Promise<RoleWork[]> =>
        measureWork(WORK_PARTS[part], { command, node: [process.execPath], inFlight, mode });
      const traced = await run('trace');
      const trips = listsFunctions ? [] : await run('trips');
      const untraced = listsFunctions ? [] : await run('bytes');
      console.log(`\n${part}: ${name}`);
      printRow('', Object.keys({ ...TRACED, ...TRIPS, ...UNTRACED, ...AVERAGED }));
      for (const [title, role] of new Map(traced.map((each) => [each.title, each]))) {
        printRow(title, [
          ...cellsOf(TRACED, traced, title),
          ...cellsOf(TRIPS, trips, title),
          ...cellsOf(UNTRACED, untraced, title),
          ...cellsOf(AVERAGED, untraced, title, mean),
        ]);
        if (!listsFunctions || title.startsWith('cold')) continue;
        console.log(listCalls(functionsOf(role.processes[0]?.scripts ?? []), role.requests));
      }
    }
  }
  return 0;
}

/** By default the lowest counts of the loads with this title, since background work only adds. */
function cellsOf(
  columns: Columns,
  loads: readonly RoleWork[],
  title: string,
  summarize = Math.min,
): string[] {
  return Object.values(columns).map((pick) => {
    const means = loads
      .filter((load) => load.title === title)
      .map(({ processes, requests }) => {
        return mean(...processes.map((work) => pick(work) ?? NaN)) / requests;
      });
    const count = summarize(...means);
    return Number.isFinite(count) ? count.toFixed(count < 100 ? 1 : 0) : '-';
  });
}

function mean(...values: number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function printRow(title: string, cells: readonly string[]): void {
  console.log(title.padEnd(24) + cells.map((cell) => cell.padStart(14)).join(''));
}
