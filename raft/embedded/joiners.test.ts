/** An added member that has lost its directory, and joins again under its old ID (R66). */
import t from 'tap';
import { RAFT_UP } from '../core';
import { afterContact, initialMemberTable, MemberPeers } from '../service';
import type { MemberPeersOptions } from '../service/member-peers';
import { requireNotRejected } from '../service/rejected-file';
import { EmbeddedCluster } from '../test-support/embedded-cluster';

/** As a leader, such a member takes long to notice that it has no quorum. */
const PATIENT = {
  settings: { ...RAFT_UP, electionTimeoutTicks: 4_000 / RAFT_UP.tickMs, maxLearners: 2 },
};

function roleAt(cluster: EmbeddedCluster, name: string, of: string): string | undefined {
  const { members } = cluster.at(name).status();
  return members.find(({ id }) => id === of)?.role;
}

/** Promotes `d` while the leader is busy with the record of `e`'s log, and then cuts the power. */
async function promoteAndCrash(cluster: EmbeddedCluster): Promise<void> {
  const { simulator, network } = cluster;
  const [leader, follower] = cluster.roles();
  for (const name of ['d', 'e']) {
    await cluster.run(cluster.at(leader).addMember(name, `${name}:1`, { learner: true }));
  }
  cluster
    .at(leader)
    .addMember('d', 'd:1')
    .catch(() => undefined);
  await simulator.runFor(100);
  network.clog(leader, follower);
  for (const name of ['e', 'd']) {
    await cluster.start(name);
    await simulator.runFor(500);
  }
  for (const name of ['a', 'b', 'd', 'e']) cluster.powerCut(name);
  network.heal();
}

t.test('a deposed leader does not count the empty directory of a voter', async (t) => {
  const cluster = new EmbeddedCluster('deposed', ['a', 'b']);
  const { simulator, network } = cluster;
  const startFounders = async (): Promise<void> => {
    for (const name of cluster.founders) await cluster.start(name, PATIENT);
    await simulator.runFor(10_000);
  };
  await startFounders();
  await cluster.run(cluster.at('a').propose('first'));
  await promoteAndCrash(cluster);
  await startFounders();
  if (roleAt(cluster, 'a', 'd') === 'learner') {
    await cluster.start('d');
    await cluster.run(cluster.at('a').addMember('d', 'd:1'));
    for (const name of ['a', 'b', 'd']) cluster.powerCut(name);
    await startFounders();
  }
  const [deposed, other] = cluster.roles();
  t.equal(
    roleAt(cluster, deposed, 'd'),
    'voter',
    'it counts a member that it has not met in this run',
  );

  network.partition([deposed], [other, 'd']);
  cluster.powerCut(other);
  for (const name of [other, 'd']) await cluster.start(name);
  await cluster.run(cluster.at(other).propose('acknowledged'));
  for (const name of [other, 'd']) cluster.powerCut(name);
  cluster.disks.delete('d');
  network.heal();
  await cluster.start('d');
  t.ok(cluster.at(deposed).status().isLeader);
  const write = await cluster.run(Promise.allSettled([cluster.at(deposed).propose('instead')]));
  t.match(write, [{ status: 'rejected', reason: { message: /log ID mismatch/ } }]);

  await cluster.start(other);
  await simulator.runFor(10_000);
  t.strictSame(await cluster.items(deposed), ['first', 'acknowledged']);
});

function applyRecord(logId: string): void {
  let table = initialMemberTable([{ memberId: 'd', name: 'd', address: 'd:1' }]);
  const peers = new MemberPeers({
    memberId: 'd',
    own: { logId: 'own', incarnation: 1 },
    table: () => table,
    seeds: [],
    transport: { setPeers: () => undefined },
    proposer: { leadership: () => ({ isLeader: false }), onLeadershipChange: () => undefined },
    onChange: () => undefined,
  } as unknown as MemberPeersOptions);
  table = afterContact(table, { memberId: 'd', logId, incarnation: 1 });
  peers.update();
}

t.test('a joiner stops at the record of another log under its ID', (t) => {
  t.doesNotThrow(() => applyRecord('own'));
  t.throws(() => applyRecord('lost'), {
    code: 'RAFT_DIRECTORY_UNUSABLE',
    details: { isOldCopy: true },
  });
  t.end();
});

t.test('such a member does not start again', async (t) => {
  const cluster = await EmbeddedCluster.start('other log', { a: {} });
  const verdict = await Promise.try(applyRecord, 'lost').catch((error: unknown) => error);
  const update = t.capture(MemberPeers.prototype, 'update', () => {
    throw verdict;
  });
  await cluster.run(Promise.allSettled([cluster.at('a').propose('x'), cluster.at('a').ended]));
  update.restore();
  cluster.powerCut('a');
  const disk = cluster.disks.get('a')!.of(cluster.simulator.process('next start'));
  await t.rejects(cluster.run(requireNotRejected({ disk })), /has run on another directory/);
});
