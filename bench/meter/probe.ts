/**
 * Preloaded into a server of any release, to count its main thread's work. Each connection to its
 * socket gets a {@link Reading}. Tracing turns the optimizing compiler off and allocates, so a
 * process either traces or counts bytes.
 */
import { Session, type Profiler } from 'node:inspector';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

/** The work since the previous reading. */
export interface Reading {
  readonly scripts?: readonly Profiler.ScriptCoverage[];
  readonly promises?: number;
  readonly heapBytes?: number;
  readonly fullCollections?: number;
}

/** The value of `KEELSON_PROBE`. */
export interface ProbeSettings {
  /** Where each process listens, under its id. */
  readonly directory: string;
  readonly isTraced: boolean;
}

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
  const { directory, isTraced } = JSON.parse(settings) as ProbeSettings;
  const read = isTraced ? trace() : countBytes();
  createServer((socket) => socket.end(JSON.stringify(read())))
    .listen(join(directory, String(process.pid)))
    .unref();
}
