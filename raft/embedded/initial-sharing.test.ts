/** Shared references in the initial state (R97). `sharing.long.test.ts` runs the releases. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { EmbeddedCluster as Cluster } from '../../cluster-test/sim';
import { decodeSnapshotFile, encodeSnapshotFile, SNAPSHOT_FILE } from './snapshot-file';

function program(initial: unknown) {
  const lines: string[] = [];
  const log = (...line: unknown[]) => lines.push(JSON.stringify(line));
  const machine = { snapshot: () => initial, restore: () => undefined };
  return { lines, machine, logger: { ...nullLogger, warn: log, error: log } };
}

t.test('a founder warns with the path, if 0.3.0 would have made copies', async (t) => {
  const warningsFor = async (initial: unknown) => {
    const a = program(initial);
    await Cluster.start('warning', { a });
    return a.lines.join();
  };
  const rows = Array(3).fill({ n: 0 });
  t.match(await warningsFor({ rows }), 'snapshot().rows[1] is a shared reference');
  t.equal(await warningsFor({ rows, users: new Map() }), '');
  t.equal(await warningsFor([{ n: 0 }, { n: 0 }]), '');
  let tree = {};
  for (let depth = 0; depth < 100; depth++) tree = [tree, tree];
  t.match(await warningsFor(tree), 'shared reference', 'with 2^100 paths');
});

t.test(
  'a founder that has made copies serves nothing beside those that have not (R97)',
  async (t) => {
    const kept = program(Array(3).fill({ n: 0 }));
    const cluster = await Cluster.start('apart', {
      a: kept,
      b: kept,
      c: program([{ n: 0 }, { n: 0 }, { n: 0 }]),
    });
    await t.rejects(cluster.items('c'), /shared reference on one member, and copies on the other/);
    t.match(kept.lines.join(), /rejected a peer.*snapshot\(\)\[1\]/);

    for (const name of ['a', 'b']) await cluster.run(cluster.at(name).snapshot());
    for (const name of cluster.founders) cluster.powerCut(name);
    for (const name of cluster.founders) await cluster.start(name, kept);
    await t.rejects(cluster.items('c'), /shared reference/, 'also after snapshots and restarts');

    await cluster.run(cluster.at('a').removeMember('c'));
    await cluster.start('d', kept);
    await cluster.run(cluster.at('a').addMember('d', 'd:1'));
    t.strictSame(await cluster.items('d'), await cluster.items('a'));
  },
);

t.test('founders may differ on a shared object that is frozen', async (t) => {
  const a = program(Array(3).fill(Object.freeze({ n: 0 })));
  const cluster = await Cluster.start('frozen', { a, b: { ...a, holdFormat: true } });
  t.strictSame(await cluster.items('b'), ['first']);
  t.match(a.lines.join(), 'snapshot()[1] is a shared reference');
});

t.test('a member warns if its snapshot does not record the kind', async (t) => {
  const a = program(Array(3).fill({ n: 0 }));
  const cluster = await Cluster.start('unknown', { a });
  await cluster.run(cluster.at('a').snapshot());
  const warningsAtStart = async () => {
    cluster.powerCut('a');
    a.lines.length = 0;
    await cluster.start('a', a);
    return a.lines.join();
  };
  t.notMatch(await warningsAtStart(), 'shared reference');
  const disk = cluster.disks.get('a')!;
  const saved = decodeSnapshotFile(disk.snapshot().get(SNAPSHOT_FILE)!)!;
  Reflect.deleteProperty(saved.table, 'sharing');
  const bytes = encodeSnapshotFile(saved);
  await cluster.run(disk.of(cluster.life('a').process).replaceFile(SNAPSHOT_FILE, bytes));
  t.match(await warningsAtStart(), /compare the members' states.*snapshot\(\)\[1\]/);
});
