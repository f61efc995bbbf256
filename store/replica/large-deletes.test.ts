/**
 * Goal: large deletes look like small ones to clients, watches and other members (S9), and no
 * delete raises the quota alarm (S27).
 * Method: replicas on simulated time, with batch limits so small that a few keys are many.
 */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyRange, KvWatch, Operation, Revision, TxnKv } from '../kv';
import { META_KEYS, NAMESPACE } from '../mvcc';
import { SimReplicas, type SimMember } from '../test-support/sim-replicas';
import { readWatch } from '../test-support/watch-reader';
import { WHOLE_REVISION_BYTES_MAX } from '../watch';
import type { ReplicaConfig } from './replica-options';

t.setTimeout(300_000);

const SMALL = { tuning: { batchLimits: { keysMax: 8, bytesMax: 1e6 } } };
const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `a${100 + i}`);
const prefix = (text: string): KeyRange => ({ start: utf8(text), end: prefixRangeEnd(utf8(text)) });
const write = (kv: TxnKv, ...success: Operation[]) => kv.txn({ compare: [], success, failure: [] });
const deletion = (text: string): Operation => {
  return { kind: 'deleteRange', range: prefix(text), withPrevious: false };
};
const put = (key: string, value: Uint8Array = utf8('v')): Operation => {
  return { kind: 'put', key: utf8(key), value, leaseId: NO_ID, withPrevious: false };
};

async function setUp(t: Test, size: number, config: Partial<ReplicaConfig> = SMALL) {
  const cluster = new SimReplicas(t.name, size, config);
  await cluster.startAll();
  t.teardown(() => deepEqual(cluster.failures, []));
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const { kv } = cluster.client();
  const fill = async (count: number, value?: Uint8Array) => {
    for (const name of names(count)) await run(write(kv, put(name, value)));
  };
  return { cluster, simulator: cluster.simulator, first: cluster.members[0]!, kv, run, fill };
}

/** Makes each flush of a member take a while. */
function slowDown({ engines, process }: SimMember): void {
  const engine = engines.current;
  const flush = engine.flush.bind(engine);
  engine.flush = async (onRoom) => {
    await new Promise<void>((resolve) => process!.clock.after(500, resolve));
    return flush(onRoom);
  };
}

async function partsOf(watch: KvWatch): Promise<string[][]> {
  const parts: string[][] = [];
  for await (const batch of watch) {
    if (batch.kind !== 'events') continue;
    parts.push(batch.events.map(({ keyValue }) => fromUtf8(keyValue.key)));
    if (batch.more !== true) break;
  }
  return parts;
}

t.test('every kind of watch gets all events of a large delete, in order (S9, S32)', async (t) => {
  const { first, kv, run, fill } = await setUp(t, 1);
  await fill(60);
  const local = first.replica!.kv;
  const startRevision = ((await run(kv.currentRevision())) + 1) as Revision;
  const open = (store: TxnKv, text: string, options = {}) =>
    store.watch(prefix(text), { startRevision, ...options });
  const whole = [readWatch(open(kv, 'a')), readWatch(open(local, 'a'))];
  const inParts = [kv, local].map((store) => open(store, 'a', { fragments: true }));
  const bare = readWatch(open(kv, 'a15', { noPrevious: true }));
  const beside = readWatch(open(kv, 'b'));
  const onlyPuts = readWatch(open(kv, '', { noDeletes: true }));
  await run(kv.currentRevision());
  await run(write(kv, deletion('a'), put('b')));
  await run(write(kv, put('a100')));
  const events = names(60).map((name) => `delete ${name}= was v`);
  for (const watch of [...whole, readWatch(open(kv, 'a'))]) {
    t.strictSame(await run(watch.next()), { revision: startRevision, events });
    t.strictSame((await run(watch.next())).events, ['put a100=v was undefined']);
  }
  for (const watch of inParts) {
    const parts = await run(partsOf(watch));
    t.strictSame(parts.flat(), names(60));
    t.ok(parts.length > 3, `in ${parts.length} parts`);
  }
  const withoutValues = events.slice(50).map((event) => event.replace('was v', 'was undefined'));
  t.strictSame((await run(bare.next())).events, withoutValues);
  for (const watch of [beside, onlyPuts]) {
    t.strictSame((await run(watch.next())).events, ['put b=v was undefined']);
  }
});

t.test('a transaction on many large keys lets the event loop take turns (S9)', async (t) => {
  const { first, kv, run, fill } = await setUp(t, 1);
  const value = new Uint8Array(200_000);
  await fill(100, value);
  const engine = first.engines.current;
  const getSync = engine.getSync.bind(engine);
  const getMany = engine.getMany.bind(engine);
  let bytes = 0;
  let bytesMax = 0;
  engine.getSync = (...read) => {
    const found = getSync(...read);
    if (bytes === 0) first.process!.clock.after(0, () => (bytes = 0));
    bytes += found?.length ?? 0;
    bytesMax = Math.max(bytesMax, bytes);
    return found;
  };
  engine.getMany = (...read) => {
    bytes = 0;
    return getMany(...read);
  };
  const keys = names(100);
  await run(write(kv, ...keys.slice(0, 50).map((key) => put(key))));
  const remove = (key: string): Operation => {
    return { kind: 'deleteRange', range: { key: utf8(key) }, withPrevious: false };
  };
  await run(write(kv, ...keys.slice(50).map(remove)));
  t.ok(bytesMax > 0 && bytesMax < 4e6, `at most ${bytesMax} of 20 MB are read in one turn`);
  const { keyValues } = await run(kv.list(prefix('a')));
  t.strictSame(
    keyValues.map((each) => `${fromUtf8(each.key)}=${fromUtf8(each.value)}`),
    keys.slice(0, 50).map((key) => `${key}=v`),
  );
});

t.test('a revision beyond the window reaches a client that takes it whole (S9)', async (t) => {
  const { kv, run, fill } = await setUp(t, 1);
  await fill(40, new Uint8Array(100_000));
  const { revision } = await run(write(kv, deletion('a')));
  const watch = readWatch(kv.watch(prefix('a'), { startRevision: revision }));
  t.equal((await run(watch.next())).events.length, 40);
});

t.test('a watch that must hold too large a revision ends as compacted (S9)', async (t) => {
  const { first, kv, run, fill } = await setUp(t, 1, { ...SMALL, walSegmentBytes: 8 << 20 });
  const count = WHOLE_REVISION_BYTES_MAX >> 20;
  await fill(count + 3, new Uint8Array(1 << 20));
  const { revision } = await run(write(kv, deletion('a')));
  const watch = (options = {}) =>
    readWatch(first.replica!.kv.watch(prefix('a'), { startRevision: revision, ...options }));
  await t.rejects(run(watch().next()), {
    code: 'STORE_COMPACTED',
    details: { compactRevision: revision + 1 },
  });
  t.equal((await run(watch({ noPrevious: true }).next())).events.length, count + 3);
});

t.test('reads, writes, backups and other watches do not wait for a sweep (S9)', async (t) => {
  const { first, kv, run, fill } = await setUp(t, 1, {
    tuning: { ...SMALL.tuning, flushEntries: 1e6 },
  });
  await fill(300, new Uint8Array(100_000));
  slowDown(first);
  const { revision } = await run(write(kv, deletion('a')));
  const watch = kv.watch(prefix('b'), { startRevision: revision });
  t.ok((await run(watch.requestProgress())) >= revision);
  await run(write(kv, put('a100')));
  t.equal((await run(kv.count(prefix('a')))).count, 1);
  t.equal((await run(kv.count(prefix('a'), { revision: (revision - 1) as Revision }))).count, 300);
  const backup = await run(first.replica!.kv.openSnapshot({ serializable: false }));
  t.equal(backup.revision, revision + 1);
  const position = first.engines.current.getSync(META_KEYS.sweeping);
  t.ok(position, 'all of that during the sweep');
});

t.test('members that sweep agree with one that does not, through crashes (S2, S9)', async (t) => {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1_000 };
  const { cluster, simulator, first, kv, run, fill } = await setUp(t, 3, {
    retention,
    tuning: { ...SMALL.tuning, flushEntries: 20 },
  });
  await cluster.stop(first);
  await cluster.start(first, { tuning: { batchLimits: { keysMax: 1e6, bytesMax: 1e9 } } });
  for (let round = 0; round < 12; round++) {
    await fill(30);
    const victim = cluster.members[1 + (round % 2)]!;
    if (round % 3 === 0) cluster.kill(victim);
    await run(write(kv, deletion(round % 2 === 0 ? 'a' : 'a11'), put(`b${round}`)));
    await simulator.runFor(round % 4);
    if (round % 3 === 1) cluster.powerCut([victim]);
    await fill(round % 3 === 0 ? 60 : 3);
    if (victim.replica === undefined) await cluster.start(victim);
    await simulator.runFor(2_000);
  }
  await simulator.runFor(15_000);
  const states = await run(
    Promise.all(
      cluster.members.map(async ({ replica }) => ({
        hash: await replica!.kv.historyHash(0 as Revision),
        keys: (await replica!.kv.list(prefix(''), { serializable: true })).keyValues.length,
        alarms: (await replica!.status()).alarms,
      })),
    ),
  );
  t.strictSame(states[0]?.alarms, []);
  t.strictSame(states.slice(1), [states[0], states[0]]);
});

t.test('corruption that a sweep meets is recorded for the next start (S7)', async (t) => {
  const { cluster, simulator, first, kv, run, fill } = await setUp(t, 3);
  await fill(30);
  await simulator.runFor(1_000);
  first.engines.current.corrupt(utf8('\x10a125'), utf8('rotten value'));
  cluster.mayRebuild = true;
  await run(write(kv, deletion('a')));
  await simulator.runFor(1_000);
  t.match(cluster.failures.splice(0), [{ code: 'STORE_CORRUPT' }]);
  t.ok(first.engines.current.getSync(utf8('\0damaged')));
});

t.test('a member knows its number of keys before it serves', async (t) => {
  const { cluster, first, fill } = await setUp(t, 1);
  await fill(20);
  await cluster.stop(first);
  await cluster.start(first);
  t.equal(first.replica!.figures().keys, 20);
});

/** Adds the copies that LevelDB would keep of deleted values, until a pass of 5 s has run. */
function keepCopies({ engines, process }: SimMember, copies: { bytes: number }): void {
  const engine = engines.current;
  const sizeBytes = engine.sizeBytes.bind(engine);
  engine.sizeBytes = async (range) => (await sizeBytes(range)) + (range ? 0 : copies.bytes);
  const reclaim = engine.reclaim.bind(engine);
  engine.reclaim = async (range, options) => {
    await reclaim(range, options);
    if (range.start[0] !== NAMESPACE.current) return;
    await new Promise<void>((resolve) => process!.clock.after(5_000, resolve));
    copies.bytes = 0;
  };
}

t.test('the copies that deletes leave raise no alarm, also after a restart (S27)', async (t) => {
  const { cluster, simulator, first, kv, run, fill } = await setUp(t, 1, { quotaBytes: 1e6 });
  const copies = { bytes: 0 };
  const putsSucceed = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      await simulator.runFor(1_000);
      await run(write(kv, put('b')));
    }
  };
  await fill(65, new Uint8Array(10_000));
  await putsSucceed(2);
  keepCopies(first, copies);
  await run(write(kv, deletion('a')));
  copies.bytes = 650_000;
  await t.resolves(putsSucceed(3));
  cluster.kill(first);
  await cluster.start(first);
  keepCopies(first, copies);
  await t.resolves(putsSucceed(25));
  t.equal(first.replica!.kv.compactRevision(), 0, 'the history is kept');
  await run(write(kv, put('c', new Uint8Array(400_000))));
  await t.rejects(putsSucceed(4), { code: 'STORE_NO_SPACE' }, 'puts still fill it');
});

t.test(
  'a state that starts far over its quota raises the alarm after one pass (S27)',
  async (t) => {
    const { cluster, simulator, first, kv, run, fill } = await setUp(t, 1, {});
    await fill(20, new Uint8Array(10_000));
    await cluster.stop(first);
    await cluster.start(first, { quotaBytes: 100_000 });
    await simulator.runFor(5_000);
    await t.rejects(run(write(kv, put('b'))), { code: 'STORE_NO_SPACE' });
  },
);

t.test('a full store keeps the last seconds of history while deletes go on (S27)', async (t) => {
  const { simulator, first, kv, run, fill } = await setUp(t, 1, { quotaBytes: 50_000 });
  await fill(20);
  await run(write(kv, put('b', new Uint8Array(100_000))));
  await simulator.runFor(3_000);
  const lags: number[] = [];
  for (const name of names(20)) {
    const { revision } = await run(write(kv, deletion(name)));
    await simulator.runFor(500);
    lags.push(revision - first.replica!.kv.compactRevision());
  }
  t.ok(Math.min(...lags.slice(12)) >= 7 && Math.max(...lags.slice(12)) <= 13, lags.join());
});

t.test('writes resume before the sweep of a full store has finished (S27)', async (t) => {
  const { simulator, first, kv, run } = await setUp(t, 1, { ...SMALL, quotaBytes: 150e6 });
  // Each value stands for a hundred times its size.
  const engine = first.engines.current;
  const sizeBytes = engine.sizeBytes.bind(engine);
  engine.sizeBytes = async (range) => 100 * (await sizeBytes(range));
  for (let i = 0; i < 16; i++) {
    await run(write(kv, ...names(100).map((name) => put(`${name}-${i}`, new Uint8Array(1_000)))));
  }
  await simulator.runFor(5_000);
  await t.rejects(run(write(kv, put('b'))), { code: 'STORE_NO_SPACE' });
  const iterate = engine.iterate.bind(engine);
  engine.iterate = (range, options) => {
    const iterator = iterate(range, options);
    if (options?.snapshot !== undefined || options?.keysOnly === true) return iterator;
    const pause = () => new Promise<void>((resolve) => first.process!.clock.after(20, resolve));
    return { ...iterator, next: (count) => pause().then(() => iterator.next(count)) };
  };
  await run(write(kv, deletion('a')));
  await simulator.runFor(7_000);
  await t.resolves(run(write(kv, put('b'))));
  t.ok(engine.getSync(META_KEYS.sweeping), 'it still sweeps');
});
