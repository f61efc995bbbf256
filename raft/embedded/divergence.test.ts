/** Members whose `apply` disagrees about a command. The old program throws for "new…". */
import t, { type Test } from 'tap';
import { EmbeddedCluster as Cluster } from '../test-support/embedded-cluster';

const OLD = { rejects: 'new' };
const NEW = {};
const UNKNOWN = { code: 'RAFT_OUTCOME_UNKNOWN' };

function stops(t: Test, cluster: Cluster, name: string, message = /'new'/) {
  return t.rejects(cluster.run(cluster.at(name).ended), { code: 'RAFT_DIVERGED', message });
}

async function restart(cluster: Cluster, name: string, variant: object) {
  cluster.powerCut(name);
  await cluster.start(name, variant);
}

for (const leader of ['a', 'c']) {
  t.test(
    `a minority that throws stops and names the command, led by ${leader} (R96)`,
    async (t) => {
      const cluster = await Cluster.start('throws', { a: NEW, b: NEW, c: OLD });
      await cluster.run(cluster.at('a').transferLeadership(leader));
      await cluster.simulator.runFor(100);
      const index = cluster.at('c').status().appliedIndex + 1;
      await t.rejects(cluster.run(cluster.at('c').propose('new')), UNKNOWN);
      await stops(t, cluster, 'c', new RegExp(`here but not on .* index ${index}, 'new'. Restart`));
      t.match(cluster.life('c').failure, { details: { index } });
      await cluster.fill(3);
      await restart(cluster, 'c', OLD);
      await stops(t, cluster, 'c');
      await restart(cluster, 'c', NEW);
      t.strictSame(await cluster.items('c'), ['first', 'new', 'item 0', 'item 1', 'item 2']);
    },
  );

  t.test(`a minority that does not throw stops without a result, led by ${leader}`, async (t) => {
    const cluster = await Cluster.start('accepts', { a: OLD, b: OLD, c: NEW });
    await cluster.run(cluster.at('a').transferLeadership(leader));
    await t.rejects(cluster.run(cluster.at('c').propose('new')), UNKNOWN);
    await stops(t, cluster, 'c', /apply threw on [ab, ]+ but not here/);
    await t.rejects(cluster.run(cluster.at('a').propose('new')), { code: 'RAFT_APPLY_FAILED' });
    t.strictSame(await cluster.items('b'), ['first']);
  });
}

t.test('until a majority decides, nothing is served, saved or changed', async (t) => {
  const cluster = await Cluster.start('undecided', { a: NEW, b: NEW, c: OLD });
  cluster.powerCut('b');
  await cluster.items('a');
  const message = /Members disagree: apply threw .* index \d+/;
  const proposals = Array.from({ length: 20 }, () => cluster.at('a').propose('new'));
  await cluster.run(Promise.all(proposals.map((p) => t.rejects(p, { ...UNKNOWN, message }))));
  for (const name of ['a', 'c']) {
    const read = cluster.at(name).read(() => t.fail('the query must not run'));
    await t.rejects(cluster.run(read), { code: 'RAFT_READ_TIMEOUT', message });
    await t.rejects(cluster.run(cluster.at(name).snapshot()), { code: 'RAFT_READ_TIMEOUT' });
    t.equal(cluster.at(name).status().snapshotIndex, 0);
  }
  await t.rejects(cluster.run(cluster.at('a').removeMember('b')));
  await cluster.simulator.runFor(3_000);
  t.equal(cluster.at('a').status().members.length, 3);
  await cluster.start('b', NEW);
  await stops(t, cluster, 'c');
  t.equal((await cluster.items('a')).length, 21);
});

t.test('a result that waits across a leader change is not proposed again', async (t) => {
  const cluster = await Cluster.start('again', { a: NEW, b: NEW, c: OLD });
  await cluster.run(cluster.at('a').transferLeadership('a'));
  cluster.powerCut('b');
  const result = cluster.at('a').propose('new');
  await cluster.simulator.runFor(100);
  await cluster.run(cluster.at('a').transferLeadership());
  await cluster.simulator.runFor(100);
  await cluster.start('b', NEW);
  t.equal(await cluster.run(result), 2);
  t.strictSame(await cluster.items('a'), ['first', 'new']);
});

for (const members of [
  { a: NEW, b: OLD },
  { a: NEW, b: OLD, c: NEW, d: OLD },
]) {
  const names = Object.keys(members);
  t.test(`a tie of ${names.length} voters stops all, until they run one program`, async (t) => {
    const cluster = await Cluster.start('tie', members);
    await cluster.simulator.runFor(100);
    await t.rejects(cluster.run(cluster.at('a').propose('new')), UNKNOWN);
    for (const name of names) await stops(t, cluster, name);
    for (const name of names) await restart(cluster, name, NEW);
    t.strictSame(await cluster.items('b'), ['first', 'new']);
  });
}

t.test('learners do not outvote a voter, and one that disagrees is not promoted', async (t) => {
  const cluster = await Cluster.start('learners', { a: NEW });
  await cluster.start('x', OLD);
  await cluster.run(cluster.at('a').addMember('x', 'x:1', { learner: true }));
  await cluster.items('x');
  t.equal(await cluster.run(cluster.at('a').propose('new')), 2);
  await stops(t, cluster, 'x');
  await cluster.run(cluster.at('a').removeMember('x'));

  await cluster.start('y', OLD);
  await t.rejects(cluster.run(cluster.at('a').addMember('y', 'y:1')), /has not caught up/);
  await stops(t, cluster, 'y');
  t.strictSame(await cluster.items('a'), ['first', 'new']);
});

t.test('a learner whose last report was lost is promoted in an idle cluster', async (t) => {
  const cluster = await Cluster.start('lost report', { a: {} });
  await cluster.start('x');
  await cluster.run(cluster.at('a').addMember('x', 'x:1', { learner: true }));
  await cluster.items('x');
  cluster.network.cut('x', 'a');
  await cluster.run(cluster.at('a').propose('second'));
  await cluster.simulator.runFor(100);
  cluster.network.heal();
  await cluster.run(cluster.at('a').addMember('x', 'x:1'));
  t.match(cluster.at('a').status().members, [{ role: 'voter' }, { role: 'voter' }]);
});

t.test('a replay with another outcome stops, though the others have only snapshots', async (t) => {
  const rarely = { ...OLD, snapshotEveryEntries: 10_000 };
  const cluster = await Cluster.start('replay', { a: rarely, b: rarely, c: rarely });
  // More throws than one report holds.
  const items = [...Array.from({ length: 1_200 }, () => 'bad'), 'new'];
  await cluster.run(Promise.allSettled(items.map((item) => cluster.at('a').propose(item))));
  for (const name of ['a', 'b']) {
    await cluster.run(cluster.at(name).snapshot());
    await restart(cluster, name, rarely);
  }
  await restart(cluster, 'c', { ...rarely, rejects: undefined });
  await stops(t, cluster, 'c');

  await restart(cluster, 'c', rarely);
  await cluster.run(cluster.at('c').snapshot());
  await restart(cluster, 'c', NEW);
  t.strictSame(await cluster.items('c'), ['first'], 'a snapshot before the upgrade avoids it');
});

t.test('a snapshot that the majority has left behind is neither served nor sent', async (t) => {
  const cluster = await Cluster.start('outvoted', { a: OLD, b: OLD, c: OLD });
  await t.rejects(cluster.run(cluster.at('a').propose('new')), { code: 'RAFT_APPLY_FAILED' });
  await cluster.run(cluster.at('c').snapshot());
  for (const name of ['a', 'b', 'c']) cluster.powerCut(name);
  for (const name of ['a', 'b']) await cluster.start(name, NEW);
  await cluster.start('c', NEW);
  await stops(t, cluster, 'c', /Its snapshot includes that command/);
  t.strictSame(await cluster.items('a'), ['first', 'new']);
});

t.test('a disputed snapshot is not sent to the member that would decide', async (t) => {
  const rarely = { snapshotEveryEntries: 10_000 };
  const cluster = await Cluster.start('decider', { a: OLD, b: { ...OLD, ...rarely }, c: OLD });
  await cluster.run(cluster.at('a').transferLeadership('a'));
  cluster.powerCut('c');
  await t.rejects(cluster.run(cluster.at('a').propose('new')), { code: 'RAFT_APPLY_FAILED' });
  await cluster.fill(60);
  await restart(cluster, 'b', rarely);
  await cluster.simulator.runFor(1_000);
  await cluster.start('c', OLD);
  await cluster.simulator.runFor(3_000);
  t.match(
    [cluster.at('a').status(), cluster.at('c').status()],
    [{ isLeader: true }, { snapshotIndex: 0 }],
  );
  await restart(cluster, 'b', OLD);
  t.equal((await cluster.items('c')).length, 61);
});

t.test('a member that reaches only the leader is served', async (t) => {
  const cluster = await Cluster.start('star', { a: NEW, b: NEW, c: NEW, d: NEW, e: NEW });
  const [, follower, ...rest] = cluster.roles();
  cluster.network.partition([follower], rest);
  t.equal(await cluster.run(cluster.at(follower).propose('second')), 2);
  t.strictSame(await cluster.items(follower), ['first', 'second']);
});

t.test('a read gets its turn among endless writes', async (t) => {
  const cluster = await Cluster.start('busy');
  const [leader] = cluster.roles();
  Object.assign(cluster.network.conditions, { delayMinMs: 10, delayMaxMs: 10 });
  let isRead = false;
  for (let i = 0; i < 200; i++) {
    if (i === 50) void cluster.at(leader).read(() => (isRead = true));
    void cluster.at(leader).propose('x');
    await cluster.simulator.runFor(1);
  }
  t.ok(isRead);
});
