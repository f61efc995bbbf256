/** A member on an old copy from its last run is rejected, and stops no other (R71). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { realCredentials } from '../../../base/node';
import type { Revision } from '../../kv';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

const OLD_COPY = {
  code: 'RAFT_DIRECTORY_UNUSABLE',
  message: /old copy of its directory.*has seen it further.*remove the member/,
};

async function started(seed: string) {
  const cluster = new SimReplicas(seed, 3);
  cluster.credentials = realCredentials(4);
  await cluster.startAll();
  const leader = await cluster.leader();
  const { simulator } = cluster;
  const errors: string[] = [];
  for (const member of cluster.members) {
    member.onError = (message) => errors.push(`${member.name}: ${message}`);
  }
  const run = <T>(work: Promise<T>): Promise<T> => simulator.runUntilSettled(work);
  let count = 0;
  const write = async (): Promise<void> => {
    const { kv } = (await cluster.leader()).replica!;
    for (let i = 0; i < 5; i++) {
      await run(kv.optimisticPut(utf8(`k${++count}`), utf8('v'), 0 as Revision));
    }
    await simulator.runFor(500);
  };
  await write();
  /** Returns how to put the copy back, once the member is down. */
  const copy = (member: SimMember): (() => void) => {
    const files = member.disk.snapshot();
    return () => {
      cluster.wipe(member);
      member.disk.restore(files);
    };
  };
  const followers = cluster.members.filter((each) => each !== leader) as [SimMember, SimMember];
  return { cluster, simulator, leader, followers, errors, run, write, copy };
}

for (const kind of ['follower', 'leader', 'stopped follower', 'follower of a stopped cluster']) {
  t.test(`the copy of a ${kind} is rejected, with the cause on both sides`, async (t) => {
    const { cluster, simulator, leader, followers, errors, run, write, copy } = await started(kind);
    if (kind === 'leader') await simulator.runFor(1_000);
    const member = kind === 'leader' ? leader : followers[0];
    const others = cluster.members.filter((each) => each !== member);
    if (kind === 'stopped follower') await cluster.stop(member);
    const putBack = copy(member);
    if (kind === 'stopped follower') await cluster.start(member);
    await write();
    cluster.kill(member);
    if (kind === 'follower of a stopped cluster') {
      for (const each of others) await cluster.stop(each);
      for (const each of others) await cluster.start(each);
    }
    putBack();
    // Restarts raise its incarnation, which must not get it past its peers.
    for (let starts = 1; starts <= 3; starts++) {
      await cluster.start(member);
      await simulator.runUntil('stops', () => cluster.failures.length === starts);
      t.match(cluster.failures.at(-1), OLD_COPY);
      cluster.kill(member);
      await run(member.disk.of(simulator.process('operator')).remove('rejected'));
    }
    t.match(errors[0], /rejected a member that runs on an old copy.*remove the member/);
    await write();
    t.equal(await run(others[0]!.replica!.kv.currentRevision()), 16);
    t.equal(cluster.failures.length, 3);
  });
}

t.test('the latest directory is accepted after its copy was rejected', async (t) => {
  const { cluster, simulator, leader, followers, run, write, copy } = await started('back');
  const [member] = followers;
  const putBack = copy(member);
  await write();
  cluster.kill(member);
  const putLatestBack = copy(member);
  putBack();
  await cluster.start(member);
  await simulator.runUntil('stops', () => cluster.failures.length === 1);
  cluster.kill(member);
  // As a service manager would. The other follower cannot tell that the copy is old.
  for (let starts = 0; starts < 3; starts++) {
    await t.rejects(cluster.start(member), { message: /seen it further.*delete the file/ });
    cluster.kill(member);
  }
  putLatestBack();
  await cluster.start(member);
  await write();
  cluster.kill(leader);
  await write();
  t.equal(await run(member.replica!.kv.currentRevision()), 21);
  t.equal(cluster.failures.length, 1);
});

t.test('copies of all running members, taken a moment apart, accept each other', async (t) => {
  const { cluster, leader, followers, errors, write, copy } = await started('all');
  const copies = followers.map(copy);
  await write();
  copies.push(copy(leader));
  for (const member of cluster.members) cluster.kill(member);
  for (const putBack of copies) putBack();
  for (const member of [leader, ...followers]) {
    await cluster.start(member);
    await cluster.simulator.runFor(2_000);
  }
  await write();
  t.same([errors, cluster.failures], [[], []]);
});
