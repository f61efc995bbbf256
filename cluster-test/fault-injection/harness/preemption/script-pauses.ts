/**
 * Pauses a JavaScript thread at random, before and after everything by which it can reach another
 * thread, a process or a disk. A scheduler may do the same, but rarely does.
 *
 * After a pause, the same function rests for a multiple of its length. So frequent calls cannot
 * stall the thread, and a rare call gets as much delay as they do.
 */
import fs from 'node:fs';
import { isMainThread, MessagePort, threadId, Worker } from 'node:worker_threads';
import { SeededRandom } from '../../../../base/ports/random';

/** A point pauses with a chance of one in this many, unless its function is resting. */
const ODDS = 2;
/** The lengths of pauses are log-uniform between these. */
const SHORTEST_MS = 1;
const LONGEST_MS = 80;
/** The main thread sends the heartbeats. If it paused as much, the cluster would only vote. */
const REST_FACTOR = isMainThread ? 6 : 2;

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Wraps the primitives of this thread. `seedNow` returns 0 while there are to be no pauses. */
export function installPauses(seedNow: () => number): void {
  const { wait } = Atomics;
  const neverNotified = new Int32Array(new SharedArrayBuffer(4));
  let stream = { seed: 0, random: new SeededRandom('') };
  const wrap = (method: Method): Method => {
    let restsUntilMs = 0;
    const maybePause = (): void => {
      const seed = seedNow();
      if (seed === 0 || performance.now() < restsUntilMs) return;
      if (seed !== stream.seed) stream = { seed, random: new SeededRandom(`${seed}/${threadId}`) };
      if (stream.random.below(ODDS) !== 0) return;
      const pauseMs = SHORTEST_MS * (LONGEST_MS / SHORTEST_MS) ** stream.random.unit();
      const startMs = performance.now();
      wait(neverNotified, 0, 0, pauseMs);
      // On busy cores, a pause takes much longer than planned.
      restsUntilMs = startMs + (performance.now() - startMs) * (1 + REST_FACTOR);
    };
    return function (...args) {
      maybePause();
      const result = method.apply(this, args);
      maybePause();
      return result;
    };
  };
  const primitives: readonly (readonly [owner: object, names: readonly string[]])[] = [
    [Atomics, Object.getOwnPropertyNames(Atomics)],
    [MessagePort.prototype, ['postMessage', 'close']],
    [Worker.prototype, ['postMessage', 'terminate']],
    [process, ['send', 'kill']],
    [fs, ['writeSync', 'writevSync', 'fsyncSync', 'fdatasyncSync']],
  ];
  for (const [owner, names] of primitives) {
    for (const name of names) {
      const method: unknown = Reflect.get(owner, name);
      if (typeof method === 'function') Reflect.set(owner, name, wrap(method as Method));
    }
  }
}
