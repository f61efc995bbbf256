/**
 * Goal: large deletes look like small ones to clients, watches and other members (S9), and
 * raise no quota alarm (S27).
 * Method: replicas on simulated time, with batch limits so small that a few keys are many.
 */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyRange, KvWatch, Operation, Revision, TxnKv } from '../kv';
import { SimReplicas } from '../test-support/sim-replicas';
import { readWatch } from '../test-support/watch-reader';
import { WHOLE_REVISION_BYTES_MAX } from '../watch';
import type { ReplicaConfig } from './replica-options';

t.setTimeout(300_000);
import { NO_CACHE } from '../tuning';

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

t.test('a transaction on many large keys reads none of their values (S9)', async (t) => {
  const { first, kv, run, fill } = await setUp(t, 1, { tuning: { ...SMALL.tuning, ...NO_CACHE } });
  const value = new Uint8Array(200_000);
  await fill(100, value);
  const engine = first.engines.current;
  const getSync = engine.getSync.bind(engine);
  const lookups = t.capture(engine, 'getMany', engine.getMany.bind(engine));
  let bytes = 0;
  engine.getSync = (...read) => {
    const found = getSync(...read);
    bytes += found?.length ?? 0;
    return found;
  };
  const keys = names(100);
  await run(write(kv, ...keys.slice(0, 50).map((key) => put(key))));
  const remove = (key: string): Operation => {
    return { kind: 'deleteRange', range: { key: utf8(key) }, withPrevious: false };
  };
  await run(write(kv, ...keys.slice(50).map(remove)));
  t.ok(bytes < value.length && lookups().length === 0, `${bytes} bytes are read`);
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

t.test('reads, writes, backups and other watches see a large delete at once (S9)', async (t) => {
  const { first, kv, run, fill } = await setUp(t, 1, {
    tuning: { ...SMALL.tuning, flushEntries: 1e6 },
  });
  await fill(300, new Uint8Array(100_000));
  const { revision } = await run(write(kv, deletion('a')));
  const watch = kv.watch(prefix('b'), { startRevision: revision });
  t.ok((await run(watch.requestProgress())) >= revision);
  await run(write(kv, put('a100')));
  t.equal((await run(kv.count(prefix('a')))).count, 1);
  t.equal((await run(kv.count(prefix('a'), { revision: (revision - 1) as Revision }))).count, 300);
  const backup = await run(first.replica!.kv.openSnapshot({ serializable: false }));
  t.equal(backup.revision, revision + 1);
});

t.test(
  'members with one record for a delete agree with one that has many, through crashes (S2, S9)',
  async (t) => {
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
  },
);

t.test('a member knows its number of keys before it serves', async (t) => {
  const { cluster, first, fill } = await setUp(t, 1);
  await fill(20);
  await cluster.stop(first);
  await cluster.start(first);
  t.equal(first.replica!.figures().keys, 20);
});

t.test('a large delete raises no alarm, also after a restart (S27)', async (t) => {
  const { cluster, simulator, first, kv, run, fill } = await setUp(t, 1, {
    ...SMALL,
    quotaBytes: 1e6,
  });
  const putsSucceed = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      await simulator.runFor(1_000);
      await run(write(kv, put('b')));
    }
  };
  await fill(98, new Uint8Array(10_000));
  await run(write(kv, deletion('a')));
  await t.resolves(putsSucceed(3));
  cluster.kill(first);
  await cluster.start(first);
  await t.resolves(putsSucceed(25));
  t.equal(first.replica!.kv.compactRevision(), 0, 'the history is kept');
  await run(write(kv, put('c', new Uint8Array(950_000))));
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
