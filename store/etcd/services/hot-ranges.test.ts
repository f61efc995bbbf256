/** Large ranges that are served from memory while they do not change. */
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { RealClock } from '../../../base/node';
import { delay } from '../../../base/ports/clock';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { MemoryEngine } from '../../engine';
import type { Revision, TxnKv } from '../../kv';
import { openLocalStore } from '../../replica';
import { withEtcd } from '../../test-support/etcd-member';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { UserStore, type ServedStore } from '../../wire';
import { loneShare } from '../../test-support/etcd-member';
import { ReadSlots } from './read-slots';
import { KV } from '../proto';
import { HOT_RANGE_LIMITS, HotRanges } from './hot-ranges';

const RANGE = { key: utf8('r/'), rangeEnd: utf8('r0') };
const LARGE = new Uint8Array(HOT_RANGE_LIMITS.bytesMin / 2).fill(7);

function put(store: TxnKv, key: string, value: Uint8Array = LARGE) {
  const operation = { key: utf8(key), value, leaseId: NO_ID, withPrevious: false };
  return store.txn({ compare: [], success: [{ kind: 'put', ...operation }], failure: [] });
}

/** Counts the lists that reach the store. */
function countLists(store: ServedStore): () => number {
  const list = store.list.bind(store);
  let count = 0;
  store.list = (...asked) => {
    count += 1;
    return list(...asked);
  };
  return () => count;
}

async function openStore(t: Test): Promise<ServedStore> {
  const clock = new RealClock();
  const random = new SeededRandom('hot');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  for (const key of ['r/a', 'r/b', 'r/c']) await put(local.kv, key);
  return local.kv;
}

/** Reads `r/` without a server; `mayRead` stands in for the caller's permissions. */
function readerOf(store: ServedStore, hot: HotRanges, mayRead = () => true) {
  const call = { metadata: {}, signal: AbortSignal.any([]) };
  const user = new UserStore(store, { unnamed: store, identify: () => 'trusted' });
  user.requireReading = () => (mayRead() ? Promise.resolve() : Promise.reject(new Error('denied')));
  const source = {
    store: user,
    catchUp: () => store.get(RANGE.key),
    memory: loneShare(),
    slots: new ReadSlots(),
    call,
  };
  const range = { start: RANGE.key, end: RANGE.rangeEnd };
  const wanted = { range, revision: 0 as Revision, keysOnly: false, countOnly: false };
  return (limit = 0, serializable = false) =>
    hot.read(source, { kind: 'range', ...wanted, limit }, serializable);
}

t.test('S56 a repeated range comes from memory until a key in it changes', async (t) => {
  const store = await openStore(t);
  const lists = countLists(store);
  const { caller, address } = await withEtcd(t, { store });
  const read = async (more = {}) => {
    const { header, kvs, count } = await caller.ask(KV.range, { ...RANGE, ...more });
    const keys = kvs.map(({ key, value }) => `${fromUtf8(key)}=${value.length}`);
    return { revision: header?.revision, keys, count };
  };
  const first = await read();
  t.same([await read(), await read(), await read()], [first, first, first]);
  t.equal(lists(), 2);

  await put(store, 'other');
  t.same(await read(), { ...first, revision: 5 }, 'other keys move the revision only');
  const body = JSON.stringify({ key: btoa('r/'), range_end: btoa('r0') });
  const response = await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body });
  const value = Buffer.from(LARGE).toString('base64');
  t.match(await response.json(), { count: '3', kvs: [{ key: btoa('r/a'), value }] });
  t.equal(lists(), 2);
  t.same((await read({ limit: 1 })).keys, first.keys.slice(0, 1));
  t.same((await read({ keysOnly: true })).keys, ['r/a=0', 'r/b=0', 'r/c=0']);
  t.same((await read({ revision: 3 })).keys, first.keys.slice(0, 2));

  await put(store, 'r/d', utf8('new'));
  t.same((await read()).keys, [...first.keys, 'r/d=3']);
  await read();
  await caller.ask(KV.deleteRange, { key: utf8('r/d') });
  t.same(await read(), { ...first, revision: 7 });
});

t.test('S56 a write during the read that fills the cache is not missed', async (t) => {
  const store = await openStore(t);
  const read = readerOf(store, new HotRanges(store, new RealClock()));
  await read();
  const list = store.list.bind(store);
  store.list = async (...asked) => {
    store.list = list;
    const page = await list(...asked);
    await put(store, 'r/d');
    return page;
  };
  t.equal((await read()).count, 3);
  t.equal((await read(0, true)).count, 4);
});

t.test('S56 a hot range is confirmed, authorized, bounded and evicted', async (t) => {
  const cluster = new SimReplicas('hot ranges', 3);
  const { simulator } = cluster;
  const run = <T>(promise: Promise<T>): Promise<T> => simulator.runUntilSettled(promise);
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const store = follower.replica!.kv;
  for (const key of ['r/a', 'r/b', 'r/c']) await run(put(store, key));
  const lists = countLists(store);
  let mayRead = true;
  const read = readerOf(store, new HotRanges(store, follower.process!.clock), () => mayRead);
  const listsFor = async (limit: number): Promise<number> => {
    const before = lists();
    for (let i = 0; i < 3; i++) await run(read(limit));
    return lists() - before;
  };
  t.equal(await listsFor(0), 2);
  mayRead = false;
  await t.rejects(run(read()), { message: 'denied' });
  mayRead = true;
  await simulator.runFor(HOT_RANGE_LIMITS.unusedMs + 1);
  t.equal(await listsFor(0), 1, 'an unused range is evicted');

  let kept = 1;
  while ((await listsFor(10 + kept)) < 3 && kept < 100) kept += 1;
  t.equal(kept, Math.floor(HOT_RANGE_LIMITS.bytesMax / (3 * LARGE.length + 300)));

  for (const member of cluster.members) if (member !== follower) cluster.kill(member);
  t.equal((await run(read(0, true))).count, 3);
  await t.rejects(run(read()), 'a linearizable read needs a quorum');
});

/** With so short a log, a member that was away catches up by a snapshot. */
const SHORT_LOG = {
  retention: { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 2 ** 30 },
  tuning: { flushEntries: 10 },
  historyKeptMs: 0,
};

/** Reads `r/` on every member, again and again, while the range changes and members fail. */
async function readUnderFaults(seed: string) {
  const cluster = new SimReplicas(seed, 3, SHORT_LOG);
  const { simulator, network, members } = cluster;
  const random = new SeededRandom(seed);
  const { kv } = cluster.client();
  const writes: { key: string; revision: number }[] = [];
  const write = async (key: string, value?: Uint8Array) => {
    const { revision } = await simulator.runUntilSettled(put(kv, key, value));
    writes.push({ key, revision });
  };
  const stateAt = (revision: number) =>
    ['r/a', 'r/b'].map((key) => writes.findLast((w) => w.key === key && w.revision <= revision));
  const reads: { atLeast: number; revision: number; versions: number[] }[] = [];
  const counts = { hits: 0, snapshots: 0 };
  const readForever = async ({ replica, process }: SimMember) => {
    const lists = countLists(replica!.kv);
    const read = readerOf(replica!.kv, new HotRanges(replica!.kv, process!.clock));
    for (;;) {
      const serializable = random.below(2) === 0;
      const atLeast = serializable ? 0 : writes.at(-1)!.revision;
      const before = lists();
      const found = await read(0, serializable).catch(() => undefined);
      if (found !== undefined) {
        const versions = (found.encoded?.pairs.decode() ?? found.keyValues).map(
          ({ modRevision }) => modRevision,
        );
        reads.push({ atLeast, revision: found.revision, versions });
        if (lists() === before) counts.hits += 1;
      }
      await delay(process!.clock, random.below(400));
    }
  };
  await cluster.startAll();
  for (const key of ['r/a', 'r/b']) await write(key);
  for (const member of members) void readForever(member);
  await simulator.runFor(2_000);

  for (let round = 0; round < 4; round++) {
    const victim = members[random.below(members.length)]!;
    const others = members.filter((member) => member !== victim).map(({ name }) => name);
    const { location } = victim.engines.current;
    const faults = [
      () => network.partition([victim.name], others),
      () => victim.process!.pause(),
      () => cluster.kill(victim),
      () => cluster.powerCut([victim]),
    ];
    faults[round % faults.length]!();
    await simulator.runFor(3_000);
    await write(random.below(2) === 0 ? 'r/a' : 'r/b');
    for (let i = random.below(2) * 30; i > 0; i--) await write('other', utf8('x'));
    await simulator.runFor(1_000);
    network.heal();
    victim.process!.resume();
    if (victim.replica === undefined)
      await cluster.start(victim).then(() => void readForever(victim));
    await simulator.runFor(2_000);
    if (victim.engines.current.location !== location) counts.snapshots += 1;
  }
  const wrong = reads.filter(
    ({ atLeast, revision, versions }) =>
      revision < atLeast || stateAt(revision).some((write, i) => write?.revision !== versions[i]),
  );
  return { wrong, failures: cluster.failures, ...counts };
}

t.test('S56 no read is stale across partitions, pauses, crashes and snapshots', async (t) => {
  const totals = { hits: 0, snapshots: 0 };
  for (let seed = 0; seed < (isLongRun ? 20 : 1); seed++) {
    const { wrong, failures, hits, snapshots } = await readUnderFaults(`hot faults ${seed}`);
    t.strictSame({ wrong, failures }, { wrong: [], failures: [] }, `seed ${seed}`);
    totals.hits += hits;
    totals.snapshots += snapshots;
  }
  t.ok(totals.hits > 0 && totals.snapshots > 0, JSON.stringify(totals));
});
