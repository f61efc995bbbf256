/** Goal: a survivor gives every acknowledged command. Method: a power cut right after the last. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { EmbeddedCluster, idOf } from '../test-support/embedded-cluster';
import { writeLostEnd } from '../wal/lost-end';
import { encodeEntry } from './entry-codec';
import { commandsAfter, salvageState } from './salvage';

const LAST = ['x', 'y', 'z'];

/** Leaves all members down. `a` and `b` have stored the last commands, but not their commit. */
async function crashed(seed: string): Promise<EmbeddedCluster> {
  const cluster = await EmbeddedCluster.start(seed);
  await cluster.items('c');
  cluster.powerCut('c');
  await cluster.simulator.runFor(2_000);
  await cluster.fill(10);
  await cluster.simulator.runFor(100);
  await t.rejects(cluster.run(cluster.at('a').propose('bad')));
  await cluster.run(Promise.all(LAST.map((item) => cluster.at('a').propose(item))));
  for (const name of ['a', 'b']) cluster.powerCut(name);
  return cluster;
}

function diskOf(cluster: EmbeddedCluster, name: string) {
  return cluster.disks.get(name)!.of(cluster.simulator.process('salvage'));
}

async function salvage(cluster: EmbeddedCluster, name: string) {
  let items: string[] = [];
  const salvaging = salvageState({
    directory: name,
    disk: diskOf(cluster, name),
    logger: nullLogger,
    idOf: (_clusterId, each) => idOf(each),
    machine: {
      restore: (saved) => (items = saved as string[]),
      apply: (item) => {
        if (item === 'bad') throw new RangeError('a bad item');
        items.push(String(item));
      },
    },
  });
  return { ...(await cluster.run(salvaging)), items };
}

function change(
  cluster: EmbeddedCluster,
  name: string,
  edit: (files: Map<string, Uint8Array>) => unknown,
): void {
  const files = cluster.disks.get(name)!.snapshot();
  edit(files);
  cluster.disks.get(name)!.restore(files);
}

function removeLog(files: Map<string, Uint8Array>): void {
  for (const path of [...files.keys()]) if (path.startsWith('wal/')) files.delete(path);
}

t.test('the leader and its follower each give every command, and stay as they are', async (t) => {
  const cluster = await crashed('whole');
  const expected = ['first', ...Array.from({ length: 10 }, (_, i) => `item ${i}`), ...LAST];
  const lagging = await salvage(cluster, 'c');
  for (const name of ['a', 'b']) {
    const before = cluster.disks.get(name)!.snapshot();
    const { items, failedIndexes, index } = await salvage(cluster, name);
    t.same(items, expected);
    t.same(failedIndexes, [index - LAST.length]);
    t.ok(index > lagging.index);
    t.same(cluster.disks.get(name)!.snapshot(), before);
  }
});

t.test('a member that is started alone says that its state lacks commands', async (t) => {
  const cluster = await crashed('alone');
  const warnings: unknown[] = [];
  const warn = (text: string, fields?: object) =>
    text.includes('lacks commands') && warnings.push(fields);
  const start = (name: string) => cluster.start(name, { logger: { ...nullLogger, warn } });
  const warned = [{ commands: Number, hint: /salvageRaftState/ }];
  await start('a');
  await cluster.run(cluster.at('a').stop());
  t.match(warnings.splice(0), warned, 'at a stop');
  const { state } = await start('a');
  await cluster.simulator.runFor(1_000);
  t.notOk(state.items.includes('z'));
  t.match(warnings.splice(0), warned, 'while it runs');
  cluster.powerCut('a');
  for (const name of ['a', 'b']) await start(name);
  t.same((await cluster.items('a')).slice(-3), LAST);
  await cluster.simulator.runFor(2_000);
  for (const name of ['a', 'b']) cluster.powerCut(name);
  await start('a');
  await cluster.simulator.runFor(1_000);
  t.same(warnings, [], 'neither with a quorum, nor with a whole state');
});

t.test('a command that has entered the log in a later term is left out', (t) => {
  const proposal = { memberId: idOf('a'), incarnation: 1, counter: 1, value: Uint8Array.of(0) };
  const entries = [1, 2].map((fence) => {
    const data = encodeEntry({ ...proposal, kind: 'command', fence });
    return { kind: 'normal', index: fence, term: 2, data };
  });
  const commands = commandsAfter({ lastIndex: () => 2, entries: () => entries } as never, 0);
  t.same(commands, [{ index: 2, value: proposal.value }]);
  t.end();
});

t.test('an incomplete directory is refused', async (t) => {
  const cluster = await crashed('incomplete');
  const lagging = cluster.disks.get('c')!.snapshot();
  const whole = cluster.disks.get('a')!.snapshot();
  const { index, term } = await salvage(cluster, 'a');
  const lostEnd = { index: index + 5, term, copy: 1 };
  await cluster.run(writeLostEnd(diskOf(cluster, 'a'), 'wal', lostEnd as never));
  await t.rejects(salvage(cluster, 'a'), /WAL lacks index/);
  change(cluster, 'a', removeLog);
  await t.rejects(salvage(cluster, 'a'), /WAL is missing/);
  cluster.disks.get('a')!.restore(whole);
  change(cluster, 'a', (files) => files.delete('snapshot'));
  await t.rejects(salvage(cluster, 'a'), /snapshot is missing/);
  await cluster.start('d');
  cluster.powerCut('d');
  await t.rejects(salvage(cluster, 'd'), /never received/);

  for (const name of ['a', 'b', 'c']) {
    if (name === 'a') cluster.disks.get(name)!.restore(whole);
    await cluster.start(name);
  }
  await cluster.items('c');
  await cluster.fill(1);
  await cluster.run(cluster.at('c').snapshot());
  cluster.powerCut('c');
  const snapshot = cluster.disks.get('c')!.snapshot().get('snapshot')!;
  cluster.disks.get('c')!.restore(new Map([...lagging, ['snapshot', snapshot]]));
  await t.rejects(salvage(cluster, 'c'), /does not continue its snapshot/);
});

t.test('R44 a snapshot that the log does not record yet is the whole state', async (t) => {
  const cluster = await crashed('installed');
  const lagging = cluster.disks.get('c')!.snapshot();
  for (const name of ['a', 'b']) await cluster.start(name);
  await cluster.fill(60);
  await cluster.start('c', { snapshotEveryEntries: 1_000 });
  await cluster.items('c');
  const { snapshotIndex } = cluster.at('c').status();
  cluster.powerCut('c');
  const snapshot = cluster.disks.get('c')!.snapshot().get('snapshot')!;
  cluster.disks.get('c')!.restore(new Map([...lagging, ['snapshot', snapshot]]));
  const { index, items } = await salvage(cluster, 'c');
  t.equal(index, snapshotIndex);
  t.ok(items.includes('z'));
});

t.test('a start without the snapshot names that loss, whatever its options', async (t) => {
  const cluster = await crashed('no snapshot');
  for (const lost of ['snapshot', 'member-hints.json']) {
    change(cluster, 'a', (files) => files.delete(lost));
    for (const mustExist of [true, false]) {
      await t.rejects(cluster.start('a', { mustExist }), /snapshot is missing.*salvageRaftState/);
    }
  }
});
