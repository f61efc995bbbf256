/**
 * Loaded into each process of the cluster before keelson (`node --require`), which knows nothing of
 * it. Dials lead to the harness's links, the wall clock can be off, syncs of the log can be slow or
 * fail: whatever the process's file says just now (`conditions.ts`). Needs neither root nor a
 * compiler.
 */
import fs from 'node:fs';
import threads, { type WorkerOptions } from 'node:worker_threads';
import { redirectDials } from '../../runtime/faults/redirect-dials';
import type { Conditions } from './conditions';

/** The file is read again when what is known of it is older. */
const FRESH_MS = 50;

const path = process.env['KEELSON_CONDITIONS'] ?? '';
let known = read();
let knownSinceMs = performance.now();

function read(): Conditions {
  return JSON.parse(fs.readFileSync(path, 'utf8')) as Conditions;
}

function conditions(freshMs = FRESH_MS): Conditions {
  const nowMs = performance.now();
  if (nowMs - knownSinceMs > freshMs) {
    known = read();
    knownSinceMs = nowMs;
  }
  return known;
}

function linkPort(address: string): number | undefined {
  // A member may have joined a moment ago.
  return conditions().ports[address] ?? conditions(0).ports[address];
}

function hookClock(): void {
  const { now } = Date;
  Date.now = () => now() + conditions().clockOffsetMs;
}

/** Bytes for the log that are on no disk yet. */
interface HeldWrite {
  readonly bytes: Uint8Array;
  readonly position: number;
}

/**
 * What is written to a slow or broken disk is there only after its sync, as a page cache may have
 * it: a process that is killed before has never written it.
 */
function hookLog(): void {
  const { fdatasyncSync, writeSync } = fs;
  const nobody = new Int32Array(new SharedArrayBuffer(4));
  let held: HeldWrite[] = [];
  const write = (
    fd: number,
    data: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): number => {
    const { syncDelayMs, isSyncFailing } = conditions();
    if (held.length === 0 && syncDelayMs === 0 && !isSyncFailing) {
      return writeSync(fd, data, offset, length, position);
    }
    held.push({ bytes: data.slice(offset, offset + length), position });
    return length;
  };
  const sync = (fd: number): void => {
    const { syncDelayMs, isSyncFailing } = conditions();
    if (syncDelayMs > 0) Atomics.wait(nobody, 0, 0, syncDelayMs);
    const writes = held;
    held = [];
    if (isSyncFailing) {
      throw Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' });
    }
    for (const { bytes, position } of writes) {
      for (let done = 0; done < bytes.length;) {
        done += writeSync(fd, bytes, done, bytes.length - done, position + done);
      }
    }
    fdatasyncSync(fd);
  };
  Object.assign(fs, { fdatasyncSync: sync, writeSync: write });
}

/** The log is written by a thread of its own, which would start without this hook. */
function hookThreads(): void {
  const { Worker } = threads;
  class HookedWorker extends Worker {
    constructor(code: string | URL, options: WorkerOptions = {}) {
      super(code, { ...options, execArgv: ['--require', __filename] });
    }
  }
  Object.assign(threads, { Worker: HookedWorker });
}

if (threads.isMainThread) {
  redirectDials(linkPort);
  hookClock();
  hookThreads();
} else hookLog();
