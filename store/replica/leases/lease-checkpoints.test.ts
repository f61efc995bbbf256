/**
 * A lease's remaining TTL survives a leader change (S41). Three real replicas run on virtual time,
 * with checkpoints every second instead of every five minutes.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { observeMarks } from '../../../base/mark';
import type { ConfState, Term } from '../../../raft';
import type { CommandBody } from '../../command';
import { MemoryEngineSet } from '../../engine';
import type { Revision } from '../../kv';
import { SimReplicas } from '../../test-support/sim-replicas';
import { entries, SnapshotMember } from '../../test-support/snapshot-member';
import { readWatch } from '../../test-support/watch-reader';

const ALL = { start: new Uint8Array(0), end: undefined };
const TTL_SECONDS = 20;

/** A cluster with a lease that is twelve seconds old, and a client of a follower. */
async function withLease(seed: string) {
  const cluster = new SimReplicas(seed, 3, { leaseCheckpointMs: 1_000 });
  const { simulator } = cluster;
  await cluster.startAll();
  const leader = await cluster.leader();
  const followers = cluster.members.filter((member) => member !== leader);
  const { kv } = cluster.client(followers.map(({ address }) => address));
  const run = <T>(promise: Promise<T>): Promise<T> => simulator.runUntilSettled(promise, 60_000);
  const { leaseId } = await run(kv.grantLease(TTL_SECONDS));
  const startMs = simulator.nowMs;
  await run(kv.optimisticPut(utf8('a'), utf8(''), 0 as Revision, { leaseId }));
  await simulator.runFor(12_000);
  return { cluster, simulator, leader, kv, run, leaseId, startMs };
}

t.test('a new leader gives a lease its remaining TTL, and no less', async (t) => {
  const marks = new Set<string>();
  const before = observeMarks((name) => marks.add(name));
  t.teardown(() => observeMarks(before));
  const { cluster, simulator, leader, kv, run, leaseId, startMs } = await withLease('left');
  const { remainingSeconds } = await run(kv.leaseTimeToLive(leaseId));
  t.ok(remainingSeconds >= 6 && remainingSeconds <= 8, `${remainingSeconds} s, through a follower`);
  cluster.kill(leader);
  await cluster.leader();
  const after = await run(kv.leaseTimeToLive(leaseId, { withKeys: true }));
  t.ok(after.remainingSeconds <= 10, `${after.remainingSeconds} s under the next leader`);
  t.same([after.ttlSeconds, after.keys.length], [TTL_SECONDS, 1]);
  t.same((await run(kv.leaseList())).leaseIds, [leaseId]);
  const watch = readWatch(kv.watch(ALL, { startRevision: 3 as Revision }));
  t.same((await run(watch.next())).events, ['delete a= was ']);
  const livedMs = simulator.nowMs - startMs;
  t.ok(livedMs >= TTL_SECONDS * 1_000, `it lived for ${Math.round(livedMs)} ms`);
  t.ok(livedMs < TTL_SECONDS * 1_000 + 4_000, 'and not for its full time once more');
  t.ok(marks.has('remaining TTL used'));
  t.same(cluster.failures, []);
});

t.test('a renewal survives the loss of the leader that granted it', async (t) => {
  const { cluster, simulator, leader, kv, run, leaseId } = await withLease('renewed');
  const renewing = kv.keepAliveLease(leaseId);
  t.equal((await run(renewing)).ttlSeconds, TTL_SECONDS);
  const renewedMs = simulator.nowMs;
  cluster.kill(leader);
  await cluster.leader();
  const { remainingSeconds } = await run(kv.leaseTimeToLive(leaseId));
  const promisedMs = renewedMs + TTL_SECONDS * 1_000;
  t.ok(simulator.nowMs + (remainingSeconds + 1) * 1_000 >= promisedMs, `${remainingSeconds} s`);
  const watch = readWatch(kv.watch(ALL, { startRevision: 3 as Revision }));
  await run(watch.next());
  t.ok(simulator.nowMs >= promisedMs, 'it lives as long as was promised');
  t.same(cluster.failures, []);
});

t.test("an old leader's lease commands have no effect in a later term (S40)", async (t) => {
  const marks = new Set<string>();
  const before = observeMarks((name) => marks.add(name));
  t.teardown(() => observeMarks(before));
  const member = await SnapshotMember.open(new MemoryEngineSet({ location: 'old leader' }));
  const leaseId = '00000000000000aa';
  await member.apply({ kind: 'leaseGrant', leaseId, ttlSeconds: 600 });
  const bodies: CommandBody[] = [
    { kind: 'leaseExpire', leaseIds: [leaseId], term: 1 },
    { kind: 'leaseCheckpoint', checkpoints: [{ leaseId, remainingSeconds: 1 }], term: 1 },
  ];
  // Proposed in term 1, and appended by the leader of term 2.
  const late = entries(1, bodies).map((entry) => ({ ...entry, term: 2 as Term }));
  await member.applier.apply(
    late,
    member.state.current.applied().confState as unknown as ConfState,
  );
  t.match(
    [...member.state.current.leases()],
    [{ leaseId, ttlSeconds: 600, remainingSeconds: 600 }],
  );
  t.ok(marks.has('old leader revoke ignored'));
  t.same(member.failures, []);
});
