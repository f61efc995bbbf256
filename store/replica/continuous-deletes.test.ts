/**
 * Goal: nothing waits for a moment without a sweep (S9).
 * Method: replicas on simulated time, whose sweeps are slower than a client's large deletes.
 */
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { delay } from '../../base/ports/clock';
import type { EngineIterateOptions, EngineRange } from '../engine';
import type { Operation, Revision } from '../kv';
import { currentKey, CurrentRecordMaker, decodeCurrent, NAMESPACE } from '../mvcc';
import { SnapshotCheck } from '../state';
import { SimReplicas, type SimMember } from '../test-support/sim-replicas';
import type { ReplicaConfig } from './replica-options';

t.setTimeout(120_000);

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const DELETES = KEYS.map((key): Operation => {
  return { kind: 'deleteRange', range: { key: utf8(key) }, withPrevious: false };
});
const put = (key: string): Operation => {
  return { kind: 'put', key: utf8(key), value: utf8('v'), leaseId: NO_ID, withPrevious: false };
};

type Scan = (range: EngineRange, options?: EngineIterateOptions) => boolean;

const isSlice: Scan = ({ start }, { snapshot, keysOnly } = {}) =>
  start[0] === NAMESPACE.shadow && snapshot === undefined && keysOnly !== true;

function slowDown({ engines, process }: SimMember, ms: number, isSlow = isSlice): void {
  const engine = engines.current;
  const iterate = engine.iterate.bind(engine);
  engine.iterate = (range, options) => {
    const iterator = iterate(range, options);
    if (!isSlow(range, options)) return iterator;
    const pause = delay(process!.clock, ms);
    return { ...iterator, next: (count) => pause.then(() => iterator.next(count)) };
  };
}

async function setUp(t: Test, size: number, config: Partial<ReplicaConfig> = {}) {
  const batchLimits = { keysMax: 4, bytesMax: 1e6 };
  const cluster = new SimReplicas(t.name, size, {
    ...config,
    tuning: { batchLimits, ...config.tuning },
  });
  await cluster.startAll();
  const leader = await cluster.leader();
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const { kv } = leader.replica!;
  const write = (...success: Operation[]) => run(kv.txn({ compare: [], success, failure: [] }));
  await write(put('other'));
  for (const member of cluster.members) slowDown(member, 50);
  // A slice ends one sweep at most, so deletes that arrive together outrun the slices.
  const round = () => {
    const txns = [1, 2, 3].flatMap(() => [KEYS.map(put), DELETES]);
    return run(Promise.all(txns.map((success) => kv.txn({ compare: [], success, failure: [] }))));
  };
  const deleteUntil = async (what: string, isDone: () => boolean) => {
    let isSweeping = true;
    for (let rounds = 0; rounds < 200 && !isDone(); rounds++) {
      await round();
      const records = leader.engines.current.iterate({ start: Uint8Array.of(NAMESPACE.sweep) });
      isSweeping &&= (await run(records.next(2)))[1]?.key[0] === NAMESPACE.sweep;
      await records.close();
    }
    t.ok(isDone(), what);
    t.ok(isSweeping, 'each delete came before the previous sweep had ended');
  };
  for (let i = 0; i < 10; i++) await round();
  const follower = cluster.members.find((each) => each !== leader)!;
  return { cluster, leader, follower, kv, run, write, round, deleteUntil };
}

t.test('a member whose state differs is found (S9, S52)', async (t) => {
  const { cluster, follower, run, write, deleteUntil } = await setUp(t, 3);
  slowDown(follower, 50);
  const engine = follower.engines.current;
  const key = currentKey(utf8('other'));
  const { keyValue } = decodeCurrent('', key, engine.getSync(key)!);
  const batch = engine.batch();
  batch.put(key, new CurrentRecordMaker().make({ ...keyValue, value: utf8('x') }, 0).engineValue);
  await run(batch.write());
  await write(put('other'));
  await deleteUntil('it exits', () => cluster.failures.length > 0);
  t.match(cluster.failures, [{ code: 'STORE_CORRUPT', message: /state hash at entry/ }]);
});

t.test('a follower catches up by one snapshot, also if that is slow to begin (S9)', async (t) => {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1e6 };
  const world = await setUp(t, 3, { retention, tuning: { flushEntries: 5 } });
  const { cluster, leader, follower, kv, run, round, deleteUntil } = world;
  cluster.kill(follower);
  for (let i = 0; i < 30; i++) await round();
  let scans = 0;
  slowDown(leader, 1_000, ({ start }, options) => {
    return start[0] === NAMESPACE.revisionLog && options?.snapshot !== undefined && ++scans > 0;
  });
  await cluster.start(follower);
  const revisionOf = ({ replica }: SimMember) => replica!.kv.localRevision();
  await deleteUntil('it catches up', () => revisionOf(follower) >= revisionOf(leader) - 2);
  t.equal(scans, 2, 'one for the header, and one for the records');
  const { revision, hash } = await run(follower.replica!.kv.historyHash(0 as Revision));
  t.equal((await run(kv.historyHash(revision))).hash, hash);
  t.strictSame(cluster.failures, []);
});

t.test('a backup finishes, in the layout of a backup (S9)', async (t) => {
  const { kv, deleteUntil } = await setUp(t, 1);
  let saved: unknown;
  const saving = kv.openSnapshot({ serializable: false }).then(async (reading) => {
    const check = new SnapshotCheck(reading.header);
    for (let piece; (piece = await reading.next());) check.look(piece);
    check.finish();
    saved = check.header.schema;
  });
  await deleteUntil('it is verified', () => saved !== undefined);
  await saving;
  t.equal(saved, 1);
});

t.test('the space of compacted records is reclaimed (S9, S27)', async (t) => {
  const { leader, kv, run, deleteUntil } = await setUp(t, 1, { quotaBytes: 1e9 });
  const engine = leader.engines.current;
  let passes = 0;
  engine.sizeBytes = (range) => Promise.resolve(range === undefined ? 95e7 : 0);
  const reclaim = engine.reclaim.bind(engine);
  engine.reclaim = (range, options) => reclaim(range, options).then(() => void (passes += 1));
  await run(kv.compact(await run(kv.currentRevision())));
  await deleteUntil('a pass runs', () => passes > 0);
});
