/** When a member's snapshot is taken, sent or given up. */
import t from 'tap';
import { fromUtf8 } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import { EmbeddedCluster as Cluster } from '../test-support/embedded-cluster';
import { decodeSnapshotFile } from './snapshot-file';

const magicOf = (cluster: Cluster, name: string) =>
  fromUtf8(cluster.disks.get(name)!.snapshot().get('snapshot')!.subarray(0, 4));

for (const count of [0, 25]) {
  t.test(`a new member gets the file and the log, after ${count} commands (R47)`, async (t) => {
    const rarely = { snapshotEveryEntries: 20 };
    const cluster = await Cluster.start('file', { a: rarely, b: rarely, c: rarely });
    await cluster.fill(count);
    const calls = () => cluster.founders.map((name) => cluster.life(name).state.snapshots);
    const before = calls();
    await cluster.start('d');
    await cluster.run(cluster.at('a').addMember('d', 'd:1'));
    t.strictSame(calls(), before);
    cluster.powerCut('d');
    await cluster.start('d');
    t.strictSame(await cluster.items('d'), await cluster.items('a'));
  });
}

t.test('a member that completes the majority gets the file that it needs to agree', async (t) => {
  const cluster = await Cluster.start('needed');
  await cluster.run(cluster.at('a').transferLeadership('a'));
  cluster.powerCut('c');
  await cluster.fill(60);
  for (const name of ['a', 'b']) cluster.powerCut(name);
  for (const name of ['a', 'c']) await cluster.start(name);
  t.equal((await cluster.items('c')).length, 61);
  t.equal(await cluster.run(cluster.at('a').propose('next')), 62);
});

t.test(
  'a snapshot right after an install still lets a start write the log mark (R44)',
  async (t) => {
    const cluster = await Cluster.start('mark');
    await cluster.run(cluster.at('a').transferLeadership('a'));
    await cluster.simulator.runFor(100);
    cluster.network.partition(['c'], ['a', 'b']);
    await cluster.simulator.runFor(10_000);
    await cluster.fill(60);
    const index = await cluster.run(cluster.at('a').snapshot());
    cluster.network.heal();
    t.equal(await cluster.run(cluster.at('c').snapshot()), index);
    t.ok(decodeSnapshotFile(cluster.disks.get('c')!.snapshot().get('snapshot')!)?.isInstalled);
  },
);

t.test('a file of an unknown format, or one that is cut short, is not read', async (t) => {
  const cluster = await Cluster.start('unknown', { a: {} });
  await cluster.run(cluster.at('a').snapshot());
  const bytes = cluster.disks.get('a')!.snapshot().get('snapshot')!;
  t.equal(decodeSnapshotFile(bytes)?.name, 'a');
  // The checksum does not cover the format.
  t.equal(decodeSnapshotFile(Buffer.concat([Buffer.from('KRS3'), bytes.subarray(4)])), undefined);
  for (const length of [0, 4, 11, 12, bytes.length - 1]) {
    t.equal(decodeSnapshotFile(bytes.slice(0, length)), undefined, `${length} bytes`);
  }
});

t.test('a corrupt file is written again, and not installed', async (t) => {
  for (const text of ['"clusterId"', '"index":3', 'first']) {
    const cluster = await Cluster.start('corrupt', { a: {} });
    await cluster.run(cluster.at('a').snapshot());
    const disk = cluster.disks.get('a')!;
    const at = Buffer.from(disk.snapshot().get('snapshot')!).indexOf(text);
    disk.flip('snapshot', at + text.length - 1, 1);
    await cluster.start('d');
    await cluster.run(cluster.at('a').addMember('d', 'd:1'));
    t.strictSame([at > 0, await cluster.items('d')], [true, ['first']], text);
  }
});

t.test('a snapshot that fails is reported, and the log is kept (R48)', async (t) => {
  const cluster = new Cluster('failing', ['a']);
  let isBroken = false;
  const errors: unknown[] = [];
  const variant = {
    logger: { ...nullLogger, error: (_: string, fields?: object) => errors.push(fields) },
    machine: {
      snapshot: () => (isBroken ? [() => 0] : (cluster.lives.get('a')?.state.items ?? [])),
    },
  };
  const { member } = await cluster.start('a', variant);
  isBroken = true;
  await cluster.fill(45);
  t.equal(errors.length, 4, 'one attempt per interval');
  t.match(member.status(), { snapshotIndex: 0, snapshotError: /snapshot\(\)\[0\] is \[Function/ });
  await t.rejects(cluster.run(member.snapshot()), { code: 'RAFT_SNAPSHOT_FAILED' });

  cluster.powerCut('a');
  await cluster.start('a', variant);
  await cluster.start('d');
  await cluster.run(cluster.at('a').addMember('d', 'd:1'));
  t.equal((await cluster.items('d')).length, 45);
  isBroken = false;
  const index = await cluster.run(cluster.at('a').snapshot());
  const { snapshotIndex, snapshotError } = cluster.at('a').status();
  t.strictSame([snapshotIndex, snapshotError, index > 45], [index, undefined, true]);
});

t.test('a snapshot that cannot be written does not end the member', async (t) => {
  const cluster = await Cluster.start('disk', { a: {} });
  await cluster.simulator.runFor(100);
  cluster.disks.get('a')!.conditions.nextToFail = 'write';
  await t.rejects(cluster.run(cluster.at('a').snapshot()), { code: 'RAFT_SNAPSHOT_FAILED' });
  t.equal(await cluster.run(cluster.at('a').propose('second')), 2);
  t.equal(await cluster.run(cluster.at('a').snapshot()), cluster.at('a').status().appliedIndex);
});

t.test('format 2 is written only while it is needed, and reaches a new member', async (t) => {
  let state: unknown = [];
  const restored: unknown[] = [];
  const machine = { snapshot: () => state, restore: (saved: unknown) => restored.push(saved) };
  const cluster = await Cluster.start('formats', { a: { machine } });
  const save = async () => {
    await cluster.run(cluster.at('a').snapshot());
    return [cluster.at('a').status().snapshotFormat, magicOf(cluster, 'a')];
  };
  t.strictSame(await save(), [1, 'KRS1']);
  state = { users: new Map([['ann', 1]]) };
  t.strictSame(await save(), [2, 'KRS2']);

  await cluster.start('d', { machine: { ...machine, snapshot: () => [] } });
  await cluster.run(cluster.at('a').addMember('d', 'd:1'));
  t.strictSame([restored.at(-1), magicOf(cluster, 'd')], [state, 'KRS2']);
  state = [];
  t.strictSame(await save(), [1, 'KRS1']);
});

t.test('a state that gets a getter fails its snapshots, and the log is kept', async (t) => {
  const state = {};
  const cluster = await Cluster.start('getter', {
    a: { machine: { snapshot: () => state, restore: () => undefined } },
  });
  Object.defineProperty(state, 'size', { get: () => 0, enumerable: true });
  await cluster.fill(25);
  t.match(cluster.at('a').status(), { snapshotIndex: 0, snapshotError: /\.size is a getter/ });
});

for (const ending of ['space', 'stop']) {
  t.test(`a snapshot that does not fit the disk waits, until a ${ending}`, async (t) => {
    const cluster = await Cluster.start('full');
    await cluster.run(cluster.at('a').transferLeadership('a'));
    cluster.powerCut('c');
    await cluster.fill(60);
    const disk = cluster.disks.get('c')!;
    cluster.network.partition(['c'], ['a', 'b']);
    const life = await cluster.start('c');
    await cluster.simulator.runFor(1_000);
    disk.conditions.capacityBytes = 0;
    cluster.network.heal();
    await cluster.simulator.runFor(10_000);
    t.match(life.member.status().snapshotError, /ENOSPC/);
    if (ending === 'stop') await cluster.run(life.member.stop());
    disk.conditions.capacityBytes = Infinity;
    if (ending === 'stop') await cluster.start('c');
    await cluster.simulator.runFor(20_000);
    t.equal(life.failure, undefined);
    t.strictSame(await cluster.items('c'), await cluster.items('a'));
  });
}
