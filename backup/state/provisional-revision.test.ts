/** The first leader of members that were restored one by one raises their revision (S97). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { createLog, type Entry } from '../../raft';
import { afterRaise } from '../damaged/replay';
import { walOptions } from './offline-member';
import { planRestore, restoreState } from './restore';
import type { Revision } from '../../store/kv';
import { StateStore } from '../../store/state';
import { SimReplicas, type SimMember } from '../../store/test-support/sim-replicas';
import { Applier } from '../../store/replica/applier';
import { encodeFencedCommand } from '../../store/replica/proposals/fenced-command';
import { revisionAtTime } from '../../store/first-revision';
import { markProvisional } from '../../store/replica/recovery/provisional-revision';

const clusterId = '00000000000000c1';
const ALL = { start: utf8('a'), end: undefined };
/** The backup has one write. */
const PROVISIONAL = 3;

/** A stopped cluster with a backup, which `restore` gives to all members. */
async function setUp(seed: string) {
  const cluster = new SimReplicas(seed, 3);
  const { simulator } = cluster;
  const members = cluster.members as [SimMember, SimMember, SimMember];
  const put = async ({ replica }: SimMember, key: string): Promise<number> => {
    const pair = { key: utf8(key), value: utf8(key), leaseId: NO_ID, withPrevious: false };
    const success = [{ kind: 'put', ...pair } as const];
    return (await replica!.kv.txn({ compare: [], success, failure: [] })).revision;
  };
  await cluster.startAll();
  await simulator.runUntilSettled(put(members[0], 'saved'));
  const opening = members[0].replica!.kv.openSnapshot({ serializable: false, withSessions: false });
  const reading = await simulator.runUntilSettled(opening);
  const saved: Uint8Array[] = [];
  for (let piece; (piece = await simulator.runUntilSettled(reading.next()));) {
    saved.push(Uint8Array.from(piece));
  }
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (const piece of saved) yield await Promise.resolve(piece);
  }
  const snapshot = { madeMs: 0, header: reading.header, keys: 1, pieces };
  const plan = await planRestore(snapshot, { bumpRevision: 1 });
  const restoreOne = async (member: SimMember): Promise<void> => {
    const process = simulator.process('restore');
    const disk = member.disk.of(process);
    const identify = () => ({ clusterId, members });
    const { position } = await restoreState(member, plan, { memberCount: 3, identify });
    await markProvisional(disk, plan.revision);
    const edges = { disk, clock: process.clock, random: simulator.random };
    await createLog(walOptions({ ...member, ...edges, clusterId, location: '' }), position);
    member.engines = member.engines.killed();
  };
  const restore = async (): Promise<void> => {
    for (const member of members) {
      cluster.kill(member);
      cluster.wipe(member);
      await simulator.runUntilSettled(restoreOne(member));
    }
  };
  const byTime = (): number => revisionAtTime(simulator.process('clock').clock.wallMs(), 0);
  const revisions = async () => (await cluster.statuses()).map(({ revision }) => revision);
  return { cluster, simulator, members, put, restore, byTime, revisions };
}

t.test('a second restore repeats no revision, even for calls that await the leader', async (t) => {
  const { cluster, simulator, members, put, restore, byTime, revisions } = await setUp('twice');
  const [a, b, c] = members;
  let last = 0;
  for (const round of ['first', 'second']) {
    await restore();
    const atStart = byTime();
    t.ok(atStart > last);
    await cluster.start(a);
    await cluster.start(b);
    const ends: unknown[] = [];
    const sink = { offer: () => true, end: (error: unknown) => void ends.push(error) };
    a.replica!.kv.openWatch(ALL, Math.max(last, PROVISIONAL) as Revision, sink);
    const early = [a, b].flatMap((each) => [put(each, 'new'), each.replica!.kv.currentRevision()]);
    const seen = await simulator.runUntilSettled(Promise.all(early));
    t.ok(Math.min(...seen) >= atStart, `a majority suffices for the ${round}`);
    t.match(ends, [{ code: 'STORE_COMPACTED' }], 'a watch of the lost cluster ends');
    await cluster.start(c);
    last = await simulator.runUntilSettled(put(c, 'late'));
    await simulator.runFor(1_000);
    t.strictSame(await revisions(), [last, last, last]);
    t.equal(last, Math.max(...seen) + 1);
  }
  t.strictSame(cluster.failures, []);
});

t.test('a serializable read waits for the raise, and fails without a quorum', async (t) => {
  const { cluster, simulator, members, restore, byTime } = await setUp('serializable');
  const [a, b] = members;
  const read = () => simulator.runUntilSettled(a.replica!.kv.list(ALL, { serializable: true }));
  await restore();
  const atStart = byTime();
  await cluster.start(a);
  await t.rejects(read(), { code: 'RAFT_NO_LEADER' });
  cluster.kill(a);
  for (const member of [a, b]) await cluster.start(member);
  t.ok((await read()).revision >= atStart);
});

t.test('members agree on one raise, whenever their power fails', async (t) => {
  const { cluster, simulator, members, put, restore, byTime, revisions } = await setUp('crashes');
  for (let afterMs = 0; afterMs < 18; afterMs += 3) {
    await restore();
    const atStart = byTime();
    await cluster.startAll();
    const leads = ({ replica }: SimMember): boolean => replica!.knowsLeader;
    while (!members.some(leads)) await simulator.runFor(1);
    await simulator.runFor(afterMs);
    cluster.powerCut(members);
    await cluster.startAll();
    const first = await simulator.runUntilSettled(put(members[0], 'new'));
    cluster.powerCut(members);
    await cluster.startAll();
    const second = await simulator.runUntilSettled(put(members[1], 'new'));
    await simulator.runFor(200);
    t.ok(first > atStart);
    t.strictSame([second, ...(await revisions())], Array(4).fill(first + 1));
  }
  t.strictSame(cluster.failures, []);
});

t.test('a salvage applies the first raise in the WAL, and no later one', async (t) => {
  const { members, restore } = await setUp('salvage');
  await restore();
  const entries = [100, 200].map((revision, i) => {
    const requestId = { memberId: NO_ID, incarnation: 1, counter: 0 };
    const raise = { from: PROVISIONAL as Revision, revision: revision as Revision };
    const data = encodeFencedCommand(2, requestId, { kind: 'raiseRevision', ...raise });
    return { index: i + 2, term: 2, kind: 'normal', data } as Entry;
  });
  const open = async ({ engines }: SimMember) =>
    StateStore.open({ engine: await engines.open(), clusterId });
  const served = { current: await open(members[0]) };
  const applier = new Applier(served);
  await applier.apply(entries, applier.applied().confState);
  t.same([served.current.revision(), served.current.compactRevision()], [100, 100]);
  const damaged = await afterRaise(await open(members[1]), { entries, afterGap: undefined });
  t.equal(damaged.revision(), 100);
});
