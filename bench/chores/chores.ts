/**
 * `npm run bench -- chores`: how long another client waits during a store's chores, beside etcd.
 * Each side fills one member once, and its cluster grows from a copy of that store.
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
import { printMachine } from '../harness/comparison';
import { GrowingCluster } from '../sizes/growing';
import { CHORES_PARTS, fillStore } from './parts';
import { Probe } from './probe';
import { describeMembers, describeRow, printTables, type PlacedRow } from './table';
import { Trial, type Row, type TrialOptions } from './trial';

type Part = keyof typeof CHORES_PARTS;
type Chore = (trial: Trial) => AsyncGenerator<Row>;

/** The size of a run. */
export interface ChoresOptions {
  readonly parts: readonly Part[];
  readonly gib: number;
  readonly members: number;
  /** Keeps the filled stores, which no run changes. */
  readonly directory: string | undefined;
  readonly beside: readonly Build[];
}

interface Run extends ChoresOptions, TrialOptions {
  readonly rows: PlacedRow[];
}

/** Prints the rows as they come, and then the tables. Returns the exit code. */
export async function benchChores(options: ChoresOptions): Promise<number> {
  const subjects = subjectsBeside(options.beside);
  if (subjects === undefined) return 2;
  if (![1, 2, 3].includes(options.members)) {
    console.error(`Invalid --members ${options.members}: 1, 2 or 3 is needed`);
    return 2;
  }
  const probe = await Probe.start();
  const run: Run = { ...options, probe, rows: [] };
  try {
    for (const subject of subjects) await measureSide(subject, run);
  } finally {
    probe.close();
    printMachine();
    printTables(run.rows);
  }
  return 0;
}

async function measureSide(subject: Subject, run: Run): Promise<void> {
  const workspace = new Workspace('chores');
  const order = Object.keys(CHORES_PARTS) as Part[];
  const chores = order.filter((part) => run.parts.includes(part)).map((part) => CHORES_PARTS[part]);
  const dataDir = join(workspace.directory, 'data');
  try {
    const directory = resolve(run.directory ?? workspace.directory);
    const filled = await filledStore(subject, directory, run);
    await cp(filled, dataDir, { recursive: true, preserveTimestamps: true });
    // Or the members' syncs would wait for the copy.
    await promisify(execFile)('sync');
    await measureCluster(subject, { dataDir, members: run.members, chores }, run);
  } finally {
    await workspace.close();
  }
}

/** The data directory of one full member. It gets its name only once it is complete. */
async function filledStore(subject: Subject, directory: string, run: Run): Promise<string> {
  const name = subject.name.replaceAll(/[^\w.]+/g, '-');
  const path = join(directory, `chores-${name}-${run.gib}`);
  if (existsSync(path)) return path;
  const dataDir = `${path}.partial`;
  await mkdir(directory, { recursive: true });
  await rm(dataDir, { recursive: true, force: true });
  await measureCluster(subject, { dataDir, members: 1, chores: [fillStore] }, run);
  await rename(dataDir, path);
  return path;
}

async function measureCluster(
  subject: Subject,
  { dataDir, members, chores }: { dataDir: string; members: number; chores: readonly Chore[] },
  run: Run,
): Promise<void> {
  console.log(`${subject.name}, ${describeMembers(members)}`);
  const cluster = await GrowingCluster.found(subject, dataDir);
  try {
    const trial = new Trial(cluster, run, subject.server[0] === 'etcd');
    while (cluster.members.length < members) await cluster.add();
    await trial.settle();
    for (const chore of chores) {
      for await (const row of chore(trial)) {
        const placed = { ...row, side: subject.name, members };
        run.rows.push(placed);
        console.log(describeRow(placed));
        if (chore === fillStore && row.error !== undefined) throw new Error(row.error);
      }
    }
  } finally {
    await cluster.close();
  }
}
