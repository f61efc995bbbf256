/** Runs a helper in a thread, for a program that cannot start a process. */
import { once } from 'node:events';
import type { ResourceLimits } from 'node:worker_threads';
import { describeWithCauses } from '../../../thrown';
import { systemCode } from '../../errors';
import { postCopy } from '../../thread/post-copy';
import { requireNative } from '../../package-info';
import { startThread } from '../inheritance';
import { IN_PROGRAM, type HelperEnding, type Running } from './contract';

const LEVEL = 'classic-level/binding';

const FIND_BINARY = `
  const { parentPort, workerData: [from, name] } = require('node:worker_threads');
  require('node:module').createRequire(from)(name);
  parentPort.postMessage(Object.keys(require.cache).find((path) => path.endsWith('.node')));`;

/** The settings of a helper's thread. */
export interface ThreadOptions {
  readonly threadLimits?: () => ResourceLimits;
}

/** Resolves once the thread takes bytes. */
export async function startInThread(script: string, options: ThreadOptions): Promise<Running> {
  await keepLevelLoaded(script);
  const resourceLimits = options.threadLimits?.() ?? {};
  const worker = startThread(script, { resourceLimits, workerData: IN_PROGRAM });
  let error = new Error('its thread was stopped');
  worker.on('error', (cause) => {
    error = new Error(`its thread has crashed: ${describeWithCauses(cause)}`, { cause });
  });
  return {
    ended: new Promise<HelperEnding>((resolve) => worker.once('exit', () => resolve({ error }))),
    write: (bytes) => postCopy(worker, bytes),
    listen: (onBytes) =>
      void worker.on('message', (it: Uint8Array) => onBytes(Buffer.from(it.buffer))),
    end: () => worker.postMessage(null),
    kill: () => void worker.terminate(),
  };
}

/** Node unloads an addon with the last thread that loaded it, but LevelDB's own thread runs on. */
async function keepLevelLoaded(from: string): Promise<void> {
  try {
    requireNative(LEVEL);
  } catch (error) {
    if (systemCode(error) !== 'ERR_ACCESS_DENIED') throw error;
    // The addon's loader looks for a file in /etc, which the permission model allows only a thread.
    const thread = startThread(FIND_BINARY, { eval: true, workerData: [from, LEVEL] });
    const [binary] = (await once(thread, 'message')) as [string];
    requireNative(binary);
  }
}
