/** Values that break error handlers, and snapshots from a newer Node.js. */
import t from 'tap';
import { EmbeddedCluster as Cluster } from '../test-support/embedded-cluster';
import type { RaftError } from '../errors';
import { decodeSnapshotFile, encodeSnapshotFile } from './snapshot-file';

const throwing = (value: unknown) => (): never => {
  throw value;
};
const trap = throwing(new Error('trap'));
const revoked = Proxy.revocable({}, {});
revoked.revoke();

const THROWN: Record<string, unknown> = {
  'an object without a prototype': Object.create(null) as object,
  'a revoked proxy': revoked.proxy,
  'a proxy whose traps throw': new Proxy({}, new Proxy({}, { get: () => trap })),
  'a proxy that has every key': new Proxy({}, { has: () => true, get: trap }),
  'an error whose getter throws': Object.defineProperty(new Error(), 'message', { get: trap }),
  'an array of symbols': [Symbol('x')],
  'a symbol': Symbol('x'),
  undefined,
};

/** In a box, because resolving a promise with it would read its `then`. */
const rejectionOf = (promise: Promise<unknown>) =>
  promise.then(trap, (error: unknown) => ({ error: error as RaftError }));

for (const [name, value] of Object.entries(THROWN)) {
  t.test(`the program may throw ${name}`, async (t) => {
    const fail = throwing(value);
    const cluster = new Cluster(name, ['a']);
    for (const machine of [{ snapshot: fail }, { restore: fail }]) {
      t.ok((await rejectionOf(cluster.start('a', { machine }))).error === value, 'at the start');
    }

    const { member } = await cluster.start('a', { machine: { apply: fail, snapshot: fail } });
    const applied = (await cluster.run(rejectionOf(member.propose('x')))).error;
    t.strictSame([applied.code, applied.cause === value], ['RAFT_APPLY_FAILED', true]);
    const saved = (await cluster.run(rejectionOf(member.snapshot()))).error;
    t.strictSame([saved.code, saved.cause === value], ['RAFT_SNAPSHOT_FAILED', true]);

    let restores = 0;
    const joiner = await cluster.start('d', { machine: { restore: () => restores++ && fail() } });
    await cluster.run(member.addMember('d', 'd:1', { learner: true }));
    const { error } = await cluster.run(rejectionOf(joiner.member.ended));
    t.ok(error === value || error.cause === value, 'at an install');
    t.strictSame(await cluster.items('a'), []);
  });
}

t.test('a snapshot of a newer V8 is a clear error, and replaces nothing', async (t) => {
  const machine = { snapshot: () => new Map(), restore: () => undefined };
  const cluster = await Cluster.start('v8', { a: { machine } });
  const fileOf = (name: string) => cluster.disks.get(name)!.snapshot().get('snapshot')!;
  const replace = (bytes: Uint8Array) =>
    cluster.run(
      cluster.disks.get('a')!.of(cluster.life('a').process).replaceFile('snapshot', bytes),
    );
  const readable = fileOf('a');
  const snapshot = decodeSnapshotFile(Uint8Array.from(readable))!;
  snapshot.state[2] = 99;
  await replace(encodeSnapshotFile(snapshot));
  const unreadable = { code: 'RAFT_SNAPSHOT_UNREADABLE', message: /version 99 \(its own is \d+/ };

  const { member } = await cluster.start('d', { machine });
  const before = fileOf('d');
  await cluster.run(cluster.at('a').addMember('d', 'd:1', { learner: true }));
  await t.rejects(cluster.run(member.ended), unreadable);
  t.strictSame(fileOf('d'), before);

  await replace(readable);
  await cluster.start('d', { machine });
  await cluster.simulator.runFor(10_000);
  t.strictSame(await cluster.items('d'), ['first'], 'it catches up once it can read');

  await replace(encodeSnapshotFile(snapshot));
  cluster.powerCut('a');
  await t.rejects(cluster.start('a', { machine }), unreadable);
});
