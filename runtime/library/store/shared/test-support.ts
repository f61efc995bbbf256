/** Processes that share a directory, for tests that kill and pause them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../../base/node/package-info';
import { storeError, type StoreErrorCode } from '../../../../store';
import type { DurableOptions } from '../open-options';

/** Evaluates each expression with `store` and `args` in scope. */
const PROGRAM = `
  const opened = require('keelson/store').openStore(JSON.parse(process.argv[1]));
  process.on('disconnect', () => process.exit());
  process.on('message', async ({ id, expression, args }) => {
    const store = await opened;
    try {
      process.send({ id, value: await eval('(async () => ' + expression + ')()') });
    } catch (error) {
      if (!require('keelson/store').isStoreError(error)) throw error;
      process.send({ id, code: error.code, message: error.message });
    }
  });`;

interface Reply {
  readonly id: number;
  readonly value?: unknown;
  readonly code?: StoreErrorCode;
  readonly message?: string;
}

/** A process with the store open. */
export interface SharingProcess {
  readonly pid: number;
  /** If the process dies first, it rejects as a request with an unknown outcome does. */
  readonly ask: <T>(expression: string, ...args: unknown[]) => Promise<T>;
  /** Signals the process and its member, as a terminal does. */
  readonly signal: (signal: NodeJS.Signals) => void;
  /** Rejects if the process had ended by itself. */
  readonly kill: () => Promise<void>;
}

/** Starts a process that opens `options.directory` as shared. */
export function startSharing(options: DurableOptions): SharingProcess {
  const args = ['-e', PROGRAM, JSON.stringify({ ...options, shared: true })];
  const child = spawn(process.execPath, args, {
    cwd: packageRoot(),
    detached: true,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    serialization: 'advanced',
  });
  const exited = once(child, 'exit');
  const pending = new Map<number, (reply: Reply) => void>();
  const lost = { id: 0, code: 'STORE_CONNECTION_LOST', message: 'The process has ended' } as const;
  let lastId = 0;
  child.on('message', (reply: Reply) => pending.get(reply.id)?.(reply));
  void exited.then(() => pending.forEach((settle) => settle(lost)));
  return {
    pid: child.pid ?? 0,
    ask: async <T>(expression: string, ...args: unknown[]) => {
      const id = ++lastId;
      const reply = await new Promise<Reply>((resolve) => {
        pending.set(id, resolve);
        child.send({ id, expression, args }, (error) => error && resolve(lost));
      });
      pending.delete(id);
      if (reply.code !== undefined) throw storeError(reply.code, reply.message ?? '');
      return reply.value as T;
    },
    signal: (signal) => void process.kill(-Number(child.pid), signal),
    kill: async () => {
      child.kill('SIGKILL');
      await exited;
      if (child.signalCode !== 'SIGKILL') throw new Error(`Process ${child.pid} ended by itself`);
    },
  };
}

/** The process id in the directory's lock file. */
export function hostOf(directory: string): number {
  return Number(/process (\d+)/.exec(readFileSync(join(directory, 'lock'), 'utf8'))?.[1]);
}
