/**
 * `npm run bench -- chores`: how long another client waits during a store's chores, beside etcd.
 * Each side fills one member once, and each of its clusters grows from a copy of that store.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { Workspace } from '../../cluster-test/launch/workspace';
import type { Subject } from '../catch-up/member';
import { subjectsBeside } from '../catch-up/sides';
import type { Build } from '../harness/builds';
import { printMachine, type Runtime } from '../harness/comparison';
import { GrowingCluster } from '../sizes/growing';
import { keysOf } from '../sizes/model';
import { CHORES_PARTS } from './parts';
import { Probe } from './probe';
import { describeMembers, describeRow, printTables, type PlacedRow } from './table';
import { Trial, type TrialOptions } from './trial';

type Part = keyof typeof CHORES_PARTS;

/** The size of a run. */
export interface ChoresOptions extends Omit<TrialOptions, 'probe' | 'keys'> {
  readonly parts: readonly Part[];
  /** Every cluster is filled by itself, instead of growing from a copy. */
  readonly fillsEach: boolean;
  readonly gib: number;
  readonly memberCounts: readonly number[];
  /** Matches the names of the sides. */
  readonly sides: RegExp;
  /** Keeps the filled stores, which no run changes. */
  readonly directory: string | undefined;
  readonly beside: readonly Build[];
}

interface Run extends ChoresOptions, TrialOptions {
  readonly rows: PlacedRow[];
}

/** Prints the rows as they come, and then the tables. Returns the exit code. */
export async function benchChores(
  options: ChoresOptions,
  runtimes: readonly Runtime[],
): Promise<number> {
  const all = subjectsBeside(runtimes, options.beside);
  if (all === undefined) return 2;
  const subjects = all.filter(({ name }) => options.sides.test(name));
  if (subjects.length === 0) {
    console.error(`Invalid --sides: the sides are "${all.map(({ name }) => name).join('", "')}"`);
    return 2;
  }
  if (options.memberCounts.some((count) => ![1, 2, 3].includes(count))) {
    console.error(`Invalid --members ${options.memberCounts.join()}: 1, 2 or 3 is needed`);
    return 2;
  }
  const probe = await Probe.start();
  const run: Run = { ...options, probe, keys: keysOf(options.gib * 2 ** 30), rows: [] };
  try {
    for (const subject of subjects) await measureSide(subject, run);
  } finally {
    probe.close();
    printMachine(runtimes);
    printTables(run.rows);
  }
  return 0;
}

async function measureSide(subject: Subject, run: Run): Promise<void> {
  const workspace = new Workspace('chores');
  const order = Object.keys(CHORES_PARTS) as Part[];
  const parts = order.filter((part) =>
    part === 'fill' ? run.fillsEach : run.parts.includes(part),
  );
  const dataDir = join(workspace.directory, 'data');
  try {
    const directory = resolve(run.directory ?? workspace.directory);
    const filled = run.fillsEach ? undefined : await filledStore(subject, directory, run);
    for (const members of run.memberCounts) {
      if (filled !== undefined) {
        await cp(filled, dataDir, { recursive: true, preserveTimestamps: true });
        // Or the members' syncs would wait for the copy.
        await promisify(execFile)('sync');
      }
      await measureCluster(subject, { dataDir, members, parts }, run);
      await rm(dataDir, { recursive: true });
    }
  } finally {
    await workspace.close();
  }
}

/** The data directory of one full member. It gets its name only once it is complete. */
async function filledStore(subject: Subject, directory: string, run: Run): Promise<string> {
  const name = subject.name.replace(/, Node.*/, '').replaceAll(/[^\w.]+/g, '-');
  const path = join(directory, `chores-${name}-${run.gib}`);
  if (existsSync(path)) return path;
  const dataDir = `${path}.partial`;
  await mkdir(directory, { recursive: true });
  await rm(dataDir, { recursive: true, force: true });
  await measureCluster(subject, { dataDir, members: 1, parts: ['fill'] }, run);
  await rename(dataDir, path);
  return path;
}

async function measureCluster(
  subject: Subject,
  { dataDir, members, parts }: { dataDir: string; members: number; parts: readonly Part[] },
  run: Run,
): Promise<void> {
  console.log(`${subject.name}, ${describeMembers(members)}`);
  const cluster = await GrowingCluster.found(subject, dataDir);
  try {
    const trial = new Trial(cluster, run, subject.server[0] === 'etcd');
    while (cluster.members.length < members) await cluster.add();
    await trial.settle();
    for (const part of parts) {
      for await (const row of CHORES_PARTS[part](trial)) {
        const placed = { ...row, side: subject.name, members };
        run.rows.push(placed);
        console.log(describeRow(placed));
        if (part === 'fill' && row.error !== undefined) throw new Error(row.error);
      }
    }
  } finally {
    await cluster.close();
  }
}
