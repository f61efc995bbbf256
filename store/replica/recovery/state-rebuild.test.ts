/**
 * A member with a corrupt state rebuilds it from a peer, without an operator (S7). Real replicas
 * run on simulated I/O. The corruption is in the engine, and the log is intact.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import { observeMarks } from '../../../base/mark';
import { RaftNode } from '../../../raft';
import { MemoryEngineSet } from '../../engine';
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { MemberStatus } from '../../member-status';
import { corrupt, META_KEYS, putMetaCounter, RecordWriter } from '../../mvcc';
import type { ReplicaConfig } from '../replica-options';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

t.setTimeout(180_000);

const NONE = 0 as Revision;

/** A cluster with some keys, flushed here and there. */
async function withKeys(
  seed: string,
  count = 3,
  keys = 60,
  config: Partial<ReplicaConfig> = {},
): Promise<SimReplicas> {
  const cluster = new SimReplicas(seed, count, { tuning: { flushEntries: 20 }, ...config });
  cluster.mayRebuild = true;
  await cluster.startAll();
  await cluster.leader();
  await write(cluster, 'key', keys);
  return cluster;
}

async function write(cluster: SimReplicas, name: string, keys: number): Promise<void> {
  const { kv } = cluster.client();
  for (let i = 0; i < keys; i++) {
    const put = kv.optimisticPut(utf8(`${name} ${i}`), utf8(`value ${i}`), NONE);
    await cluster.simulator.runUntilSettled(put);
  }
}

/** Corrupts many records of a stopped member. */
function rot({ engines }: SimMember): void {
  for (let i = 0; i < 40; i++) engines.current.flip(i / 40, i % 8);
}

async function follower(cluster: SimReplicas): Promise<SimMember> {
  const leader = await cluster.leader();
  return cluster.members.find((member) => member !== leader)!;
}

async function statusOf(cluster: SimReplicas, { name }: SimMember): Promise<MemberStatus> {
  return (await cluster.statuses()).find((status) => status.name === name)!;
}

/** All members have applied the same and are equal. */
async function areEqual(cluster: SimReplicas): Promise<boolean> {
  const isUp = ({ replica }: SimMember): boolean => replica !== undefined;
  await cluster.simulator.runUntil('all run', () => cluster.members.every(isUp));
  const { kv } = cluster.client();
  await cluster.simulator.runUntilSettled(kv.optimisticPut(utf8('last'), utf8('1'), NONE));
  await cluster.simulator.runFor(2_000);
  const lists = cluster.members.map(({ replica }) =>
    replica!.kv.list({ start: new Uint8Array(0), end: undefined }, { serializable: true }),
  );
  const [first, ...others] = await cluster.simulator.runUntilSettled(Promise.all(lists));
  return others.every((each) => JSON.stringify(each) === JSON.stringify(first));
}

t.test('a corrupt state is rebuilt from a peer at the next start (S7)', async (t) => {
  for (const ending of ['stop', 'kill', 'powerCut'] as const) {
    const cluster = await withKeys(`rebuild after ${ending}`);
    const member = await follower(cluster);
    if (ending === 'stop') await cluster.stop(member);
    else if (ending === 'kill') cluster.kill(member);
    else cluster.powerCut([member]);
    rot(member);
    await cluster.start(member);
    t.ok((await statusOf(cluster, member)).rebuiltMs > 0, ending);
    t.ok(await areEqual(cluster), 'it is as the others');
    cluster.kill(member);
    await cluster.start(member);
    t.ok((await statusOf(cluster, member)).rebuiltMs > 0, 'that is remembered');
    t.same(cluster.failures, []);
  }
});

t.test('an old state is converted, or rebuilt if it is corrupt (S7, S60)', async (t) => {
  // Without keys, the layouts have the same records. With keys, the old one lacks them all.
  for (const keys of [0, 5]) {
    const cluster = await withKeys('old layout', 3, keys);
    const member = await follower(cluster);
    await cluster.stop(member);
    const batch = (await member.engines.open()).batch();
    putMetaCounter(new RecordWriter(), batch, META_KEYS.schema, 3);
    await batch.write({ sync: true });
    await cluster.start(member);
    t.equal(
      member.replica!.hints.value.unprovenStarts,
      undefined,
      'a conversion resets the count of crashed starts',
    );
    t.equal((await statusOf(cluster, member)).rebuiltMs > 0, keys > 0);
    t.ok(await areEqual(cluster));
  }
});

t.test('a rebuild puts the damaged state aside, where an operator can still find it', async (t) => {
  const cluster = await withKeys('aside', 3, 30);
  const member = await follower(cluster);
  await cluster.stop(member);
  rot(member);
  const { engines } = member;
  const calls = t.capture(engines, 'putAside', engines.putAside.bind(engines));
  await cluster.start(member);
  t.equal(calls().length, 1);
});

t.test('an empty state is not replayed from the current members (R56)', async (t) => {
  const cluster = await withKeys('emptied', 3, 1);
  const { simulator } = cluster;
  const leader = await cluster.leader();
  const [member, removed] = cluster.members.filter((each) => each !== leader);
  await simulator.runUntilSettled(cluster.client().kv.memberRemove(removed!.memberId));
  await simulator.runFor(1_000);
  for (const each of [member!, removed!]) cluster.kill(each);
  member!.engines = new MemoryEngineSet();
  await cluster.start(member!, { peers: [leader, member!] });
  await simulator.runFor(2_000);
  t.ok((await statusOf(cluster, member!)).rebuiltMs > 0, 'a replay would forget the removed ID');
});

t.test('without a healthy peer it reports rebuilding, and serves nothing', async (t) => {
  const cluster = await withKeys('alone');
  const member = await follower(cluster);
  for (const each of cluster.members) cluster.kill(each);
  rot(member);
  await t.rejects(cluster.start(member), /not within 60000 virtual ms/);
  const { kv } = cluster.client([member.address]);
  const [answer] = await cluster.simulator.runUntilSettled(kv.endpointStatus());
  t.equal(answer!.reachable && answer!.status.role, 'rebuilding');
  const read = kv.get(utf8('key 1'), { serializable: true }).catch((error: unknown) => error);
  t.ok(isStoreError(await cluster.simulator.runUntilSettled(read)), 'and no answer');
  t.equal(member.replica, undefined);
});

t.test('two of three suffice, and no client sees the older state of the peer (R85)', async (t) => {
  const cluster = await withKeys('two');
  const leader = await cluster.leader();
  const [lagging, member] = cluster.members.filter((each) => each !== leader);
  cluster.kill(lagging!);
  await write(cluster, 'later', 30);
  for (const each of cluster.members) cluster.kill(each);
  // The engine cannot be opened, so even its applied index is unknown.
  member!.engines.beforeChange = (operation) => {
    if (operation === 'open') throw corrupt('memory', 'a table file is damaged');
  };
  await cluster.start(lagging!);
  await cluster.start(member!);
  t.notOk(member!.replica!.mayServe, 'nor may anybody else answer for it');
  const { kv } = cluster.client([member!.address]);
  const read = kv.get(utf8('later 29'), { serializable: true });
  t.ok((await cluster.simulator.runUntilSettled(read)).keyValue, 'it was there before');
  t.ok(member!.replica!.mayServe);
  t.ok((await statusOf(cluster, member!)).rebuiltMs > 0);
});

t.test('a peer behind the start of the local log is not used as a source (R44)', async (t) => {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 };
  const cluster = await withKeys('lagging', 3, 60, { retention, walSegmentBytes: 16 * 1024 });
  const leader = await cluster.leader();
  const [lagging, member] = cluster.members.filter((each) => each !== leader);
  // A clean stop keeps its state, so that it is behind and not empty.
  await cluster.stop(lagging!);
  await write(cluster, 'later', 120);
  for (const each of cluster.members) cluster.kill(each);
  rot(member!);
  await cluster.start(lagging!);
  const starting = cluster.start(member!);
  await t.rejects(starting, /not within 60000 virtual ms/, 'it waits for another one');
  cluster.kill(member!);
  await cluster.start(leader);
  await cluster.start(member!);
  t.ok(await areEqual(cluster));
});

t.test('the leader is the source, and holds its log meanwhile (R113)', async (t) => {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 };
  const cluster = await withKeys('from the leader', 3, 30, { retention });
  const [member, , last] = cluster.members as [SimMember, SimMember, SimMember];
  await cluster.stop(member);
  const leader = await cluster.leader();
  const holds = t.capture(RaftNode.prototype, 'holdLog', function (this: RaftNode) {
    t.ok(this.leadership().isLeader, 'the leader holds the log');
    return () => undefined;
  });
  if (leader !== last)
    await cluster.simulator.runUntilSettled(leader.replica!.kv.transferLeadership(last.memberId));
  rot(member);
  await cluster.start(member);
  t.equal(holds().length, 1);
});

t.test('a member that was far behind needs no snapshot after its rebuild (R113)', async (t) => {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 };
  const cluster = await withKeys('far behind', 3, 30, { retention });
  const member = await follower(cluster);
  await cluster.stop(member);
  await cluster.simulator.runFor(3_000);
  await write(cluster, 'missed', 60);
  rot(member);
  const marks: string[] = [];
  const before = observeMarks((name) => marks.push(name));
  t.teardown(() => void observeMarks(before));
  await cluster.start(member);
  t.ok(await areEqual(cluster));
  t.ok(marks.includes('state rebuilt from a peer'));
  t.notOk(marks.includes('follower needs a snapshot'));
});

t.test('a state whose reading ends the process is replaced after some starts (S7)', async (t) => {
  const cluster = await withKeys('abort');
  const member = await follower(cluster);
  cluster.kill(member);
  // LevelDB aborts the process on some corruption, with no error to catch.
  member.engines.beforeChange = (operation) => {
    if (operation === 'open') cluster.kill(member);
    if (operation === 'probe') throw corrupt('memory', 'reading it ends LevelDB with SIGABRT');
  };
  let starts = 0;
  for (; member.replica === undefined && starts < 20; starts++) {
    // The start of a killed process never settles, and the simulator gives up on it.
    await Promise.allSettled([cluster.start(member)]);
  }
  t.equal(starts, 4, 'the fifth start in all');
  t.ok((await statusOf(cluster, member)).rebuiltMs > 0);
  t.ok(await areEqual(cluster));
  t.same(cluster.failures, []);
});

t.test('power cuts during any number of starts leave a state trusted (S7)', async (t) => {
  const cluster = await withKeys('doubt');
  cluster.mayRebuild = false;
  const { simulator } = cluster;
  cluster.powerCut(cluster.members);
  for (const member of cluster.members) {
    let cuts = 0;
    member.engines.beforeChange = (operation) => {
      if (operation === 'open' && cuts++ < 8) cluster.powerCut([member]);
    };
    for (let start = 0; start < 8; start++) await Promise.allSettled([cluster.start(member)]);
    t.equal(cuts, 8, 'each start tried its own state');
  }
  await cluster.startAll();
  const { kv } = cluster.client();
  t.ok((await simulator.runUntilSettled(kv.get(utf8('key 59')))).keyValue);
  t.equal((await cluster.statuses())[0]?.rebuiltMs, 0);
});

t.test('all members lose an unsynced batch, and none needs a peer (S3)', async (t) => {
  const cluster = new SimReplicas('holes', 3);
  await cluster.startAll();
  for (const name of ['a', 'b', 'c']) {
    await write(cluster, name, 2);
    await cluster.simulator.runFor(500);
  }
  for (const member of cluster.members) {
    member.engines.current.loseBatch(1);
    cluster.kill(member);
  }
  await cluster.startAll();
  t.ok(await areEqual(cluster));
});

t.test('a member without peers fails to start, and names the remedy', async (t) => {
  const cluster = await withKeys('single', 1);
  const member = cluster.members[0]!;
  cluster.kill(member);
  rot(member);
  const error = await cluster.start(member).catch((each: unknown) => each);
  t.ok(hasCode(error, 'STORE_CORRUPT'));
  t.match((error as Error).message, /keelson snapshot restore/);
});

t.test('an empty state is rebuilt if the log no longer begins at index 1 (S7)', async (t) => {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 };
  const config = { retention, tuning: { flushEntries: 5 }, walSegmentBytes: 16 * 1024 };
  const cluster = await withKeys('emptied late', 3, 40, config);
  const member = await follower(cluster);
  await cluster.stop(member);
  member.engines = new MemoryEngineSet();
  await cluster.start(member);
  t.ok((await statusOf(cluster, member)).rebuiltMs > 0);
  t.ok(await areEqual(cluster));
});
