/** The first steps of a helper, before it loads its bundle. */
import { writeSync } from 'node:fs';
import { isMainThread, workerData } from 'node:worker_threads';
import type * as Denial from '../../disk/denial';
import type * as Inheritance from '../inheritance';
import { keepNextTickFast } from '../next-tick';
import { ignoreStraySignals } from '../stray-signals';
import { GROUP_SIGNALS, IN_PROGRAM, PIPE_DESCRIPTOR } from './contract';

/** Sets the process up, and calls `run` in a thread that may sync files. */
export function beginHelper(run: () => void): void {
  if (!isMainThread) {
    run();
    return;
  }
  for (const signal of GROUP_SIGNALS) process.on(signal, () => undefined);
  ignoreStraySignals();
  // eslint-disable-next-line keelson/no-blocking-file-call -- an empty socket, before it serves
  writeSync(PIPE_DESCRIPTOR, '!');
  keepNextTickFast();
  /* eslint-disable @typescript-eslint/no-require-imports -- keeps startup short */
  // Node.js passes its permission model on to a child, where only another thread may sync.
  if ('permission' in process && !(require('../../disk/denial') as typeof Denial).maySync()) {
    const [, script = '', ...argv] = process.argv;
    (require('../inheritance') as typeof Inheritance).startThread(script, { argv });
  } else run();
  /* eslint-enable @typescript-eslint/no-require-imports */
}

/** The ID of the program's process, unless this helper is a thread of it. */
export function programId(): number | undefined {
  return workerData === IN_PROGRAM ? undefined : Number(process.argv[2]);
}
