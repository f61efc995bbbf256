/**
 * Goal: a member stays within its quota and its index's memory, and recovers by itself with as much
 * history as fits, whatever a slow reader does (S27, S71, S78).
 * Method: replicas on simulated time, with small limits.
 */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KvEngine } from '../../engine';
import type { Operation, Revision } from '../../kv';
import { memoryBudget } from '../../memory-budget';
import { NAMESPACE } from '../../mvcc';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { DEFAULT_TUNING } from '../../tuning';
import type { ReplicaConfig } from '../replica-options';

const MIB = 1024 * 1024;
const FULL = { code: 'STORE_NO_SPACE' };
const QUOTA = { quotaBytes: 1_000_000 };
/** About 1,500 keys. */
const MEMORY = {
  memory: { ...memoryBudget(), indexBytes: 200_000 },
  tuning: { index: { ...DEFAULT_TUNING.index, chunkEntries: 32 } },
};

const put = (key: string, bytes = 0): Operation => {
  const value = new Uint8Array(bytes);
  return { kind: 'put', key: utf8(key), value, leaseId: NO_ID, withPrevious: false };
};

async function setUp(t: Test, size: number, config: Partial<ReplicaConfig>) {
  const cluster = new SimReplicas(t.name, size, { historyKeptMs: 0, ...config });
  await cluster.startAll();
  t.teardown(() => deepEqual(cluster.failures, []));
  const leader = await cluster.leader();
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const wait = (seconds: number) => cluster.simulator.runFor(1_000 * seconds);
  const own = () => leader.replica!.kv;
  const write = (...success: Operation[]) => run(own().txn({ compare: [], success, failure: [] }));
  const warnings: unknown[] = [];
  leader.onWarn = (message, fields) => void warnings.push([message, fields]);
  /** Writes `count` revisions, each of `keys` keys under `prefix`. */
  const fill = async (prefix: (n: number) => string, count: number, { keys = 1, bytes = 0 }) => {
    for (let n = 0; n < count; n++) {
      await write(...Array.from({ length: keys }, (_, i) => put(`${prefix(n)}/${i}`, bytes)));
    }
  };
  const remove = (prefix: string) => {
    const range = { start: utf8(prefix), end: prefixRangeEnd(utf8(prefix)) };
    return write({ kind: 'deleteRange', range, withPrevious: false });
  };
  const compact = async () => run(own().compact((await write(put('tick'))).revision));
  /** Begins a backup. Each call of the result reads one piece of it. */
  const slowBackup = async () => {
    const reading = await run(own().openSnapshot({ serializable: true }));
    return () => run(reading.next());
  };
  return { cluster, leader, run, wait, own, write, fill, remove, compact, slowBackup, warnings };
}

/** Makes the files a share of the records, and keeps removed ones in them until a pass. */
function compress({ engines }: SimMember, share = 0.25): { passes: number } {
  const engine: KvEngine = engines.current;
  const sizeBytes = engine.sizeBytes.bind(engine);
  const seen = { passes: 0 };
  let bytes = 0;
  let lastBytes = 0;
  engine.sizeBytes = async () => {
    const now = await sizeBytes();
    bytes += Math.max(0, now - lastBytes);
    lastBytes = now;
    return bytes * share;
  };
  engine.reclaim = async () => {
    seen.passes += 1;
    bytes = lastBytes = await sizeBytes();
  };
  return seen;
}

t.test('a full store keeps its history until compacting some of it helps', async (t) => {
  const { wait, own, write, fill, remove, run } = await setUp(t, 3, QUOTA);
  await fill(() => 'old', 2, { bytes: 10 });
  await fill((n) => `k${100 + n}`, 101, { bytes: 10_000 });
  await wait(20);
  await t.rejects(write(put('a')), FULL);
  t.equal(own().compactRevision(), 0, 'the live keys alone are too much');
  const { revision } = await remove('k10');
  await wait(20);
  t.equal(own().compactRevision(), 0, 'they still are');
  for (let n = 110; n < 130; n++) await remove(`k${n}`);
  await wait(7);
  await t.resolves(write(put('a')));
  const { databaseBytes } = await run(own().status());
  t.ok(databaseBytes > 860_000 && databaseBytes < 900_000, `${databaseBytes} bytes stay`);
  t.ok(own().compactRevision() > revision && own().compactRevision() < revision + 10);
});

t.test('the last seconds of history stay, even if compacting them would help', async (t) => {
  const { wait, own, write, fill, remove } = await setUp(t, 1, QUOTA);
  await fill((n) => `k${n}`, 11, { bytes: 100_000 });
  await wait(10);
  await remove('k');
  await wait(3.9);
  t.equal(own().compactRevision(), 0);
  await wait(3);
  await t.resolves(write(put('a')));
});

t.test('a follower with a smaller quota clears its own alarm', async (t) => {
  const { cluster, leader, wait, own, write, fill } = await setUp(t, 3, {});
  const follower = cluster.members.find((each) => each !== leader)!;
  await cluster.stop(follower);
  await cluster.start(follower, QUOTA);
  await fill(() => 'k', 105, { bytes: 10_000 });
  await wait(10);
  await t.resolves(write(put('a')));
  t.ok(own().compactRevision() > 15 && own().compactRevision() < 25, 'by the oldest history');
});

t.test('compressed data counts by its files, and removed records do not fill it', async (t) => {
  const { leader, run, wait, own, write, fill, remove, compact } = await setUp(t, 1, QUOTA);
  const seen = compress(leader);
  await fill((n) => `k${100 + n}`, 30, { bytes: 100_000 });
  await wait(3);
  t.ok((await run(own().status())).databaseBytes < 800_000);
  for (let round = 0; round < 8; round++) {
    await fill(() => 'k100', 3, { bytes: 100_000 });
    await wait(1);
    await compact();
    await wait(3);
  }
  t.ok(seen.passes > 0);
  const compacted = own().compactRevision();
  await fill((n) => `m${100 + n}`, 12, { bytes: 100_000 });
  await wait(10);
  await t.rejects(write(put('a')), FULL);
  t.equal(own().compactRevision(), compacted);
  for (let n = 100; n < 112; n++) await remove(`m${n}`);
  await wait(10);
  const { revision } = await write(put('a'));
  t.ok(own().compactRevision() < revision - 2, 'the newest deletes stay');
});

t.test('single deletes do not fill a store that is nearly full', async (t) => {
  const index = { memory: { ...memoryBudget(), indexBytes: 250_000 } };
  for (const [config, share] of [
    [{ quotaBytes: 100_000 }, 1],
    [{ quotaBytes: 40_000 }, 0.25],
    [index, 1],
  ] as const) {
    const { leader, wait, own, write, fill, remove, warnings } = await setUp(t, 1, config);
    compress(leader, share);
    await fill((n) => `k${10 + n}`, 20, { keys: 100, bytes: 15 });
    await wait(3);
    for (let n = 10; n < 30; n++) await remove(`k${n}`).then(() => wait(1));
    await write(put('a'));
    await wait(10);
    t.same([warnings, own().compactRevision()], [[], 0]);
    await fill((n) => `m${10 + n}`, 25, { keys: 100, bytes: 15 });
    await wait(3);
    await t.rejects(write(put('a')), FULL, 'puts do');
  }
});

t.test('data that barely compresses clears its alarm too', async (t) => {
  for (const share of [0.93, 0.95, 0.97]) {
    const { leader, wait, write, fill } = await setUp(t, 1, { ...QUOTA, tuning: MEMORY.tuning });
    compress(leader, share);
    await fill(() => 'k', 112, { bytes: 10_000 });
    await wait(20);
    await t.resolves(write(put('a')), `files of ${share} times the records`);
  }
});

t.test('an index that lacks memory raises the alarm, and names that cause', async (t) => {
  const { cluster, leader, run, wait, own, write, fill, remove, warnings } = await setUp(t, 3, {});
  const others = cluster.members.filter((each) => each !== leader);
  await cluster.stop(leader);
  await cluster.start(leader, MEMORY);
  await cluster.leader();
  await fill((n) => `k${10 + n}`, 20, { keys: 100 });
  await wait(10);
  const cause = /its 2000 keys, 0 leases and its users need \d+ bytes of a memory budget of 200000/;
  await t.rejects(write(put('a')), { ...FULL, message: cause });
  t.match(warnings.at(-1), ['raised an alarm', { reason: cause }]);
  t.notMatch(JSON.stringify(warnings.at(-1)), /"(cause|error)":/, 'the log holds back no repeat');
  t.match(await run(cluster.client([leader.address]).kv.status()), { indexCause: cause });
  for (const { replica } of others) {
    await t.rejects(run(replica!.kv.optimisticPut(utf8('a'), utf8(''), 0 as Revision)), FULL);
  }
  const before = leader.replica!.figures().indexBytes;
  for (let n = 10; n < 28; n++) await remove(`k${n}`);
  t.ok(leader.replica!.figures().indexBytes < before + 2_000, 'deletes have their room');
  await wait(10);
  const { revision } = await write(put('a'));
  t.ok(own().compactRevision() < revision - 5, 'the newest deletes stay');
  t.equal((await run(own().status())).indexCause, undefined);
});

t.test('leases fill the quota, the memory or the heap, and their end clears it', async (t) => {
  for (const [config, cause] of [
    [{ quotaBytes: 5_000 }, /Delete data or revoke leases/],
    [{ memory: { ...memoryBudget(), indexBytes: 90_000 } }, /300 leases .* memory budget of 90000/],
    [{ memory: { ...memoryBudget(), heapBytes: 90_000 } }, /300 leases .* 90000 of the heap/],
  ] as const) {
    const { cluster, leader, run, wait, own, write } = await setUp(t, 1, {});
    const grants = Array.from({ length: 300 }, (_, i) => own().grantLease(i < 200 ? 60 : 3_600));
    const [renewed, revoked] = (await run(Promise.all(grants))).slice(200);
    t.ok((await run(own().status())).databaseBytes > 300 * 16);
    // As after an upgrade, the store is beyond its limit from the start.
    await cluster.stop(leader);
    await cluster.start(leader, config);
    await wait(10);
    await t.rejects(run(own().grantLease(60)), { ...FULL, message: cause });
    await t.rejects(write(put('a')), FULL);
    t.equal((await run(own().keepAliveLease(renewed!.leaseId))).ttlSeconds, 3_600);
    await run(own().revokeLease(revoked!.leaseId));
    await wait(60);
    await t.resolves(run(own().grantLease(60)), 'once most have expired');
  }
});

t.test('a member that its users leave short of memory adds no more of them', async (t) => {
  for (const config of [{ quotaBytes: 100_000 }, MEMORY]) {
    const { run, wait, own, write } = await setUp(t, 1, config);
    const change = (kind: 'roleAdd' | 'roleDelete', i: number) =>
      run(own().changeAuth({ kind, role: `${i}${'-'.repeat(10_000)}` }));
    for (let i = 0; i < 21; i++) await change('roleAdd', i);
    await wait(5);
    await t.rejects(write(put('a')), FULL);
    if (config === MEMORY) await t.rejects(change('roleAdd', 21), FULL);
    else await t.resolves(change('roleAdd', 21), 'as in etcd');
    for (let i = 0; i < 21; i++) await change('roleDelete', i);
    await wait(5);
    await t.resolves(write(put('a')));
  }
});

t.test('leases that have ended do not keep a compressed store full', async (t) => {
  const { leader, run, wait, own, write, fill } = await setUp(t, 1, { quotaBytes: 10_000 });
  compress(leader, 0.01);
  await fill((n) => `k${n}`, 8, { bytes: 100_000 });
  await wait(5);
  await write(put('a'));
  const engine: KvEngine = leader.engines.current;
  const sizeBytes = engine.sizeBytes.bind(engine);
  const reclaim = engine.reclaim.bind(engine);
  let leaseBytes = 3_000;
  engine.sizeBytes = async () => (await sizeBytes()) + leaseBytes;
  engine.reclaim = (range, options) => {
    if (range.start[0] === NAMESPACE.lease) leaseBytes = 0;
    return reclaim(range, options);
  };
  await wait(5);
  leaseBytes = 3_000;
  await run(Promise.all(Array.from({ length: 150 }, () => own().grantLease(20))));
  await wait(5);
  await t.rejects(write(put('a')), FULL);
  await wait(30);
  await t.resolves(write(put('a')));
});

t.test('long keys that are deleted clear the alarm of the index', async (t) => {
  const { wait, write, fill, remove } = await setUp(t, 1, MEMORY);
  await fill((n) => `k${n}${'-'.repeat(2_000)}`, 120, {});
  await wait(3);
  await t.rejects(write(put('a')), FULL);
  await remove('k');
  await wait(10);
  await t.resolves(write(put('a')));
});

t.test('retained history gives way to the index before any alarm', async (t) => {
  const config = { ...MEMORY, undeleteKeptMs: 3_600_000 };
  const { run, wait, own, fill, compact, warnings } = await setUp(t, 1, config);
  for (let round = 0; round < 20; round++) {
    await fill(() => 'k', 5, { keys: 100 });
    await compact();
    await wait(2);
  }
  const { retainedRevision } = await run(own().retained.reach());
  const retained = own().compactRevision() - retainedRevision;
  t.ok(retained > 30 && retained < 50, `${retained} revisions stay`);
  t.same(warnings, []);
});

t.test('a slow backup ends only if it alone keeps the store full', async (t) => {
  for (const isIndex of [false, true]) {
    const world = await setUp(t, 1, isIndex ? MEMORY : QUOTA);
    const { wait, write, fill, remove, slowBackup } = world;
    await fill((n) => `k${n}`, 20, { keys: 100, bytes: 600 });
    const read = await slowBackup();
    await wait(10);
    await t.rejects(write(put('a')), FULL);
    await t.resolves(read());
    await remove('k');
    await wait(10);
    await t.resolves(write(put('a')));
    if (isIndex) await t.rejects(read(), { code: 'STORE_STOPPED', message: /store that is full/ });
    else await t.resolves(read());
  }
});

t.test('on a tight disk, leases expire on time, and removed records are freed', async (t) => {
  const { leader, run, wait, own, compact } = await setUp(t, 1, { walSegmentBytes: 8 * MIB });
  const engine: KvEngine = leader.engines.current;
  const space = { spareBytes: () => Promise.resolve(0), jobsBytes: 0 };
  const passes = t.capture(engine, 'reclaim', () => Promise.resolve());
  Object.assign(engine, { space, sizeBytes: () => Promise.resolve(3 * MIB) });
  const { leaseId } = await run(own().grantLease(2));
  for (const key of ['a', 'b', 'c']) {
    await run(own().optimisticPut(utf8(key), new Uint8Array(MIB), 0 as Revision, { leaseId }));
  }
  await wait(2.5);
  t.equal(leader.replica!.figures().keys, 0);
  t.equal(passes().length, 0);
  await compact();
  await wait(3);
  t.ok(passes().length > 0);
});

t.test('the cache of records stays within the memory budget', async (t) => {
  const lookupsWith = async (cacheBytes: number): Promise<number> => {
    const memory = { ...memoryBudget(), cacheBytes };
    const { leader, run, wait, own, fill } = await setUp(t, 1, { memory });
    await fill((n) => `k${n}`, 60, { bytes: 100_000 });
    await wait(3);
    const engine = leader.engines.current;
    const lookups = t.capture(engine, 'getSync', engine.getSync.bind(engine));
    await run(own().get(utf8('k0/0')));
    return lookups().length;
  };
  t.same([await lookupsWith(4 * MIB), await lookupsWith(8 * MIB)], [1, 0]);
});
