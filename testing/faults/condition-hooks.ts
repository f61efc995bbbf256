/**
 * Preloaded into each cluster process (`node --require`), without keelson's knowledge. It offsets
 * the wall clock, pauses threads, and delays or fails syncs of the log, as the process's conditions
 * file currently says (`conditions.ts`). It also gives a replica its thresholds, and records the
 * marks that it reaches. It needs neither root nor a compiler.
 */
import fs from 'node:fs';
import threads, { type WorkerOptions } from 'node:worker_threads';
import type { Harness } from '../../runtime/replica/harness';
import type { StoreTuning } from '../../store/tuning';
import type { Conditions } from './conditions';
import { installPauses } from '../../cluster-test/fault-injection/harness/preemption/script-pauses';

/** Maximum age of the cached conditions. */
const FRESH_MS = 50;

const path = process.env['KEELSON_CONDITIONS'] ?? '';
let known = read();
let knownSinceMs = performance.now();

function read(): Conditions {
  return JSON.parse(fs.readFileSync(path, 'utf8')) as Conditions;
}

function conditions(): Conditions {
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
    const { syncDelayMs, isSyncFailing } = conditions();
    if (syncDelayMs > 0) Atomics.wait(neverNotified, 0, 0, syncDelayMs);
    if (isSyncFailing || hasDropped) {
      hasDropped = false;
      throw Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' });
    }
    fdatasyncSync(fd);
  };
  Object.assign(fs, { fdatasyncSync: sync, writeSync: write });
}

/** The log is written by a worker thread, which would otherwise start without this hook. */
function hookThreads(): void {
  const { Worker } = threads;
  class HookedWorker extends Worker {
    constructor(code: string | URL, options: WorkerOptions = {}) {
      super(code, { ...options, execArgv: ['--require', __filename] });
    }
  }
  Object.assign(threads, { Worker: HookedWorker });
}

/** The file is opened now, because the process may run out of descriptors. */
function hookStore(): void {
  const { KEELSON_TUNING: tuning, KEELSON_MARKS: marks } = process.env;
  if (tuning === undefined || marks === undefined) return;
  const file = fs.openSync(marks, 'a');
  const reached = new Set<string>();
  const onMark = (name: string): void => {
    if (reached.has(name)) return;
    reached.add(name);
    fs.writeSync(file, `${name}\n`);
  };
  const harness: Harness = { tuning: JSON.parse(tuning) as Partial<StoreTuning>, onMark };
  Reflect.set(globalThis, Symbol.for('keelson.harness'), harness);
}

installPauses(() => conditions().pauseSeed);
if (threads.isMainThread) {
  hookClock();
  hookThreads();
  hookStore();
} else hookLog();
