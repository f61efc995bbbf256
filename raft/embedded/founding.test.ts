/** The founders of an embedded cluster agree before any of them votes (S68). */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { EmbeddedCluster } from '../test-support/embedded-cluster';
import { seal } from '../../base/encoding/sealed-json';
import { RAFT_HINTS } from '../identity/hints';
import { readRecord } from '../identity/record';

const WAIT_MS = 20_000;

function lose(cluster: EmbeddedCluster, name: string): void {
  cluster.powerCut(name);
  cluster.disks.delete(name);
}

t.test('a first start waits for every founder, and names the one that it lacks', async (t) => {
  const cluster = new EmbeddedCluster('waits');
  const reasons: unknown[] = [];
  const warn = (_message: string, fields?: Record<string, unknown>) =>
    void reasons.push(fields?.['reason']);
  await cluster.start('a', { logger: { ...nullLogger, warn } });
  await cluster.start('b');
  await cluster.simulator.runFor(WAIT_MS);
  const reason = /needs every member, but c at c:1 does not respond .* Start all members/;
  await t.rejects(cluster.run(cluster.at('a').propose('early')), { message: reason });
  t.ok(reasons.some((each) => reason.test(String(each))));
  await cluster.start('c');
  t.equal(await cluster.run(cluster.at('a').propose('first')), 1);
});

t.test('two emptied members found nothing while the third is down', async (t) => {
  const cluster = await EmbeddedCluster.start('emptied');
  await cluster.simulator.runFor(1_000);
  cluster.powerCut('c');
  for (const name of ['a', 'b']) lose(cluster, name);
  for (const name of ['a', 'b']) await cluster.start(name);
  await cluster.simulator.runFor(WAIT_MS);
  await cluster.start('c');
  await cluster.simulator.runFor(WAIT_MS);
  for (const name of ['a', 'b']) t.equal(cluster.at(name).status().term, 0);
  await t.rejects(cluster.run(cluster.at('a').propose('second')), { message: /log ID mismatch/ });
});

t.test('each founder stores the logs, even if a leader calls before it has agreed', async (t) => {
  for (let seed = 0; seed < 5; seed++) {
    const cluster = await EmbeddedCluster.start(`stores ${seed}`);
    await cluster.simulator.runFor(1_000);
    t.ok([...cluster.disks.values()].every((disk) => disk.paths().includes(RAFT_HINTS.file)));
  }
});

t.test('a founding survives a power cut at any moment', async (t) => {
  for (let cutMs = 0; cutMs < 200; cutMs += 10) {
    const cluster = new EmbeddedCluster(`cut ${cutMs}`);
    for (const name of cluster.founders) await cluster.start(name);
    await cluster.simulator.runFor(cutMs);
    const cut = cutMs % 20 === 0 ? ['a'] : cluster.founders;
    for (const name of cut) cluster.powerCut(name);
    await cluster.simulator.runFor(1_000);
    for (const name of cut) await cluster.start(name);
    await cluster.run(cluster.at('a').propose('first'));
    t.strictSame(await cluster.items('c'), ['first']);
  }
});

t.test('a founder accepts only the agreed logs, before its table has any', async (t) => {
  const cluster = new EmbeddedCluster('twin');
  for (const name of cluster.founders) await cluster.start(name);
  const hasAgreed = () => cluster.disks.get('a')!.paths().includes(RAFT_HINTS.file);
  while (!hasAgreed()) await cluster.simulator.runFor(1);
  for (const name of ['b', 'c']) lose(cluster, name);
  await cluster.simulator.runFor(1_000);
  cluster.powerCut('a');
  for (const name of cluster.founders) await cluster.start(name);
  await cluster.simulator.runFor(WAIT_MS);
  t.match(cluster.at('b').status(), {
    term: 0,
    members: [{ id: 'a', connectionError: /log ID mismatch/ }],
  });
});

t.test(
  'a founder that has never run follows a leader that an older release has elected',
  async (t) => {
    const cluster = new EmbeddedCluster('late');
    // Such members have elected a leader without an agreement, as these do with one of their own.
    for (const name of ['a', 'b']) {
      await cluster.start(name);
      await cluster.run(cluster.at(name).stop());
      const disk = cluster.disks.get(name)!.of(cluster.simulator.process('operator'));
      const founders = ['0000000000000099=0000000000000099'];
      await cluster.run(disk.replaceFile(RAFT_HINTS.file, seal({ founders })));
      await cluster.start(name);
    }
    await cluster.run(cluster.at('a').propose('first'));
    await cluster.start('c');
    t.strictSame(await cluster.items('c'), ['first']);
  },
);

t.test('founders agree although each answer takes longer than the first round', async (t) => {
  const cluster = new EmbeddedCluster('slow');
  Object.assign(cluster.network.conditions, { delayMinMs: 1_500, delayMaxMs: 1_500 });
  for (const name of ['a', 'b', 'c']) await cluster.start(name);
  await cluster.simulator.runFor(90_000);
  for (const [name, disk] of cluster.disks) {
    const files = disk.of(cluster.simulator.process('operator'));
    t.equal((await cluster.run(readRecord(RAFT_HINTS, files))).founders?.length, 3, name);
  }
});
