/** Shared references in the initial state (R97). `sharing.long.test.ts` runs the releases. */
import t from 'tap';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import { EmbeddedCluster as Cluster } from '../test-support/embedded-cluster';
import { decodeSnapshotFile, encodeSnapshotFile, SNAPSHOT_FILE } from './snapshot-file';
import { digestState } from './state-digest';

const shared = () => Array<unknown>(3).fill({ n: 0 });
const copied = () => [{ n: 0 }, { n: 0 }, { n: 0 }];

/** The command "add" raises the first counter. */
function program(initial: unknown) {
  let state = initial;
  const lines: string[] = [];
  const calls: string[] = [];
  const log = (...line: unknown[]) => lines.push(JSON.stringify(line));
  const machine = {
    apply: (command: unknown) => command === 'add' && ++(state as [{ n: number }])[0].n,
    snapshot: () => {
      calls.push('snapshot');
      return state;
    },
    restore: (saved: unknown) => {
      calls.push('restore');
      state = saved;
    },
  };
  const logger = { ...nullLogger, warn: log, error: log };
  return { lines, calls, machine, logger, snapshotEveryEntries: 1_000 };
}

/** The peers that differ from each member, several election timeouts after a command. */
async function differencesAfter(cluster: Cluster, command: string): Promise<string[]> {
  await cluster.run(cluster.at('a').propose(command));
  await cluster.run(delay(cluster.life('a').process.clock, 1_500));
  const names = [...cluster.lives.keys()].sort();
  return names.map((name) => cluster.at(name).status().stateDiffersFrom?.join('') ?? '');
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

t.test('founders of both kinds work together, and report when their values differ', async (t) => {
  const members = { a: program(shared()), b: program(shared()), c: program(copied()) };
  const cluster = await Cluster.start('mixed', members);
  t.strictSame(await differencesAfter(cluster, 'other'), ['', '', '']);
  await t.resolves(cluster.items('c'));
  t.equal(members.c.lines.length, 2, 'one warning for each peer');
  for (const line of members.c.lines) t.match(line, /shares other objects.*snapshot\(\)\[1\]/);

  t.strictSame(await differencesAfter(cluster, 'add'), ['c', 'c', 'ab']);
  for (const { lines } of Object.values(members)) {
    t.match(lines.at(-1), /members disagree.*snapshot\(\)\[1\].*harmlessIf.*timestamp/);
  }
  const { appliedIndex } = cluster.at('a').status();
  await cluster.run(delay(cluster.life('a').process.clock, 1_500));
  t.equal(cluster.at('a').status().appliedIndex, appliedIndex, 'an idle log does not grow');

  await cluster.run(cluster.at('a').removeMember('c'));
  cluster.powerCut('c');
  await cluster.start('d', program(shared()));
  await cluster.run(cluster.at('a').addMember('d', 'd:1'));
  t.strictSame(await differencesAfter(cluster, 'add'), ['', '', '']);
});

t.test('a frozen object is compared too, since its restored copy can change', async (t) => {
  const frozen = () => program(Array(3).fill(Object.freeze({ n: 0 })));
  const b = { ...frozen(), holdFormat: true };
  const cluster = await Cluster.start('frozen', { a: frozen(), b });
  t.strictSame(await differencesAfter(cluster, 'other'), ['', '']);
  t.strictSame(await differencesAfter(cluster, 'add'), ['b', 'a']);
});

t.test('members are compared under continuous writes (R97)', async (t) => {
  const cluster = await Cluster.start('busy', { a: program(shared()), b: program(copied()) });
  const { clock } = cluster.life('a').process;
  for (let i = 0; i < 50; i++) {
    await cluster.run(Promise.all([cluster.at('a').propose('add'), delay(clock, 10)]));
  }
  t.strictSame(cluster.at('b').status().stateDiffersFrom, ['a']);
});

t.test('snapshots of older releases are compared, and a restart begins with restore', async (t) => {
  const cluster = await Cluster.start('old', { a: program(shared()), b: program(copied()) });
  await differencesAfter(cluster, 'add');
  for (const [name, disk] of cluster.disks) {
    await cluster.run(cluster.at(name).snapshot());
    const saved = decodeSnapshotFile(disk.snapshot().get(SNAPSHOT_FILE)!)!;
    Reflect.deleteProperty(saved.table, 'sharedPart');
    const bytes = encodeSnapshotFile(saved);
    await cluster.run(disk.of(cluster.life(name).process).replaceFile(SNAPSHOT_FILE, bytes));
  }
  for (const name of cluster.founders) cluster.powerCut(name);
  for (const name of cluster.founders) {
    const restarted = program(shared());
    await cluster.start(name, restarted);
    t.strictSame(restarted.calls, ['restore']);
  }
  t.strictSame(await differencesAfter(cluster, 'other'), ['b', 'a']);
});

t.test('members of one kind are compared once, and never without sharing', async (t) => {
  for (const initial of [shared, copied]) {
    const a = program(initial());
    const cluster = await Cluster.start('cost', { a, b: program(initial()) });
    for (let i = 0; i < 3; i++) await differencesAfter(cluster, 'add');
    t.strictSame(a.calls.slice(2), initial === shared ? ['snapshot'] : []);
  }
});

t.test('a member whose state cannot be digested serves, and both sides warn', async (t) => {
  const a = program(shared());
  const b = program(new Map());
  const cluster = await Cluster.start('map', { a, b });
  t.strictSame(await differencesAfter(cluster, 'other'), ['', '']);
  await cluster.run(delay(cluster.life('a').process.clock, 5_000));
  t.match(a.lines.join(), 'a peer does not report');
  t.match(b.lines.join(), /cannot compare.*no longer a JSON value/);
});

t.test('a restart among members of one kind warns of no peer', async (t) => {
  const members = { a: program(shared()), b: program(shared()), c: program(shared()) };
  const cluster = await Cluster.start('restart', members);
  for (let i = 0; i < 2; i++) await differencesAfter(cluster, 'add');
  cluster.powerCut('c');
  await cluster.start('c', members.c);
  await cluster.run(delay(cluster.life('a').process.clock, 5_000));
  for (const { lines } of Object.values(members)) t.notMatch(lines.join(), 'a peer');
});

t.test('a digest ignores the order of keys, and what JSON drops', (t) => {
  const digest = digestState({ x: [1, { y: 0 }], z: 'é' });
  t.strictSame(digestState({ z: 'é', x: [1, { y: -0, gone: undefined }] }), digest);
  t.not(digestState([1, 2]).hash, digestState([2, 1]).hash);
  const states = [[], {}, [1], ['1'], [1, 1], [[1]], { x: 1, y: 2 }, { x: 2, y: 1 }, null];
  t.equal(new Set(states.map((state) => digestState(state).hash)).size, states.length);
  t.end();
});
