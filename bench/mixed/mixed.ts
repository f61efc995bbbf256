/**
 * `npm run bench -- mixed`: each kind of read on an idle server, and then beside writes. A read
 * of many trips through the event loop looks fast alone, but waits for the writes in each trip.
 */
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { Workspace } from '../../cluster-test/launch/workspace';
import { startApiCluster } from '../harness/api-cluster';
import { asEtcd, sidesOf, type Build, type ClusterRun } from '../harness/builds';
import {
  formatRatio,
  formatValue,
  printCells,
  printColumns,
  printMachine,
} from '../harness/comparison';
import { runAtRate, runLoad } from '../harness/workload';
import { startKubeApiserver } from '../kubernetes/kube-apiserver';
import { USER } from '../kubernetes/measure';
import { apiSubject } from './api-subject';
import { rangeReads, startStoreSubject, wholeReads } from './store-subjects';
import type { PrepareReads } from './store-subjects';
import type { MixedSubject } from './subject';

interface Part {
  readonly peer: string;
  /** Starts a build of keelson, or else the peer. */
  readonly start: (members: number, side?: Build) => Promise<MixedSubject>;
  /** The writes that find the best rate. */
  readonly burst: { readonly inFlight: number; readonly requests: number };
}

/** The median times of a read, in milliseconds. */
interface Times {
  readonly idle: number;
  readonly besideWrites: number;
  /** How many of those writes failed. */
  readonly failures: number;
}

/** The groups of reads. Each has new servers. */
export const MIXED_PARTS = {
  ranges: storePart(rangeReads),
  whole: storePart(wholeReads),
  api: { peer: 'kube-apiserver', start: startApi, burst: { inFlight: 20, requests: 1_000 } },
} as const satisfies Record<string, Part>;

/** The processes that compete for each core, in the two tables of a part. */
const LOOPS_PER_CORE = { quiet: 0, busy: 2 } as const;

/** Prints two tables for each part, and returns the exit code. `rows` tests "CORES: READ". */
export async function benchMixed(
  parts: readonly (keyof typeof MIXED_PARTS)[],
  { members, seconds, beside }: ClusterRun,
  rows: RegExp,
): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH.');
    return 2;
  }
  printMachine();
  console.log(`etcd ${version}. A cell gives the time when idle, and then beside writes.`);
  console.log("The ratios divide the last side's time beside writes, so lower is better.");
  const sides = sidesOf(beside);
  for (const key of parts) {
    if (key === 'api' && spawnSync('kube-apiserver', ['--version']).status !== 0) {
      console.error('Skipped the part api, which needs kube-apiserver on PATH.');
      continue;
    }
    const part = MIXED_PARTS[key];
    const subjects = new Map([[part.peer, await part.start(members)]]);
    for (const side of sides) subjects.set(side.name, await part.start(members, side));
    const known = Object.keys([...subjects.values()].at(-1)?.reads ?? {});
    const tables = Object.entries(LOOPS_PER_CORE).map(([cores, loops]) => {
      const titles = known.filter((title) => rows.test(`${cores}: ${title}`));
      return { title: `${cores} cores`, loops, titles };
    });
    for (const { write, reads } of subjects.values()) {
      await runLoad(write, part.burst);
      for (const [title, read] of Object.entries(reads)) {
        const isWanted = tables.some(({ titles }) => titles.includes(title));
        if (isWanted) await medianMs(read, seconds / 2);
      }
    }
    for (const table of tables.filter(({ titles }) => titles.length > 0)) {
      await besideLoops(table.loops, () => printTable(table, part, subjects, seconds));
    }
    await Promise.all([...subjects.values()].map((subject) => subject.close()));
  }
  return 0;
}

/** All sides get the same writes, at half of the last side's best rate. */
async function printTable(
  { title, titles }: { readonly title: string; readonly titles: readonly string[] },
  { burst }: Part,
  subjects: ReadonlyMap<string, MixedSubject>,
  seconds: number,
): Promise<void> {
  let rate = 0;
  // The bursts also keep the stores equally large.
  for (const { write } of subjects.values()) {
    const burstRun = await runLoad(write, burst);
    rate = burstRun.operations / burstRun.seconds / 2;
  }
  const names = [...subjects.keys()];
  const ratios = ['idle', ...names.slice(0, -1)].map((name) => `to ${name}`);
  console.log();
  printColumns([`${title}, ${formatValue(rate)} writes/s`, ...names, ...ratios]);
  for (const read of titles) {
    const row: (Times | undefined)[] = [];
    for (const [name, subject] of subjects) {
      const times = await measure(subject, read, rate, seconds);
      if (times?.failures) console.error(`${name}: ${times.failures} writes failed.`);
      row.push(times);
    }
    printRow(read, row);
  }
}

/** Undefined if the subject lacks the read. */
async function measure(
  { reads, write }: MixedSubject,
  title: string,
  rate: number,
  seconds: number,
): Promise<Times | undefined> {
  const read = reads[title];
  if (read === undefined) return undefined;
  const idle = await medianMs(read, seconds);
  const stop = new AbortController();
  const [besideWrites, failures] = await Promise.all([
    medianMs(read, seconds).finally(() => stop.abort()),
    runAtRate(write, rate, stop.signal),
  ]);
  return { idle, besideWrites, failures };
}

async function medianMs(read: () => Promise<void>, seconds: number): Promise<number> {
  return (await runLoad(read, { inFlight: 1, seconds })).medianMs;
}

function printRow(title: string, row: readonly (Times | undefined)[]): void {
  const cells = row.map(
    (times) => times && `${formatValue(times.idle)}, ${formatValue(times.besideWrites)} ms`,
  );
  const { idle = NaN, besideWrites = NaN } = row.at(-1) ?? {};
  const divisors = [idle, ...row.slice(0, -1).map((times) => times?.besideWrites ?? NaN)];
  const ratios = divisors.map((divisor) => formatRatio(besideWrites / divisor));
  printCells([title, ...cells, ...ratios]);
}

async function besideLoops(loopsPerCore: number, work: () => Promise<void>): Promise<void> {
  const workspace = new Workspace('loops');
  for (let i = 0; i < loopsPerCore * availableParallelism(); i++) {
    workspace.run(process.execPath, ['--eval', 'for (;;);']);
  }
  await work().finally(() => workspace.close());
}

function storePart(prepare: PrepareReads): Part {
  return {
    peer: 'etcd',
    start: (members, side) => {
      const launch = side && asEtcd(side.command);
      return startStoreSubject(prepare, launch ?? { command: 'etcd' }, members);
    },
    burst: { inFlight: 100, requests: 10_000 },
  };
}

/** Both API servers have three members. */
async function startApi(_members: number, side?: Build): Promise<MixedSubject> {
  if (side === undefined) return apiSubject(await startKubeApiserver([USER]));
  return apiSubject(
    await startApiCluster([USER], { command: side.command, node: [process.execPath] }),
  );
}
