/**
 * Snapshots between real replicas on virtual time. A member that has fallen behind the log's start
 * catches up by snapshot while it serves, and after a crash at any step (R43 to R46).
 */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { hash128ToHex } from '../../../base/encoding/hash128';
import { observeMarks } from '../../../base/mark';
import type { Revision, TxnKv, WatchEvent } from '../../kv';
import { decodeApplied, META_KEYS } from '../../mvcc';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

const ALL = { start: new Uint8Array(0), end: undefined };

/** A log that hardly reaches back. */
const SHORT = {
  retention: { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 2 ** 30 },
  tuning: { flushEntries: 10 },
  historyKeptMs: 0,
};

/** After this long, the leader no longer retains its log for an absent member. */
const GONE_MS = 3_000;

/** Where a member's engine says that it is. */
function position(member: SimMember): string {
  const value = member.engines.current.getSync(META_KEYS.applied);
  const applied = decodeApplied(member.name, value!);
  return `${applied.index} ${applied.revision} ${hash128ToHex(applied.stateHash)}`;
}

async function putMany(kv: TxnKv, name: string, count: number): Promise<void> {
  for (let i = 0; i < count; i += 10) {
    const group = Array.from({ length: 10 }, (_, j) =>
      kv.optimisticPut(utf8(`${name} ${i + j}`), utf8(`${i}`), 0 as Revision),
    );
    for (const each of await Promise.all(group)) if (!each.succeeded) throw new Error('exists');
  }
}

async function eventually({ simulator }: SimReplicas, isTrue: () => boolean): Promise<boolean> {
  for (let i = 0; i < 200; i++) {
    if (isTrue()) return true;
    await simulator.runFor(50);
  }
  return false;
}

function whenEqual(cluster: SimReplicas): Promise<boolean> {
  return eventually(cluster, () => new Set(cluster.members.map(position)).size === 1);
}

/** One that follows, and the others. */
async function follower(cluster: SimReplicas): Promise<[SimMember, SimMember[]]> {
  const leader = await cluster.leader();
  const chosen = cluster.members.find((member) => member !== leader)!;
  return [chosen, cluster.members.filter((member) => member !== chosen)];
}

t.test(
  'a member that was cut off installs a snapshot while it serves (R43, R85, S35)',
  async (t) => {
    const cluster = new SimReplicas('snapshot live', 3, SHORT);
    const { simulator, network } = cluster;
    await cluster.startAll();
    const [away, others] = await follower(cluster);
    const kv = cluster.client(others.map(({ address }) => address)).kv;
    const own = cluster.client([away.address]).kv;
    const run = <T>(promise: Promise<T>): Promise<T> => simulator.runUntilSettled(promise);
    await run(putMany(kv, 'before', 20));
    const grant = await run(kv.grantLease(3_600));
    const events: WatchEvent[] = [];
    const watch = own.watch(ALL, { startRevision: 2 as Revision });
    const watching = (async () => {
      for await (const batch of watch) if (batch.kind === 'events') events.push(...batch.events);
    })();
    await simulator.runFor(500);
    t.equal(events.length, 20);
    const generations = away.engines.current.location;
    network.partition(
      [away.name],
      others.map(({ name }) => name),
    );
    await simulator.runFor(GONE_MS);
    let last = 0;
    let isReading = true;
    const reading = (async () => {
      while (isReading) {
        const { revision } = await own.list(ALL, { serializable: true });
        if (revision < last) throw new Error(`revision ${revision} after ${last}`);
        last = revision;
        await new Promise<void>((resolve) => void simulator.schedule(3, resolve));
      }
    })();
    await run(putMany(kv, 'meanwhile', 200));
    network.heal();
    t.ok(await whenEqual(cluster), `all are equal: ${cluster.members.map(position).join(', ')}`);
    t.not(away.engines.current.location, generations, 'by a snapshot');
    t.equal(away.engines.count, 1, 'the old state is gone');
    await run(putMany(kv, 'after', 20));
    await simulator.runFor(500);
    isReading = false;
    await run(reading);
    t.equal(last, 241, 'serializable reads never went back');
    watch.close();
    await run(watching);
    t.same(
      events.map(({ keyValue }) => keyValue.modRevision),
      Array.from({ length: 240 }, (_, i) => i + 2),
      'each event once and in order',
    );
    t.equal(fromUtf8(events.at(-1)!.keyValue.key), 'after 19');
    t.equal((await run(own.keepAliveLease(grant.leaseId))).ttlSeconds, 3_600);
    t.same(cluster.failures, []);
  },
);

t.test('a member that was down for long catches up, under writes', async (t) => {
  const cluster = new SimReplicas('snapshot down', 3, SHORT);
  const { simulator } = cluster;
  await cluster.startAll();
  const [away, others] = await follower(cluster);
  const kv = cluster.client(others.map(({ address }) => address)).kv;
  await simulator.runUntilSettled(putMany(kv, 'before', 20));
  cluster.kill(away);
  await simulator.runFor(GONE_MS);
  await simulator.runUntilSettled(putMany(kv, 'meanwhile', 200));
  const { revision } = await simulator.runUntilSettled(kv.compact(100 as Revision));
  t.equal(revision, 221);
  const writing = putMany(kv, 'later', 200);
  await cluster.start(away);
  await simulator.runUntilSettled(writing);
  t.ok(await whenEqual(cluster), `all are equal: ${cluster.members.map(position).join(', ')}`);
  const own = cluster.client([away.address]).kv;
  const read = await simulator.runUntilSettled(own.get(utf8('later 199')));
  t.equal(read.keyValue?.modRevision, 421);
  const old = own.list(ALL, { revision: 99 as Revision }).catch((error: unknown) => error);
  t.match(await simulator.runUntilSettled(old), { code: 'STORE_COMPACTED' });
  t.same(cluster.failures, []);
});

/** Crashes a lagging follower at its `step`-th disk or engine change. Returns whether it did. */
async function endAt(step: number, isPowerCut: boolean): Promise<boolean> {
  const cluster = new SimReplicas(`snapshot ends ${step} ${isPowerCut}`, 3, SHORT);
  const { simulator } = cluster;
  await cluster.startAll();
  const [away, others] = await follower(cluster);
  const kv = cluster.client(others.map(({ address }) => address)).kv;
  await simulator.runUntilSettled(putMany(kv, 'before', 10));
  cluster.kill(away);
  await simulator.runFor(GONE_MS);
  await simulator.runUntilSettled(putMany(kv, 'meanwhile', 40));
  await cluster.start(away);
  const ends = { steps: 0, hasEnded: false };
  const count = (): void => {
    ends.steps += 1;
    if (ends.steps !== step) return;
    ends.hasEnded = true;
    if (isPowerCut) cluster.powerCut([away]);
    else cluster.kill(away);
  };
  away.disk.beforeChange = count;
  away.engines.beforeChange = count;
  await simulator.runFor(1_000);
  const { hasEnded } = ends;
  ends.steps = Number.POSITIVE_INFINITY;
  if (hasEnded) {
    await cluster.start(away);
    await simulator.runUntilSettled(putMany(kv, 'after', 10));
  }
  if (!(await whenEqual(cluster))) {
    throw new Error(`after step ${step}: ${cluster.members.map(position).join(', ')}`);
  }
  // The old state is dropped after the switch to the new one.
  if (!(await eventually(cluster, () => away.engines.count === 1))) {
    throw new Error(`${away.engines.count} states after ${step}`);
  }
  if (cluster.failures.length > 0) throw cluster.failures[0];
  return hasEnded;
}

t.test('a member catches up after a crash at any step (R43 to R46)', async (t) => {
  const marks = new Set<string>();
  const before = observeMarks((name) => marks.add(name));
  t.teardown(() => observeMarks(before));
  for (const isPowerCut of [false, true]) {
    let step = 1;
    while (await endAt(step, isPowerCut)) step += 1;
    t.ok(step > 8, 'there are many steps', { step, isPowerCut });
  }
  t.ok(marks.has('install finished at open'), 'the window of R44 was among them');
});

t.test('a survivor sends no backup that lacks acknowledged writes of its WAL', async (t) => {
  for (const survives of ['a follower', 'an idle follower', 'the leader'] as const) {
    const cluster = new SimReplicas(survives, 2);
    const { simulator } = cluster;
    await cluster.startAll();
    const [other, [leader]] = await follower(cluster);
    await whenEqual(cluster);
    const [survivor, lost] = survives === 'the leader' ? [leader!, other] : [other, leader!];
    const put = (key: string) =>
      leader!.replica!.kv.optimisticPut(utf8(key), utf8(''), 0 as Revision);
    cluster.network.clog(other.name, leader!.name);
    const writing = put('acknowledged');
    await simulator.runFor(100);
    cluster.network.heal();
    // The follower has the entry, and never hears of its commit.
    if (survives === 'a follower') cluster.network.clog(leader!.name, other.name);
    await simulator.runUntilSettled(writing);
    await simulator.runFor(200);
    cluster.kill(lost);
    if (survives === 'the leader') put('never acknowledged').catch(() => undefined);
    await simulator.runFor(GONE_MS);
    const open = (withSessions: boolean) =>
      simulator.runUntilSettled(
        survivor.replica!.kv.openSnapshot({ serializable: true, withSessions }),
      );
    if (survives === 'a follower') {
      t.has(await open(true), { revision: 1 }, 'a member that rebuilds has its own WAL');
      await t.rejects(open(false), { code: 'RAFT_NO_LEADER', message: /its WAL may have/ });
    } else t.has(await open(false), { revision: 2 }, survives);
  }
});
