/**
 * Preloaded into a server of any release, to count its main thread's work. Each connection to its
 * socket gets a {@link Reading}. Tracing turns the optimizing compiler off and allocates, and so
 * do the hooks that count trips. A process therefore counts only one kind of work.
 */
import { createHook } from 'node:async_hooks';
import { Session, type Profiler } from 'node:inspector';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

/** The work since the previous reading. */
export interface Reading {
  readonly scripts?: readonly Profiler.ScriptCoverage[];
  readonly promises?: number;
  readonly trips?: number;
  readonly heapBytes?: number;
  readonly fullCollections?: number;
}

/** The value of `KEELSON_PROBE`. */
export interface ProbeSettings {
  /** Where each process listens, under its id. */
  readonly directory: string;
  readonly mode: ProbeMode;
}

/** What a process counts. */
export type ProbeMode = 'trace' | 'trips' | 'bytes';

/** Jobs of LevelDB and the file system, and immediates: each ends in a later turn. */
const JOB_TYPES = /^(classic_level|FSREQ|Immediate)/;

function trace(): () => Reading {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.startPreciseCoverage', { callCount: true });
  let promises = 0;
  promiseHooks.onInit(() => (promises += 1));
  return () => {
    let reading: Reading = {};
    // A session with its own thread responds synchronously.
    session.post('Profiler.takePreciseCoverage', (_, { result }) => {
      reading = { promises, scripts: result.filter(({ url }) => !url.endsWith(__filename)) };
    });
    promises = 0;
    return reading;
  };
}

/**
 * Counts the longest chain of jobs in which each began after the one before had ended. Concurrent
 * jobs share a trip. On a busy server, a request waits for the other work once in each trip.
 */
function countTrips(): () => Reading {
  const tripOfJob = new Map<number, number>();
  let trips = 0;
  let tripsBefore = 0;
  createHook({
    init: (id, type) => {
      if (JOB_TYPES.test(type)) tripOfJob.set(id, trips + 1);
    },
    before: (id) => {
      trips = Math.max(trips, tripOfJob.get(id) ?? 0);
      tripOfJob.delete(id);
    },
  }).enable();
  return () => {
    const reading = { trips: trips - tripsBefore };
    tripsBefore = trips;
    return reading;
  };
}

function countBytes(): () => Reading {
  const collections = new GCProfiler();
  collections.start();
  let usedBefore = 0;
  return () => {
    let heapBytes = getHeapStatistics().used_heap_size - usedBefore;
    let fullCollections = 0;
    for (const { gcType, beforeGC, afterGC } of collections.stop().statistics) {
      if (gcType === 'MarkSweepCompact') fullCollections += 1;
      heapBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    }
    collections.start();
    usedBefore = getHeapStatistics().used_heap_size;
    return { heapBytes, fullCollections };
  };
}

const settings = process.env['KEELSON_PROBE'];
if (isMainThread && settings !== undefined) {
  const { directory, mode } = JSON.parse(settings) as ProbeSettings;
  const read = { trace, trips: countTrips, bytes: countBytes }[mode]();
  createServer((socket) => socket.end(JSON.stringify(read())))
    .listen(join(directory, String(process.pid)))
    .unref();
}
