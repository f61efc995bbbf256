/** Retained history on simulated replicas: its time, its space, and who is asked for it (S71). */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { realCredentials } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { RAFT_DEFAULTS } from '../../raft';
import { storeError, type Operation, type WatchOptions } from '../../store';
import type { AuthChange } from '../../store/auth';
import type { ReplicaConfig } from '../../store/replica';
import { ReleaseJob } from '../../store/replica/maintenance/release-job';
import { Reclaimer } from '../../store/state/reclaimer';
import { ALL, at, put, remove } from '../../store/state/test-support';
import { SimReplicas, type SimMember } from '../../store/test-support/sim-replicas';
import { DEFAULT_TUNING } from '../../store/tuning';
import { createKvClient, withLogin } from '../../store/wire';
import { openRetained, type Retained } from './retained';
import { revisionBefore, timeOf } from './times';

/** The stored index has whole chunks of history, which the memory engine does not compress. */
const tuning = { index: { ...DEFAULT_TUNING.index, chunkEntries: 32 } };
const KEPT = { undeleteKeptMs: 60_000, historyKeptMs: 0, tuning };

async function setUp(t: Test, size: number, config: Partial<ReplicaConfig> = {}) {
  const cluster = new SimReplicas(t.name, size, { ...KEPT, ...config });
  cluster.credentials = { ...realCredentials(4), isPassword: () => Promise.resolve(true) };
  await cluster.startAll();
  t.teardown(() => deepEqual(cluster.failures, []));
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const wait = (ms: number) => cluster.simulator.runFor(ms);
  const { kv, process } = cluster.client();
  const { clock } = process;
  const write = async (...success: Operation[]) =>
    (await run(kv.txn({ compare: [], success, failure: [] }))).revision;
  const open = (endpoints = cluster.endpoints) =>
    run(openRetained({ network: cluster.network.of(process), endpoints }, kv, clock));
  /** Puts a key and deletes it two seconds later. Resolves with the delete's compacted revision. */
  const lose = async (key: string, value = 'value') => {
    await write(put(key, value));
    await wait(2_000);
    const revision = await write(remove(key));
    await wait(2_000);
    await run(kv.compact(await write(put('later', ''))));
    await wait(2_000);
    return revision;
  };
  const valueBefore = async (retained: Retained, key: string, revision: number) => {
    const read = retained.kv.get(utf8(key), { revision: at(revision - 1) });
    return run(read.then((it) => fromUtf8(it.keyValue!.value)).catch(codeOf));
  };
  const has = async (key: string, revision: number) =>
    (await valueBefore(await open(), key, revision)) !== 'STORE_COMPACTED';
  return { cluster, kv, clock, run, wait, write, open, lose, valueBefore, has };
}

function codeOf(error: unknown): string {
  return (error as { code: string }).code;
}

t.test('a compacted delete is readable for the set time, also after a kill', async (t) => {
  const { cluster, kv, clock, run, wait, open, lose, valueBefore, has } = await setUp(t, 1);
  await wait(3_000);
  const deletedMs = clock.wallMs() + 2_000;
  const revision = await lose('a');
  t.equal((await cluster.statuses())[0]?.undeleteFromMs, 0, 'nothing was removed yet');
  await wait(20_000);
  cluster.kill(cluster.members[0]!);
  await cluster.start(cluster.members[0]!);
  await wait(20_000);
  const retained = await open();
  t.equal(await valueBefore(retained, 'a', revision), 'value');
  const lateMs = retained.timeOf(revision)! - deletedMs;
  t.ok(lateMs >= 0 && lateMs <= 10_000, `its time is ${lateMs} ms late`);
  t.equal(await run(kv.get(utf8('a'), { revision }).catch(codeOf)), 'STORE_COMPACTED');
  const batches: unknown[] = [];
  const watch = async (noPuts: boolean) => {
    const options = { startRevision: revision, noPuts };
    for await (const it of retained.kv.watch(ALL, options)) batches.push(it);
  };
  await run(watch(false));
  t.match(batches, [{ events: [{ kind: 'delete' }, { kind: 'put' }] }, { kind: 'progress' }]);
  await run(watch(true));
  t.match(batches[2], { events: { length: 1, 0: { kind: 'delete' } } });
  await wait(30_000);
  t.notOk(await has('a', revision));
  t.ok((await cluster.statuses())[0]!.undeleteFromMs! >= deletedMs);
});

t.test('without a time, a compaction removes at once, and times are still known', async (t) => {
  const { write, open, lose, has } = await setUp(t, 1, { undeleteKeptMs: 0 });
  t.notOk(await has('a', await lose('a')));
  const revision = await write(put('b', ''));
  t.type((await open()).timeOf(revision), 'number');
});

t.test('the member that reaches furthest is asked, and the next if it fails', async (t) => {
  const { cluster, run, open, lose, valueBefore } = await setUp(t, 3);
  const [first, second, third] = cluster.members;
  const older = await lose('a');
  for (const member of [first, second]) await run(member!.replica!.kv.retained.erase());
  const newer = await lose('b');
  const retained = await open([first!.address]);
  t.equal(await valueBefore(retained, 'a', older), 'value', 'although it is not an endpoint');
  cluster.kill(third!);
  t.equal(await valueBefore(retained, 'b', newer), 'value');
  t.equal(await valueBefore(retained, 'a', older), 'STORE_UNREACHABLE', 'not called compacted');
  t.same(retained.absent, []);
  const rest = await open();
  t.equal(await valueBefore(rest, 'a', older), 'STORE_COMPACTED');
  t.match(rest, { absent: { length: 1, 0: third!.address } });
});

t.test('without a member that gives its reach, it does not go on with less history', async (t) => {
  const { cluster, open } = await setUp(t, 1);
  const { kv } = cluster.members[0]!.replica!;
  const reach = () => Promise.reject(storeError('STORE_TIMEOUT', 'late'));
  Object.defineProperty(kv, 'retained', { value: { ...kv.retained, reach } });
  await t.rejects(open(), { message: /No member responded with its history/ });
});

t.test('it waits for an election', async (t) => {
  const { cluster, open, lose, valueBefore } = await setUp(t, 3);
  const revision = await lose('a');
  cluster.kill(await cluster.leader());
  t.equal(await valueBefore(await open(), 'a', revision), 'value');
});

t.test('a member shows no time for what it applied after a crash or an absence', async (t) => {
  const { cluster, clock, run, wait, write, open } = await setUp(t, 3, {
    undeleteKeptMs: 3_600_000,
  });
  const [first, second, third] = cluster.members;
  const timeAt = async ({ replica }: SimMember, revision: number) =>
    timeOf([{ reach: await run(replica!.kv.retained.reach()), aheadMs: 0 }], revision);
  await wait(3_000);
  cluster.kill(third!);
  await cluster.leader();
  const missed = await write(put('a', ''));
  const missedMs = clock.wallMs();
  await wait(60_000);
  await cluster.start(third!);
  await wait(5_000);
  t.equal(await timeAt(third!, missed), undefined);
  t.ok((await open()).timeOf(missed)! - missedMs <= 10_000, 'the others know it');
  const unnoted = await write(put('b', ''));
  for (const member of [first, second, third]) cluster.kill(member!);
  await wait(60_000);
  for (const start of ['first', 'second']) {
    await cluster.startAll().then(() => wait(15_000));
    const known = await write(put('c', ''));
    const retained = await open();
    t.same([retained.timeOf(unnoted), typeof retained.timeOf(known)], [undefined, 'number'], start);
    t.ok(retained.revisionBefore({ timeMs: missedMs + 30_000, isOwnClock: true }) < unnoted);
    for (const member of cluster.members) await cluster.stop(member);
  }
});

t.test('a member shows no time for what it applies in a long catch-up', async (t) => {
  const raft = { ...RAFT_DEFAULTS, maxMessageBytes: 1, maxInflightMessages: 1 };
  const { cluster, run, wait, write } = await setUp(t, 3, { undeleteKeptMs: 3_600_000, raft });
  const third = cluster.members[2]!;
  await wait(3_000);
  cluster.kill(third);
  await cluster.leader();
  const missed: number[] = [];
  for (let i = 0; i < 100; i++) missed.push(await write(put('a', '')));
  await wait(60_000);
  Object.assign(cluster.network.conditions, { delayMinMs: 40, delayMaxMs: 40 });
  await cluster.start(third);
  await wait(4_000);
  t.ok((await run(third.replica!.status())).revision < missed.at(-1)!, 'it is still behind');
  await wait(20_000);
  const known = await write(put('b', ''));
  const member = { reach: await run(third.replica!.kv.retained.reach()), aheadMs: 0 };
  const timed = [...missed, known].filter((it) => timeOf([member], it) !== undefined);
  t.same(timed, [known]);
});

t.test('a time leads to no later revision, whichever clock is ahead', (t) => {
  const periods = [10, 20, 30, 40].map((revision) => ({ revision, timeMs: revision * 1_000 }));
  const reach = { retainedRevision: at(1), eventsRevision: at(1), periods, nowMs: 50_000 };
  const before = (aheadMs: number, isOwnClock: boolean) =>
    revisionBefore([{ reach, aheadMs }], { timeMs: 30_000, isOwnClock });
  t.same([before(0, true), before(10_000, true), before(-10_000, true)], [20, 30, 10]);
  t.same([before(10_000, false), before(-10_000, false)], [20, 10]);
  t.end();
});

t.test('a time is not taken from a member whose clock was slow until its restart', (t) => {
  const member = (lateMs: number, changes = {}) => {
    const periods = [1, 2, 3, 4].map((it) => ({
      revision: 10 * it,
      timeMs: it * 100_000 + lateMs,
    }));
    const reach = { retainedRevision: at(1), eventsRevision: at(1), periods, nowMs: 500_000 };
    return { reach: { ...reach, ...changes }, aheadMs: 0 };
  };
  const before = (...members: ReturnType<typeof member>[]) =>
    revisionBefore(members, { timeMs: 250_000, isOwnClock: true });
  const right = member(0);
  const slow = member(-100_000);
  const late = member(200_000);
  t.same([before(slow, right, right), before(slow, right)], [20, 20]);
  t.equal(before(late, right, right), 20, 'nor from one that is alone with later times');
  t.equal(before(member(-55_000), member(-45_000)), 30, 'a time may be some seconds late');
  t.equal(before(right, member(200_000, { untimed: [{ from: 1, to: 40 }] })), 20);
  t.end();
});

t.test('a watch at the compact revision shows a later user no previous value', async (t) => {
  const { cluster, run, write } = await setUp(t, 1);
  const { kv } = cluster.members[0]!.replica!;
  const change = (...changes: AuthChange[]) =>
    run(Promise.all(changes.map((it) => kv.changeAuth(it))));
  const addUser = (user: string, role: string) =>
    change({ kind: 'userAdd', user, passwordHash: 'x' }, { kind: 'userGrantRole', user, role });
  const range = { start: utf8('a'), end: utf8('c') };
  const permission = { kind: 'read', range } as const;
  await change(
    { kind: 'roleAdd', role: 'r' },
    { kind: 'roleGrantPermission', role: 'r', permission },
  );
  await write(put('a', 'secret'));
  await addUser('early', 'r');
  const startRevision = await write(remove('a'), put('b', 'new'));
  await addUser('root', 'root').then(() => addUser('late', 'r'));
  await change({ kind: 'enable', tokenSecret: '0'.repeat(64) });
  const process = cluster.simulator.process('reader');
  const firstOf = async (user: string, options: WatchOptions = {}, start = range.start) => {
    const client = createKvClient({
      network: withLogin(cluster.network.of(process), { user, password: 'x' }),
      endpoints: cluster.endpoints,
      clock: process.clock,
      random: new SeededRandom(user),
    });
    const watch = client.watch({ ...range, start }, { startRevision, ...options });
    const first = watch[Symbol.asyncIterator]().next();
    return run(first.then((it): unknown => it.value).catch((error: unknown) => error)).finally(() =>
      client.close(),
    );
  };
  const shown = { events: [{ previous: { value: utf8('secret') } }] };
  t.match(await firstOf('late'), shown, 'not compacted yet');
  await run(kv.compact(startRevision));
  for (const user of ['root', 'early']) t.match(await firstOf(user), shown, user);
  const details = { compactRevision: startRevision + 1 };
  t.match(await firstOf('late'), { code: 'STORE_COMPACTED', details });
  t.match(await firstOf('late', { noPrevious: true }), { events: { length: 2 } });
  t.match(await firstOf('late', {}, utf8('b')), { events: [{ kind: 'put' }] });
});

t.test('an erasure removes the records, and then rewrites the files', async (t) => {
  const { cluster, run, wait, lose } = await setUp(t, 1);
  const [member] = cluster.members;
  const passes = t.capture(Reclaimer.prototype, 'pass', () => Promise.resolve(true));
  await lose('secret', 'x'.repeat(50_000));
  t.ok((await member!.engines.current.sizeBytes()) > 50_000);
  await run(member!.replica!.kv.retained.erase());
  await wait(10_000);
  t.ok((await member!.engines.current.sizeBytes()) < 10_000);
  t.same(
    passes().map(({ args: [mode, options] }) => [mode, options?.isForced]),
    [['rewrite', false]],
  );
});

t.test('it takes a quarter of the quota, is not in the size, and gives way to data', async (t) => {
  const config = { quotaBytes: 8_000_000, undeleteKeptMs: 3_600_000 };
  const { cluster, wait, write, lose, has } = await setUp(t, 1, config);
  const value = 'x'.repeat(600_000);
  const lost = new Map<string, number>();
  for (const key of 'abcde') lost.set(key, await lose(key, value));
  const kept = async () => {
    let keys = '';
    for (const [key, revision] of lost) if (await has(key, revision)) keys += key;
    return keys;
  };
  t.equal(await kept(), 'cde');
  t.ok((await cluster.statuses())[0]!.databaseBytes < 50_000);
  for (let i = 0; i < 9; i++) await write(put(`live${i}`, value));
  await wait(2_000);
  t.equal(await kept(), 'e', 'with the live data it stays within four fifths');
  // Together with what is retained, these exceed the quota before it can give way.
  for (let i = 9; i < 13; i++) await write(put(`live${i}`, value));
  for (let i = 0; i < 10; i++) {
    await wait(500);
    t.same((await cluster.statuses())[0]!.alarms, []);
  }
  t.equal(await kept(), '');
});

t.test('it raises no alarm while it has yet to give way', async (t) => {
  const { cluster, wait, write, lose, has } = await setUp(t, 1, { quotaBytes: 4_000_000 });
  const value = 'x'.repeat(900_000);
  const revision = await lose('lost', value);
  t.capture(ReleaseJob.prototype, 'step', () => Promise.resolve());
  for (const key of 'abcd') await write(put(key, value));
  await wait(10_000);
  t.ok((await cluster.members[0]!.engines.current.sizeBytes()) > 4_000_000);
  t.same((await cluster.statuses())[0]!.alarms, []);
  t.ok(await has('lost', revision));
});

t.test('the old copies of deleted keys do not push their history out', async (t) => {
  const { cluster, write, lose, has } = await setUp(t, 1, { quotaBytes: 4_000_000 });
  const engine = cluster.members[0]!.engines.current;
  const sizeBytes = engine.sizeBytes.bind(engine);
  // LevelDB keeps the copy among the current keys until it merges their files.
  engine.sizeBytes = async (range) => (await sizeBytes(range)) + (range ? 0 : 600_000);
  for (const key of 'abc') await write(put(key, 'x'.repeat(730_000)));
  t.ok(await has('d', await lose('d', 'x'.repeat(600_000))));
});

t.test('it gives way to a disk that fills, and has its space reclaimed', async (t) => {
  const { cluster, wait, write, lose, has } = await setUp(t, 1);
  const passes = t.capture(Reclaimer.prototype, 'pass', () => Promise.resolve(true));
  await write(put('stays', 'x'.repeat(1_200_000)));
  const revision = await lose('a', 'x'.repeat(1_200_000));
  const leaveFree = (bytes: number) => {
    const space = { spareBytes: () => Promise.resolve(bytes), jobsBytes: 0 };
    Object.assign(cluster.members[0]!.engines.current, { space });
  };
  // LevelDB keeps what was removed until a pass.
  const engine = cluster.members[0]!.engines.current;
  const fileBytes = await engine.sizeBytes();
  engine.sizeBytes = () => Promise.resolve(fileBytes);
  leaveFree(2 ** 28 + 6_000_000);
  await wait(3_000);
  t.ok(await has('a', revision));
  t.same(passes(), []);
  leaveFree(2 ** 28 + 4_000_000);
  await wait(5_000);
  t.notOk(await has('a', revision));
  t.same(
    passes().map(({ args: [mode, options] }) => [mode, options?.isForced]),
    [['reclaim', false]],
  );
});

t.test('in a full store, a delete frees its space at once', async (t) => {
  const { cluster, wait, write } = await setUp(t, 1, { quotaBytes: 1_000_000 });
  for (const key of 'abcdef') await write(put(key, 'x'.repeat(190_000)));
  await wait(3_000);
  t.equal((await cluster.statuses())[0]!.alarms.length, 1);
  await write(remove('a', 'c'));
  await wait(8_000);
  t.same((await cluster.statuses())[0]!.alarms, []);
  t.ok((await cluster.members[0]!.engines.current.sizeBytes()) < 800_000);
});
