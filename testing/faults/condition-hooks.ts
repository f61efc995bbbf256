/**
 * Runs in each cluster process (`node --require`), without keelson's knowledge. It offsets the wall
 * clock, and delays or fails syncs of the log, as the process's conditions file currently says
 * (`conditions.ts`). It needs neither root nor a compiler.
 */
import fs from 'node:fs';
import threads, { type WorkerOptions } from 'node:worker_threads';
import { CONDITIONS_VARIABLE, FRESH_MS, type Conditions } from './conditions';

const path = process.env[CONDITIONS_VARIABLE] ?? '';
let known = read();
let knownSinceMs = performance.now();

function read(): Conditions {
  return JSON.parse(fs.readFileSync(path, 'utf8')) as Conditions;
}

/** The current conditions of this process. */
export function conditions(): Conditions {
  const nowMs = performance.now();
  if (nowMs - knownSinceMs > FRESH_MS) {
    knownSinceMs = nowMs;
    try {
      known = read();
    } catch (error) {
      // A lack of descriptors must not fail the call that this hook has replaced.
      if ((error as NodeJS.ErrnoException).code !== 'EMFILE') throw error;
    }
  }
  return known;
}

function hookClock(): void {
  const { now } = Date;
  Date.now = () => now() + conditions().clockOffsetMs;
}

/** A broken disk drops writes, and reports that at the next sync, as Linux does. */
function hookLog(): void {
  const { fdatasyncSync, writeSync } = fs;
  const neverNotified = new Int32Array(new SharedArrayBuffer(4));
  let hasDropped = false;
  const write = (
    fd: number,
    data: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): number => {
    hasDropped ||= conditions().isSyncFailing;
    return hasDropped ? length : writeSync(fd, data, offset, length, position);
  };
  const sync = (fd: number): void => {
    const startMs = performance.now();
    const leftMs = (): number => startMs + conditions().syncDelayMs - performance.now();
    // In slices, so that the end of the fault also ends a long delay.
    while (leftMs() > 0) Atomics.wait(neverNotified, 0, 0, Math.min(leftMs(), FRESH_MS));
    if (conditions().isSyncFailing || hasDropped) {
      hasDropped = false;
      throw Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' });
    }
    fdatasyncSync(fd);
  };
  Object.assign(fs, { fdatasyncSync: sync, writeSync: write });
}

/** The log is written by a worker thread, which would otherwise start without this hook. */
function hookThreads(preload: string): void {
  const { Worker } = threads;
  class HookedWorker extends Worker {
    constructor(code: string | URL, options: WorkerOptions = {}) {
      super(code, { ...options, execArgv: ['--require', preload] });
    }
  }
  Object.assign(threads, { Worker: HookedWorker });
}

/** Installs the hooks of this thread. `preload` is the calling file, which new threads load too. */
export function hookConditions(preload: string): void {
  if (threads.isMainThread) {
    hookClock();
    hookThreads(preload);
  } else hookLog();
}
