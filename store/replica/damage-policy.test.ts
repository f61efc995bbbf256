/**
 * Goal: whichever background work meets corruption, a sole voter raises its alarm and serves on,
 * and a member with peers ends and rebuilds (S7).
 *
 * Method: simulated members, whose engine fails one kind of call. The scrub is not due yet.
 */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { simpleConfState, type MemberId } from '../../raft';
import type { KvEngine } from '../engine';
import { storeError } from '../errors';
import type { Revision, Txn } from '../kv';
import { changeKey, NAMESPACE } from '../mvcc';
import { SimReplicas } from '../test-support/sim-replicas';
import { readWatch } from '../test-support/watch-reader';
import { DEFAULT_TUNING, NO_CACHE } from '../tuning';
import { reactionToDamage } from './damage-policy';
import type { ReplicaConfig } from './replica-options';

const DAMAGE = storeError('STORE_CORRUPT', 'bad block');
const CORRUPT = { code: 'STORE_CORRUPT' };
const KEYS = { start: utf8('k'), end: utf8('l') };
const DELETION: Txn = {
  compare: [],
  success: [{ kind: 'deleteRange', range: KEYS, withPrevious: false }],
  failure: [],
};
const fail = (): Promise<never> => Promise.reject(DAMAGE);

/** A cluster with the keys `a` and `k0` to `k9`. Its first member is to be damaged. */
async function setUp(name: string, count: number, config: Partial<ReplicaConfig> = {}) {
  // Otherwise no read of a new key would reach the engine.
  const tuning = { ...NO_CACHE, ...config.tuning };
  const cluster = new SimReplicas(name, count, { ...config, tuning });
  await cluster.startAll();
  await cluster.leader();
  const member = cluster.members[0]!;
  const { kv } = cluster.client();
  const run = (promise: Promise<unknown>): Promise<unknown> =>
    cluster.simulator.runUntilSettled(promise.catch((error: unknown) => error));
  const put = (key: string, leaseId?: string): Promise<unknown> =>
    run(kv.optimisticPut(utf8(key), utf8('v'), 0 as Revision, leaseId ? { leaseId } : {}));
  await put('a');
  for (let i = 0; i < 10; i++) await put(`k${i}`);
  await cluster.simulator.runFor(500);
  const engine = member.engines.current;
  return { cluster, member, engine, own: member.replica!.kv, kv, run, put };
}

type World = Awaited<ReturnType<typeof setUp>>;

/** Fails every read of a namespace, except that of the key `a`. */
function failReads(engine: KvEngine, namespace: number = NAMESPACE.change): void {
  const isBad = (key: Uint8Array): boolean =>
    key[0] === namespace && Buffer.compare(key, changeKey(2, 0)) !== 0;
  const iterate = engine.iterate.bind(engine);
  engine.iterate = (range) =>
    range.start[0] === namespace ? { next: fail, close: () => Promise.resolve() } : iterate(range);
  const getMany = engine.getMany.bind(engine);
  engine.getMany = (keys, ...rest) => (keys.some(isBad) ? fail() : getMany(keys, ...rest));
  const getSync = engine.getSync.bind(engine);
  engine.getSync = (key, ...rest) => {
    if (isBad(key)) throw DAMAGE;
    return getSync(key, ...rest);
  };
}

interface Finder {
  readonly config?: Partial<ReplicaConfig>;
  readonly meet: (world: World) => Promise<unknown>;
}

function failOnce(engine: KvEngine): KvEngine['sizeBytes'] {
  const sizeBytes = engine.sizeBytes.bind(engine);
  let calls = 0;
  return () => (calls++ === 0 ? fail() : sizeBytes());
}

function watchDeletion({ engine, own, kv, run }: World): Promise<unknown> {
  own.openWatch(KEYS, 0 as Revision, { offer: () => true, end: () => undefined });
  failReads(engine);
  return run(kv.txn(DELETION));
}

const LARGE_DELETE = { tuning: { batchLimits: { keysMax: 4, bytesMax: 1_000_000 } } };
const FINDERS: Record<string, Finder> = {
  'a reclaim': {
    meet: ({ engine, own, run }) => {
      engine.reclaim = fail;
      return run(own.retained.erase());
    },
  },
  "a flush's trim of the journal": {
    config: { tuning: { flushEntries: 2 } },
    meet: async ({ engine, put }) => {
      failReads(engine, NAMESPACE.journal);
      for (let i = 0; i < 6; i++) await put(`m${i}`);
    },
  },
  'a watch that catches up': {
    meet: ({ cluster, engine, own }) => {
      failReads(engine);
      own.openWatch(KEYS, 2 as Revision, { offer: () => true, end: () => undefined });
      return cluster.simulator.runFor(10);
    },
  },
  'the measure of the size': {
    meet: ({ engine }) => Promise.resolve((engine.sizeBytes = failOnce(engine))),
  },
  'the scrub': {
    meet: ({ cluster, engine }) => {
      failReads(engine);
      return cluster.simulator.runFor(10_000);
    },
  },
  'a backup': {
    meet: ({ engine, own, run }) => {
      failReads(engine);
      return run(own.openSnapshot({ serializable: true }).then((reading) => reading.next()));
    },
  },
  'a watch of a delete': { meet: watchDeletion },
  'a watch of a large delete': { config: LARGE_DELETE, meet: watchDeletion },
  "a client's read": {
    meet: ({ engine, own, run }) => {
      failReads(engine);
      return run(own.list(KEYS));
    },
  },
};

for (const [what, { config, meet }] of Object.entries(FINDERS)) {
  t.test(`a single member stays up when ${what} meets corruption (S7)`, async (t) => {
    const world = await setUp(what, 1, config);
    await meet(world);
    await world.cluster.simulator.runFor(3_000);
    const { cluster, kv, run, put } = world;
    t.same(cluster.failures, []);
    t.match(await cluster.statuses(), [{ alarms: [{ kind: 'corrupt' }] }]);
    t.match(await put('b'), CORRUPT);
    t.match(await run(kv.get(utf8('a'), { serializable: true })), { keyValue: { version: 1 } });
    await t.resolves(cluster.stop(world.member));
  });

  t.test(`a member with peers ends and rebuilds when ${what} meets corruption`, async (t) => {
    const world = await setUp(what, 3, config);
    const { cluster, member } = world;
    cluster.mayRebuild = true;
    await meet(world);
    await cluster.simulator.runFor(3_000);
    t.same(cluster.failures, [DAMAGE]);
    cluster.kill(member);
    await cluster.start(member);
    t.ok((await cluster.statuses())[0]!.rebuiltMs > 0);
  });
}

t.test('a single member stays up when its engine takes no more writes (S7)', async (t) => {
  const overlay = { ...DEFAULT_TUNING.overlay, batchChanges: 3 };
  for (const tuning of [{}, { overlay, flushEntries: 2 }]) {
    const { cluster, member, engine, kv, run, put } = await setUp('no writes', 1, { tuning });
    const batch = engine.batch.bind(engine);
    engine.batch = () => Object.assign(batch(), { write: fail });
    t.match(await put('b'), { succeeded: true });
    await cluster.simulator.runFor(3_000);
    t.same(cluster.failures, []);
    t.match(await put('c'), CORRUPT);
    t.match(await run(kv.get(utf8('b'), { serializable: true })), { keyValue: { version: 1 } });
    await cluster.stop(member);
    await cluster.start(member);
    const again = run(member.replica!.kv.get(utf8('b'), { serializable: true }));
    t.match(await again, { keyValue: { version: 1 } }, 'the WAL has kept the write');
  }
});

t.test('corruption in the history ends only the watches that need it', async (t) => {
  for (const config of [{}, LARGE_DELETE]) {
    const { cluster, engine, own, run } = await setUp('watches', 1, config);
    const ended: unknown[] = [];
    const sink = { offer: () => true, end: (error: unknown) => void ended.push(error) };
    own.openWatch({ start: utf8('a'), end: utf8('b') }, 0 as Revision, sink);
    failReads(engine);
    await run(own.txn(DELETION));
    const behind = readWatch(own.watch(KEYS, { startRevision: 2 as Revision }));
    t.match(await run(behind.next()), CORRUPT);
    t.same([ended, cluster.failures], [[], []]);
  }
});

t.test('a single member starts with a damaged key, and expires no lease (S7)', async (t) => {
  // A start reads the changes after the stored index.
  const tuning = {
    storedIndex: { ...DEFAULT_TUNING.storedIndex, stopBytesMin: 0, changeBytes: 1e5 },
  };
  const { cluster, member, kv, run, put } = await setUp('restart', 1, { tuning });
  const { leaseId } = await cluster.simulator.runUntilSettled(kv.grantLease(5));
  await put('leased', leaseId);
  await cluster.stop(member);
  member.engines.current.corrupt(changeKey(13, 0), utf8('damaged'));
  const open = member.engines.open.bind(member.engines);
  // A start finds the bad block when it verifies the tables.
  member.engines.open = async () => Object.assign(await open(), { damage: DAMAGE });
  await cluster.start(member);
  t.match(await put('b'), CORRUPT, 'it acknowledges no write');
  t.match(await run(kv.get(utf8('leased'), { serializable: true })), CORRUPT);
  await cluster.simulator.runFor(20_000);
  t.same([cluster.failures, member.replica!.figures().keys], [[], 12]);
  t.match(await run(kv.get(utf8('a'), { serializable: true })), { keyValue: { version: 1 } });
});

t.test('a damaged single member searches its tables for the damage once (S7)', async (t) => {
  const { cluster, engine, own, run } = await setUp('checks', 1);
  failReads(engine);
  await run(own.list(KEYS));
  const checkFiles = t.captureFn(fail);
  Object.assign(engine, { checkFiles });
  await cluster.simulator.runFor(16_000);
  t.equal(checkFiles.calls.length, 1);
  t.same(cluster.failures, []);
});

t.test('the alarm of a member that knows its damage cannot be disarmed (S7)', async (t) => {
  const { cluster, member, engine, own, run, put } = await setUp('disarm', 1);
  const alarm = { kind: 'corrupt', memberId: member.memberId } as const;
  for (const isRaised of [true, false])
    t.equal(await run(own.setAlarm(alarm, isRaised)), undefined);
  failReads(engine);
  await run(own.list(KEYS));
  await cluster.simulator.runFor(1_000);
  t.match(await run(own.setAlarm(alarm, false)), { message: /bad block/ });
  t.match(await put('b'), CORRUPT);
});

t.test("a single member's alarm outlasts a restart, until a scrub has passed (S7)", async (t) => {
  const { cluster, member, engine, own, run, put } = await setUp('earlier alarm', 1);
  failReads(engine);
  await run(own.list(KEYS));
  await cluster.simulator.runFor(1_000);
  await cluster.stop(member);
  await cluster.start(member);
  await cluster.simulator.runFor(5_000);
  t.match(await put('b'), CORRUPT);
  await cluster.simulator.runFor(12_000);
  t.match(await put('b'), { succeeded: true });
});

t.test('only the sole voter itself raises an alarm', (t) => {
  const a = 'a' as MemberId;
  const b = 'b' as MemberId;
  t.equal(reactionToDamage(simpleConfState([a]), a), 'alarm');
  t.equal(reactionToDamage({ ...simpleConfState([a]), learners: [b] }, a), 'alarm');
  t.equal(reactionToDamage(simpleConfState([a]), b), 'rebuild');
  t.equal(reactionToDamage(simpleConfState([a, b]), a), 'rebuild');
  t.equal(reactionToDamage(simpleConfState([]), a), 'rebuild');
  t.equal(reactionToDamage({ ...simpleConfState([a]), votersOutgoing: [a, b] }, a), 'rebuild');
  t.end();
});
