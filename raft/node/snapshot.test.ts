/**
 * Snapshots sent, received and installed by the driver on virtual time, with crashes at every step
 * (R40, R43 to R46), and members that join and leave (R51, R52, R54).
 */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { observeMarks } from '../../base/mark';
import { RaftCluster as Cluster, type MemberLife } from '../test-support/raft-cluster';
import type { ConfChange, MemberChange, MemberId } from '../core';

const RETENTION = { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 1_000_000 };

function change(...changes: MemberChange[]): ConfChange {
  return { transition: 'auto', changes, context: new Uint8Array(0) };
}

async function startCluster(seed: string, snapshotRetryTicks = 100): Promise<Cluster> {
  const cluster = new Cluster(seed, 3);
  cluster.retention = RETENTION;
  // A restart reloads older entries, so the former leader must not win and send those.
  cluster.settings = { snapshotRetryTicks, isFirstCampaignAtOnce: false };
  await cluster.startAll();
  await cluster.untilLeader();
  return cluster;
}

function follower(cluster: Cluster): MemberId {
  const leaderId = cluster.leader()?.node.status().id;
  return [...cluster.lives.keys()].find((id) => id !== leaderId)!;
}

/** Writes until the log of the leader begins after what `id` has. */
async function leaveBehind(cluster: Cluster, id: MemberId, prefix: string): Promise<void> {
  const leader = cluster.leader()!;
  const reached = cluster.list(id).index;
  for (let i = 0; leader.wal.retained.index <= reached + 1; i++) {
    for (let k = 0; k < 5; k++) void leader.node.propose(utf8(`${prefix}-${i}-${k}`));
    // The log is kept for a minute for a member that was catching up. Few writes fill that wait.
    await cluster.simulator.runFor(i < 200 ? 20 : 1_000);
  }
}

function cutOff(cluster: Cluster, id: MemberId): void {
  cluster.network.partition(
    [id],
    cluster.ids.filter((each) => each !== id),
  );
}

/** Counts marks while `run` runs. */
async function withMarks(run: (count: (name: string) => number) => Promise<void>): Promise<void> {
  const counts = new Map<string, number>();
  const before = observeMarks((name) => counts.set(name, (counts.get(name) ?? 0) + 1));
  try {
    await run((name) => counts.get(name) ?? 0);
  } finally {
    observeMarks(before);
  }
}

t.test(
  'a member that was away gets a snapshot while writes continue, twice (R40, R43)',
  async (t) => {
    await withMarks(async (marks) => {
      const cluster = await startCluster('away');
      const away = follower(cluster);
      for (let round = 1; round <= 2; round++) {
        cutOff(cluster, away);
        await leaveBehind(cluster, away, `r${round}`);
        cluster.network.heal();
        const leader = cluster.leader()!;
        for (let i = 0; i < 30; i++) {
          void leader.node.propose(utf8(`r${round}-meanwhile-${i}`)).catch(() => undefined);
          await cluster.simulator.runFor(10);
        }
        const items = await cluster.untilEqual();
        t.ok(items.includes(`r${round}-meanwhile-29`));
        t.equal(new Set(items).size, items.length, 'nothing twice');
        t.equal(cluster.list(away).installs, round);
      }
      t.ok(marks('two snapshots in a row') > 0);
      cluster.powerCut(away);
      await cluster.start(away);
      await cluster.put(await cluster.untilLeader(), 'after');
      t.ok((await cluster.untilEqual()).includes('after'), 'it starts from its own log and state');
      t.equal(cluster.list(away).installs, 2);
    });
  },
);

t.test(
  'the receiver may lose its power at any step of an installation (R43, R44, R46)',
  async (t) => {
    await withMarks(async (marks) => {
      let installedAgain = 0;
      let gotAnother = 0;
      for (let at = 0; at < 40; at++) {
        const cluster = await startCluster(`install ${at}`);
        const away = follower(cluster);
        const list = cluster.list(away);
        cutOff(cluster, away);
        await leaveBehind(cluster, away, 'x');
        cluster.network.heal();
        await cluster.simulator.runUntil('a snapshot is there', () => list.received !== undefined);
        for (let step = 0; step < at; step++) await cluster.simulator.step();
        const wasInstalled = list.installs;
        cluster.powerCut(away);
        await cluster.start(away);
        await cluster.put(await cluster.untilLeader(), 'after');
        const items = await cluster.untilEqual();
        if (!items.includes('after') || new Set(items).size !== items.length) t.fail(`step ${at}`);
        if (list.installs > wasInstalled) gotAnother += 1;
        else installedAgain += 1;
      }
      t.ok(gotAnother > 0 && installedAgain > 0, `${gotAnother} before, ${installedAgain} after`);
      t.ok(marks('install finished at open') > 0, 'the one window of R44 was hit');
    });
  },
);

t.test(
  'the leader learns of an installation when it ends, and the loop keeps running (R43)',
  async (t) => {
    const cluster = await startCluster('answer');
    const away = follower(cluster);
    const list = cluster.list(away);
    cutOff(cluster, away);
    await leaveBehind(cluster, away, 'x');
    const { node, machine } = cluster.lives.get(away)!;
    const install = machine.install.bind(machine);
    let index = 0;
    machine.install = (meta) => {
      index = meta.index;
      machine.workMs = 1_500;
      return install(meta);
    };
    cluster.network.heal();
    await cluster.simulator.runUntil('it installs', () => index > 0);
    const leader = cluster.leader()!;
    const { term } = leader.node.leadership();
    const matchOf = (): number =>
      leader.node.status().progress.find(({ id }) => id === away)?.match ?? 0;
    await cluster.simulator.runFor(1_000);
    t.equal(list.installs, 0, 'it takes longer than any election timeout');
    await cluster.put(leader, 'meanwhile');
    t.ok(matchOf() < index, 'no answer yet');
    await cluster.simulator.runUntil('the state has switched', () => list.installs === 1);
    t.ok(matchOf() < index, 'the log does not know yet');
    await cluster.simulator.runFor(5_000);
    machine.workMs = 0.1;
    t.ok((await cluster.untilEqual()).includes('meanwhile'));
    t.ok(matchOf() > index);
    t.equal(leader.node.leadership().term, term, 'it heard its leader all the time');
    t.equal(node.leadership().term, term);
  },
);

t.test('either end may crash in the middle of a stream (R45, R46)', async (t) => {
  for (const end of ['receiver', 'sender'] as const) {
    for (let at = 0; at < 5; at++) {
      const cluster = await startCluster(`${end} ${at}`);
      const away = follower(cluster);
      cutOff(cluster, away);
      await leaveBehind(cluster, away, 'x');
      cluster.network.heal();
      const isSending = (life: MemberLife): boolean =>
        life.node.status().sendingSnapshotTo.length > 0;
      await cluster.simulator.runUntil('a snapshot is sent', () =>
        [...cluster.lives.values()].some(isSending),
      );
      await cluster.simulator.runFor(1 + at * 2);
      const gone = end === 'receiver' ? away : cluster.leader()!.node.status().id;
      cluster.powerCut(gone);
      await cluster.simulator.runFor(300);
      await cluster.start(gone);
      await cluster.put(await cluster.untilLeader(), 'after');
      const items = await cluster.untilEqual();
      if (!items.includes('after')) t.fail(`${end} ${at}`);
      if (cluster.list(away).installs === 0) t.fail(`${end} ${at} installed none`);
      await cluster.simulator.runFor(4_000);
      for (const life of cluster.lives.values()) {
        if (isSending(life)) t.fail('somebody still sends');
      }
      if (cluster.list(away).received !== undefined) t.fail('a half-received one is left');
    }
  }
});

t.test('a failure to create or receive a snapshot fails only that transfer (R45)', async (t) => {
  await withMarks(async (marks) => {
    // Disable the core's own retry, so that the driver has to report the failure.
    const cluster = await startCluster('refuses', 1_000_000);
    const away = follower(cluster);
    cutOff(cluster, away);
    await leaveBehind(cluster, away, 'x');
    const { machine } = cluster.lives.get(away)!;
    const receive = machine.receive.bind(machine);
    machine.receive = () => Promise.reject(new Error('the disk is full'));
    for (const life of cluster.lives.values()) {
      const snapshot = life.machine.snapshot.bind(life.machine);
      let failures = 2;
      life.machine.snapshot = () => {
        failures -= 1;
        if (failures >= 0) return Promise.reject(new Error('too many files'));
        return snapshot();
      };
    }
    cluster.network.heal();
    await cluster.simulator.runUntil(
      'it was refused',
      () => marks('snapshot not delivered') >= 4,
      20_000,
    );
    machine.receive = receive;
    t.ok((await cluster.untilEqual()).length > 0);
    t.equal(cluster.list(away).installs, 1);
  });
});

t.test('a member joins by a snapshot, votes, and leaves again (R42, R51, R52)', async (t) => {
  const cluster = await startCluster('join');
  const leader = await cluster.untilLeader();
  for (let i = 0; i < 30; i++) await cluster.put(leader, `before-${i}`);
  const id = cluster.addMachine();
  const { simulator } = cluster;
  const joined = leader.node.proposeConfChange(change({ kind: 'addLearner', memberId: id }));
  const twice = leader.node.proposeConfChange(change({ kind: 'addLearner', memberId: id }));
  await t.rejects(simulator.runUntilSettled(twice), { code: 'RAFT_CONF_CHANGE_BUSY' });
  t.same((await simulator.runUntilSettled(joined)).learners, [id]);
  const other = cluster.lives.get(follower(cluster))!;
  await t.rejects(other.node.proposeConfChange(change({ kind: 'remove', memberId: id })), {
    code: 'RAFT_NOT_LEADER',
  });
  await cluster.start(id);
  const items = await cluster.untilEqual();
  t.equal(cluster.list(id).items.length, items.length);
  t.equal(
    cluster.list(id).installs,
    1,
    'it cannot interpret the log, so it starts with a snapshot',
  );
  t.same(cluster.list(id).confState.learners, [id]);

  const promoted = leader.node.proposeConfChange(change({ kind: 'addVoter', memberId: id }));
  t.equal((await simulator.runUntilSettled(promoted)).voters.length, 4);
  const again = leader.node.proposeConfChange(change({ kind: 'addVoter', memberId: id }));
  const refusal = await simulator.runUntilSettled(again.catch((error: unknown) => error));
  t.match(refusal, { code: 'RAFT_CONF_CHANGE_REFUSED', details: { reason: 'alreadyVoter' } });

  const leaderId = leader.node.status().id;
  const removed = leader.node.proposeConfChange(change({ kind: 'remove', memberId: leaderId }));
  t.notOk((await simulator.runUntilSettled(removed)).voters.includes(leaderId));
  await simulator.runFor(3_000);
  t.not(cluster.leader()?.node.status().id, leaderId, 'another leads (R54)');
  cluster.powerCut(leaderId);
  const next = await cluster.untilLeader();
  t.ok(await cluster.put(next, 'after'));
  t.ok((await cluster.untilEqual()).includes('after'));
  cluster.powerCut(id);
  await cluster.start(id);
  await cluster.untilLeader();
  t.ok(
    (await cluster.untilEqual()).includes('after'),
    'it knows its configuration after a restart',
  );
});

t.test(
  'two voters change at once through joint consensus, with a snapshot in it (R42)',
  async (t) => {
    await withMarks(async (marks) => {
      const cluster = await startCluster('joint');
      const leader = await cluster.untilLeader();
      const { simulator } = cluster;
      const fresh = [cluster.addMachine(), cluster.addMachine()];
      for (let i = 0; i < 30; i++) await cluster.put(leader, `before-${i}`);
      for (const id of fresh) {
        await cluster.start(id);
        const added = leader.node.proposeConfChange(change({ kind: 'addLearner', memberId: id }));
        await simulator.runUntilSettled(added);
        await cluster.untilEqual();
        const promoted = leader.node.proposeConfChange(change({ kind: 'addVoter', memberId: id }));
        await simulator.runUntilSettled(promoted);
      }
      const leaderId = leader.node.status().id;
      const leaving = cluster.ids.filter((id) => id !== leaderId && !fresh.includes(id));
      const entered = leader.node.proposeConfChange({
        ...change(...leaving.map((memberId) => ({ kind: 'remove' as const, memberId }))),
        transition: 'explicit',
      });
      t.equal((await simulator.runUntilSettled(entered)).votersOutgoing.length, 5);
      const away = fresh[0]!;
      cutOff(cluster, away);
      await leaveBehind(cluster, away, 'x');
      cluster.network.heal();
      await cluster.untilEqual();
      t.ok(marks('snapshot during joint') > 0);
      t.equal(cluster.list(away).confState.votersOutgoing.length, 5);
      const left = leader.node.proposeConfChange(change());
      t.same((await simulator.runUntilSettled(left)).votersOutgoing, []);
      for (const id of leaving) cluster.powerCut(id);
      t.ok(await cluster.put(await cluster.untilLeader(), 'after'));
      t.ok((await cluster.untilEqual()).includes('after'));
    });
  },
);

t.test('a member that was away while others joined is found by them (R8, N6)', async (t) => {
  const cluster = await startCluster('strangers');
  const leader = await cluster.untilLeader();
  const { simulator } = cluster;
  const away = follower(cluster);
  const fresh = [cluster.addMachine(), cluster.addMachine()];
  cutOff(cluster, away);
  for (const memberId of fresh) {
    await cluster.start(memberId);
    const added = leader.node.proposeConfChange(change({ kind: 'addLearner', memberId }));
    await simulator.runUntilSettled(added);
    const list = cluster.list(memberId);
    await simulator.runUntil('it has come', () => list.index >= leader.node.status().commitIndex);
    await simulator.runFor(100);
    const promoted = leader.node.proposeConfChange(change({ kind: 'addVoter', memberId }));
    await simulator.runUntilSettled(promoted);
  }
  await simulator.runFor(500);
  // Three of the five are left, one of which does not know the other two.
  for (const id of [...cluster.lives.keys()]) {
    if (id !== away && !fresh.includes(id)) cluster.powerCut(id);
  }
  cluster.powerCut(away);
  cluster.network.heal();
  await cluster.start(away);
  t.ok(await cluster.put(await cluster.untilLeader(), 'after'));
  t.ok((await cluster.untilEqual()).includes('after'));
  t.equal(cluster.list(away).confState.voters.length, 5);
});

t.test('entries after a membership change are applied in separate calls (R52)', async (t) => {
  const cluster = await startCluster('split');
  const leader = await cluster.untilLeader();
  await cluster.put(leader, 'first');
  for (let i = 0; i < 10; i++) {
    const memberId = cluster.addMachine();
    const kind = i % 2 === 0 ? 'addLearner' : 'remove';
    for (let k = 0; k < 5; k++) void leader.node.propose(utf8(`${i} before ${k}`));
    const changed = leader.node.proposeConfChange(
      change({ kind, memberId: kind === 'remove' ? cluster.ids.at(-2)! : memberId }),
    );
    for (let k = 0; k < 5; k++) void leader.node.propose(utf8(`${i} after ${k}`));
    await cluster.simulator.runUntilSettled(changed);
  }
  const items = await cluster.untilEqual();
  t.equal(items.length, 101);
});

t.test(
  'a removed leader may stop as soon as another member reports its removal (R54)',
  async (t) => {
    const cluster = new Cluster('removed and gone', 2);
    // Applied state is not flushed, so a power cut loses it.
    for (const list of cluster.lists.values()) list.flushEvery = 1_000;
    await cluster.startAll();
    const leader = await cluster.untilLeader();
    await cluster.put(leader, 'first');
    const leaderId = leader.node.status().id;
    const left = follower(cluster);
    const { node } = cluster.lives.get(left)!;
    leader.node
      .proposeConfChange(change({ kind: 'remove', memberId: leaderId }))
      .catch(() => undefined);
    await cluster.simulator.runUntil('it says so', () => node.confState().voters.length === 1);
    for (const id of [leaderId, left]) cluster.powerCut(id);
    await cluster.start(left);
    const next = await cluster.untilLeader();
    t.equal(next.node.status().id, left, 'it needs no vote of the one that is gone');
  },
);
