/**
 * Whether LevelDB can hold up the log (R91). The log has a thread of its own; LevelDB reads on
 * libuv's pool. First one process with both: syncs of the log, quiet and while every thread of the
 * pool reads, next to the same write through the pool. Then three replicas under the same flood:
 * spurious elections.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { installNativeCrc32, RealClock, RealDisk, systemRandom } from '../../base/node';
import { utf8 } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { openWal, type HardState, type Index, type Term, type Wal } from '../../raft';
import type { KvEngine } from '../../store/engine';
import { openLevelEngine } from '../../store/engine/level-engine';
import type { KvClient } from '../../store/wire';
import type { FaultCluster, FaultMember } from './fault-cluster';
import { FaultLoad, pause } from './fault-load';
import { startFaultKeelson } from './fault-keelson';
import { waitFor } from '../../cluster-test/harness/processes';
import type { RaftBenchOptions } from './options';

const ENTRY = new Uint8Array(300).fill(0x61);
const MEASURE_MS = 5_000;
/** Readers of LevelDB at once: four for each of the pool's threads. */
const READERS = 16;
/** Reads at once at each member of the cluster. */
const LISTS = 4;
/** Few and large: to walk over them is work for the pool, and next to none for the event loop. */
const KEYS = 256;
const VALUE_BYTES = 256 * 1024;
const STEP_KEYS = 16;
/** The first spare segment is built meanwhile. */
const SETTLE_MS = 3_000;
const CLUSTER_MINUTES_MAX = 1;
const KEYS_ONLY = { keysOnly: true };

/** Measures and prints. */
export async function benchWalFlood(options: RaftBenchOptions): Promise<void> {
  installNativeCrc32();
  await benchOneProcess();
  await benchCluster(Math.min(options.minutes, CLUSTER_MINUTES_MAX));
}

async function benchOneProcess(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-flood-'));
  const disk = new RealDisk(directory);
  const engine = await openLevelEngine({ directory: join(directory, 'state') });
  const wal = await openWal({
    disk,
    directory: 'wal',
    clusterId: '00000000000000c1',
    memberId: '00000000000000a1',
    clock: new RealClock(),
    random: systemRandom().random,
    logger: nullLogger,
  });
  try {
    await fill(engine);
    await pause(SETTLE_MS);
    const save = logWriter(wal);
    const pooled = await poolWriter(disk);
    report('WAL thread, idle', await measure(save));
    report('thread pool, idle', await measure(pooled));
    const flood = new Flood(engine);
    report('WAL thread, LevelDB flooded', await measure(save));
    report('thread pool, LevelDB flooded', await measure(pooled));
    const reads = await flood.stop();
    console.log(`  LevelDB: ${String(READERS)} readers, ${reads.toFixed(0)} entries of 256 KiB/s`);
  } finally {
    await wal.close();
    await engine.close();
    await disk.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function fill(engine: KvEngine): Promise<void> {
  const random = new SeededRandom('flood');
  for (let i = 0; i < KEYS; i++) {
    const batch = engine.batch();
    batch.put(keyOf(i), random.bytes(VALUE_BYTES));
    await batch.write({ sync: true });
  }
  await engine.flush();
}

/** Saves one entry; resolves when it is durable. */
function logWriter(wal: Wal): () => Promise<void> {
  let index = 0;
  const state = (): HardState => ({ term: 1 as Term, vote: undefined, commitIndex: 0 as Index });
  return () =>
    new Promise((resolve) => {
      index += 1;
      const entry = {
        index: index as Index,
        term: 1 as Term,
        kind: 'normal' as const,
        data: ENTRY,
      };
      wal.save({ hardState: state(), entries: [entry], mustSync: true, onDurable: resolve });
    });
}

/** The same as a program without a thread of its own would do it. */
async function poolWriter(disk: RealDisk): Promise<() => Promise<void>> {
  const file = await disk.open('pooled', { create: true });
  await file.writeAt(0, new Uint8Array(16 * 1024 * 1024));
  await file.sync();
  const bytes = new Uint8Array(512).fill(0x61);
  let at = 0;
  return async () => {
    await file.writeAt(at, bytes);
    await file.sync();
    at = (at + bytes.length) % (16 * 1024 * 1024);
  };
}

async function measure(write: () => Promise<void>): Promise<readonly number[]> {
  const samples: number[] = [];
  for (const endMs = performance.now() + MEASURE_MS; performance.now() < endMs;) {
    const beganMs = performance.now();
    await write();
    samples.push(performance.now() - beganMs);
  }
  return samples.sort((a, b) => a - b);
}

function report(what: string, sorted: readonly number[]): void {
  const at = (share: number): string =>
    (sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? NaN).toFixed(2);
  console.log(
    `  ${what}: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms ` +
      `(${String(sorted.length)} syncs of one entry of 300 B)`,
  );
}

/** Scans of LevelDB, as many at once as keep every thread of the pool busy. */
class Flood {
  readonly #readers: Promise<void>[];
  readonly #beganMs = performance.now();
  readonly #random = new SeededRandom('flood');
  #entries = 0;
  #isRunning = true;

  constructor(engine: KvEngine) {
    this.#readers = Array.from({ length: READERS }, () => this.#read(engine));
  }

  /** Ends it; entries read in a second. */
  async stop(): Promise<number> {
    this.#isRunning = false;
    const seconds = (performance.now() - this.#beganMs) / 1_000;
    await Promise.all(this.#readers);
    return this.#entries / seconds;
  }

  async #read(engine: KvEngine): Promise<void> {
    while (this.#isRunning) {
      const from = this.#random.below(KEYS);
      const iterator = engine.iterate({ start: keyOf(from), end: utf8('/floodx') }, KEYS_ONLY);
      for (;;) {
        const entries = await iterator.next(STEP_KEYS);
        this.#entries += entries.length;
        if (entries.length === 0) break;
      }
      await iterator.close();
    }
  }
}

function keyOf(number: number): Uint8Array {
  return utf8(`/flood/${String(number).padStart(8, '0')}`);
}

async function termOf(cluster: FaultCluster): Promise<number> {
  let term = 0;
  await waitFor('a member leads', async () => ({ term } = await cluster.leader()));
  return term;
}

async function benchCluster(minutes: number): Promise<void> {
  const cluster = await startFaultKeelson('up');
  const load = new FaultLoad(cluster, { inFlight: 50, isProbing: false });
  let isRunning = true;
  let lists = 0;
  const read = async (client: KvClient): Promise<void> => {
    while (isRunning) {
      // A member that is busy may refuse: the flood goes on.
      await client
        .list(range, { limit: 2_000, serializable: true })
        .then(() => (lists += 1))
        .catch(() => pause(10));
    }
  };
  const range = { start: utf8('/'), end: utf8('0') };
  const readers: Promise<void>[] = [];
  try {
    await load.flows(20_000);
    load.forget();
    await pause(MEASURE_MS);
    const quiet = [load.latencyMs(0.5), load.latencyMs(0.99)];
    for (const member of cluster.members) {
      const { client } = member as FaultMember & { readonly client: KvClient };
      for (let i = 0; i < LISTS; i++) readers.push(read(client));
    }
    const before = await termOf(cluster);
    load.forget();
    await pause(minutes * 60_000);
    const [p50, p99] = [load.latencyMs(0.5), load.latencyMs(0.99)];
    const elections = (await termOf(cluster)) - before;
    console.log(
      `  ${cluster.name}: ${String(elections)} elections in ${String(minutes)} min under ` +
        `${String(LISTS)} lists of 2,000 keys at each member ` +
        `(${(lists / minutes / 60).toFixed(0)} lists/s); puts, 50 in flight: p50 ` +
        `${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms (without lists ` +
        `${quiet.map((ms) => ms.toFixed(1)).join(' and ')} ms)`,
    );
  } finally {
    isRunning = false;
    await Promise.all(readers);
    await load.stop();
    await cluster.close();
  }
}
