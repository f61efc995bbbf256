/** Goal: an erased value leaves the WAL, and that costs no data and no needless snapshot (R114). */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { Flusher } from '../../state/flusher';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

const SECRET = 'hunter2-hunter2';
const retention = { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 1e6 };

function filesWithSecret({ disk }: SimMember): string[] {
  const files = [...disk.snapshot()].filter(([, bytes]) => Buffer.from(bytes).includes(SECRET));
  return files.map(([path]) => path);
}

/** A cluster that has overwritten the secret, and compacted that. */
async function setUp(seed: string, size: number, copies = 1) {
  const cluster = new SimReplicas(seed, size, {
    walSegmentBytes: 32 * 1024,
    tuning: { idleFlushBytesMin: 0 },
    retention: { ...retention, retainedBytes: 'auto' },
  });
  const { simulator } = cluster;
  const lines = new Map(cluster.members.map((member) => [member, [] as string[]]));
  for (const [member, own] of lines) {
    member.onInfo = (message) => {
      if (/defragmented|erased/.test(message)) own.push(message);
      if (message === 'defragmented') t.same(filesWithSecret(member), [], seed);
    };
  }
  await cluster.startAll();
  const leader = await cluster.leader();
  const { kv } = cluster.client();
  const put = (value: string) => {
    const write = { key: utf8('k'), value: utf8(value), leaseId: NO_ID, withPrevious: false };
    return kv.txn({ compare: [], success: [{ kind: 'put', ...write }], failure: [] });
  };
  for (let i = 0; i < copies; i++) await simulator.runUntilSettled(put(SECRET.padEnd(900)));
  // Only what the state has flushed is released to the retained log.
  await simulator.runFor(2_000);
  await simulator.runUntilSettled(put('changed'));
  const { revision } = await simulator.runUntilSettled(put('later'));
  await simulator.runUntilSettled(kv.compact(revision));
  await simulator.runFor(1_000);
  const linesOf = (member: SimMember): string[] => lines.get(member)!;
  const defrag = (member: SimMember) =>
    simulator.runUntilSettled(member.replica!.kv.retained.erase());
  const untilDone = (member: SimMember) =>
    simulator.runUntil('defragmented', () => linesOf(member).includes('defragmented'));
  const valueOn = async ({ replica }: SimMember): Promise<string> =>
    fromUtf8((await simulator.runUntilSettled(replica!.kv.get(utf8('k')))).keyValue!.value);
  return { cluster, simulator, leader, put, linesOf, defrag, untilDone, valueOn };
}

t.test('members erase their logs under writes, and survive power cuts after that', async (t) => {
  for (const size of [1, 3]) {
    const { cluster, simulator, put, defrag, untilDone, valueOn } = await setUp(
      `of ${size}`,
      size,
      30,
    );
    const { members } = cluster;
    t.match(filesWithSecret(members[0]!).sort().join(), size === 1 ? /\.wal/ : /retained.*\.wal/);
    for (const member of members) await defrag(member);
    for (let i = 0; i < 20; i++) {
      await simulator.runUntilSettled(put(`write ${i}`));
      await simulator.runFor(50);
    }
    for (const member of members) await untilDone(member);
    for (let restart = 0; restart < 3; restart++) {
      cluster.powerCut(members);
      await cluster.startAll();
      await cluster.leader();
      for (const member of members) t.equal(await valueOn(member), 'write 19');
    }
    t.same([members.flatMap(filesWithSecret), cluster.failures], [[], []]);
  }
});

t.test('a power cut at any time of an erasure loses nothing', async (t) => {
  for (let afterMs = 0; afterMs <= 1_500; afterMs += 125) {
    const { cluster, simulator, leader, defrag, valueOn } = await setUp(`cut ${afterMs}`, 1);
    await defrag(leader);
    await simulator.runFor(afterMs);
    cluster.powerCut([leader]);
    await cluster.startAll();
    t.same([await valueOn(leader), cluster.failures], ['later', []]);
  }
});

t.test('the log stays until the state holds its entries durably', async (t) => {
  const { simulator, leader, put, linesOf, defrag, untilDone } = await setUp('no flush', 1);
  const isLate = { now: true };
  const request = Reflect.get(Flusher.prototype, 'request');
  t.capture(Flusher.prototype, 'request', function (this: Flusher) {
    return isLate.now ? Promise.resolve() : request.call(this);
  });
  await simulator.runUntilSettled(put('not flushed'));
  await defrag(leader);
  await simulator.runFor(10_000);
  t.match(linesOf(leader), [/stays in the WAL/]);
  t.not(filesWithSecret(leader).length, 0);
  isLate.now = false;
  await untilDone(leader);
});

t.test('a member that is away does not delay an erasure, and gets a snapshot', async (t) => {
  const { cluster, simulator, leader, put, defrag, untilDone, valueOn } = await setUp('away', 3);
  const away = cluster.members.find((member) => member !== leader)!;
  cluster.kill(away);
  await simulator.runFor(5_000);
  await simulator.runUntilSettled(put('missed'));
  for (const member of cluster.members.filter((each) => each !== away)) {
    await defrag(member);
    await untilDone(member);
  }
  await cluster.start(away);
  await simulator.runFor(5_000);
  t.same([await valueOn(away), cluster.failures], ['missed', []]);
});
