/** Messages from strangers, and messages that arrive late. */
import t from 'tap';
import { RaftCluster } from '../test-support/raft-cluster';
import { simpleConfState, type Index, type MemberId, type Message, type Term } from '../core';
import { MemberFilter } from './member-filter';

// Which messages from a frame reach the core.

const [self, member, stranger] = ['a1', 'a2', 'a3'].map(
  (end) => `00000000000000${end}` as MemberId,
) as [MemberId, MemberId, MemberId];
const confState = simpleConfState([self, member]);
const index = 5 as Index;
const term = 1 as Term;

t.test('a non-member may request votes and lead, and nothing else (R9, R55)', (t) => {
  const filter = new MemberFilter();
  const key = { memberId: member, incarnation: 1, counter: 1 };
  const asked = { lastIndex: index, lastTerm: term, commitIndex: index, commitTerm: term };
  const append = { prevIndex: index, prevTerm: term, entries: [], commitIndex: index };
  const row = (from: MemberId, isTaken: boolean): void => {
    const header = { from, to: self, term };
    const always: Message[] = [
      { ...header, ...asked, kind: 'preVote' },
      { ...header, ...asked, kind: 'requestVote', isTransfer: false },
      { ...header, ...append, kind: 'appendEntries' },
      { ...header, kind: 'heartbeat', commitIndex: index, readBatch: 0 },
    ];
    const membersOnly: Message[] = [
      { ...header, kind: 'propose', proposals: [] },
      { ...header, kind: 'readIndex', key },
      { ...header, kind: 'timeoutNow' },
      { ...header, kind: 'heartbeatResponse', readBatch: 0 },
      { ...header, kind: 'installSnapshotResponse', index, isInstalled: true },
    ];
    for (const message of always) t.ok(filter.admits(message, confState), message.kind);
    for (const message of membersOnly) {
      t.equal(filter.admits(message, confState), isTaken, `${message.kind} of ${from}`);
    }
  };
  row(member, true);
  row(stranger, false);
  t.ok(
    filter.admits(
      { kind: 'timeoutNow', from: stranger, to: self, term },
      simpleConfState([self, stranger]),
    ),
    'once the change is applied it counts',
  );
  t.end();
});

t.test('an installSnapshot in a frame is dropped, from any sender (R93)', (t) => {
  const meta = { index, term, confState };
  const message: Message = { kind: 'installSnapshot', from: member, to: self, term, meta };
  t.notOk(new MemberFilter().admits(message, confState));
  t.end();
});

// Members whose messages take longer than an election timeout, as between busy processes.

/** The settings of the clusters here, as `keelson up` has them. */
const TIMEOUT_MS = 200;

async function restartAll(cluster: RaftCluster): Promise<void> {
  for (const id of cluster.ids) cluster.powerCut(id);
  await cluster.startAll();
}

t.test('members with slow links elect a stable leader and serve reads (R8)', async (t) => {
  const cluster = new RaftCluster('late', 3);
  await cluster.startAll();
  await cluster.put(await cluster.untilLeader(), 'before');
  const { conditions } = cluster.network;
  Object.assign(conditions, { delayMinMs: 150, delayMaxMs: 250 });
  await restartAll(cluster);
  const leader = await cluster.untilLeader();
  t.ok(await cluster.put(leader, 'late'));
  const { term } = leader.node.leadership();
  const follower = [...cluster.lives.values()].find((life) => life !== leader)!;
  t.type(await cluster.simulator.runUntilSettled(follower.node.readIndex()), 'number');
  await cluster.simulator.runFor(30_000);
  t.equal(leader.node.leadership().term, term, 'no other campaign in half a minute');
  // The backoff decays once the delay is gone: the next election takes the usual time.
  Object.assign(conditions, { delayMinMs: 0.2, delayMaxMs: 1 });
  await cluster.simulator.runFor(30_000);
  const killedMs = cluster.simulator.nowMs;
  cluster.powerCut(leader.node.status().id);
  await cluster.untilLeader();
  t.ok(cluster.simulator.nowMs - killedMs < 3 * TIMEOUT_MS);
});

t.test('members that were cut off from each other elect at once when joined', async (t) => {
  const cluster = new RaftCluster('joined', 3);
  await cluster.startAll();
  await cluster.untilLeader();
  for (const [i, id] of cluster.ids.entries()) {
    cluster.network.partition([id], cluster.ids.slice(i + 1));
  }
  await cluster.simulator.runFor(60_000);
  cluster.network.heal();
  const healedMs = cluster.simulator.nowMs;
  await cluster.untilLeader();
  t.ok(cluster.simulator.nowMs - healedMs < 5 * TIMEOUT_MS);
});

t.test('members connect even if handshakes take seconds', async (t) => {
  const cluster = new RaftCluster('slow hello', 3);
  Object.assign(cluster.network.conditions, { delayMinMs: 1_100, delayMaxMs: 1_200 });
  await cluster.startAll();
  t.ok(await cluster.untilLeader());
});
