/** One round of measurements of one embedded store. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { builtPath } from '../../base/node/package-info';
import { familyOf } from '../../testing/command/process-table';
import { proportionalBytes } from '../harness/process-usage';
import { median } from '../test-kit/measure';
import { diskMib, type Project } from './install';
import type { StoreModule } from './stores';
import type { Task } from './subject';

/** A column of the table. */
export interface Side {
  readonly name: string;
  readonly module: StoreModule;
  readonly project: Project;
  /** Whether another process has opened the store first, and stays idle. */
  readonly isGuest?: boolean;
}

/** The title of each figure. */
export const ROWS = {
  installedMib: 'installed, MiB',
  packages: 'installed packages',
  emptyKib: 'empty store on disk, KiB',
  firstStartMs: 'import to first read, first run after an install, ms',
  startMs: 'import to first read, empty, ms',
  fullStartMs: 'import to first read, 100,000 keys, ms',
  openMib: 'memory after the first read, MiB',
  usedMib: 'memory after the sets and gets, MiB',
  sets: 'synced sets/s, one at a time',
  sets64: 'synced sets/s, 64 in flight',
  gets: 'gets/s, one at a time',
  listMs: 'list of 100,000 keys, ms',
  increments: 'increments/s of one counter, four processes with 8 in flight each',
} as const;

/** The figures of one round. */
export type Sample = Readonly<Record<keyof typeof ROWS, number>>;

interface Subject {
  readonly startMs: number;
  readonly memoryMib: () => number;
  readonly run: (task: Task) => Promise<number>;
  readonly close: () => Promise<unknown>;
}

/** Measures a new store in an empty folder. Its processes are killed when `signal` aborts. */
export async function measure(side: Side, folder: string, signal: AbortSignal): Promise<Sample> {
  const open = (env = {}): Promise<Subject> => startSubject(side, folder, signal, env);
  const start = async (env = {}): Promise<number> => {
    const subject = await open(env);
    await subject.close();
    return subject.startMs;
  };
  const usualStart = async (): Promise<number> =>
    median([await start(), await start(), await start()]);

  const { installedMib, packages, removeCaches } = side.project;
  const host = side.isGuest === true ? await open() : undefined;
  removeCaches();
  const firstStartMs = await start({ NODE_DISABLE_COMPILE_CACHE: '1' });
  const sizes = { installedMib, packages, emptyKib: diskMib(folder) * 1024 };
  const startMs = await usualStart();

  const subject = await open();
  const rates = {
    openMib: subject.memoryMib(),
    sets: await subject.run('set'),
    sets64: await subject.run('set64'),
    gets: await subject.run('get'),
    usedMib: subject.memoryMib(),
    increments: await counterRate(subject, [await open(), await open(), await open()]),
  };
  await subject.run('fill');
  const listMs = await subject.run('list');
  await subject.close();

  const fullStartMs = await usualStart();
  await host?.close();
  return { ...sizes, ...rates, firstStartMs, startMs, fullStartMs, listMs };
}

/** Has all processes increment one counter, closes the others, and checks the total. */
async function counterRate(first: Subject, others: readonly Subject[]): Promise<number> {
  const startMs = performance.now();
  const counts = await Promise.all([first, ...others].map(({ run }) => run('increment')));
  const seconds = (performance.now() - startMs) / 1000;
  for (const { close } of others) await close();
  const total = counts.reduce((sum, count) => sum + count);
  const stored = await first.run('count');
  if (stored !== total) throw new Error(`The counter is ${stored} after ${total} increments`);
  return total / seconds;
}

async function startSubject(
  { name, module, project }: Side,
  folder: string,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv,
): Promise<Subject> {
  const options = { cwd: project.folder, execArgv: [], env: { ...process.env, ...env }, signal };
  const child = fork(builtPath('bench/library/subject.ts'), [module, join(folder, 'db')], options);
  const exited = once(child, 'exit');
  const response = async (): Promise<number> => {
    const message = await Promise.race([once(child, 'message'), exited.then(() => undefined)]);
    if (message === undefined) throw new Error(`A process of ${name} has failed`);
    return Number(message[0]);
  };
  return {
    startMs: await response(),
    memoryMib: () =>
      familyOf(child.pid ?? 0).reduce((sum, pid) => sum + proportionalBytes(pid), 0) / 2 ** 20,
    run(task) {
      child.send(task);
      return response();
    },
    close() {
      child.disconnect();
      return exited;
    },
  };
}
