/** When a restore from a backup must not pass for what the user meant. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { APP, known, object, openWithBackups, terminating } from './test-support';

const YES = { ...APP, yes: true };

t.test('keys that went just before the chosen backup are counted, and fail it', async (t) => {
  const s = await openWithBackups(t);
  await s.put('/app/first').then(() => s.fill(20));
  await s.save('1');
  await s.remove('/app/first').then(s.compact);
  await s.save('2');
  await s.remove('/app/').then(s.compact);
  const flags = { ...YES, backup: s.directory };
  t.match(await s.run(flags), {
    result: { restored: { count: 20 } },
    missing: { count: 1, deletions: [{ flags: /--file 1.snapshot$/ }] },
    failure: /just before.*--file 1.snapshot/,
  });
  const { plan, missing, failure } = await s.run({ ...flags, file: '1.snapshot' });
  t.same(
    [plan, missing.count, failure],
    [{ create: { count: 1, keys: ['/app/first'] } }, 0, undefined],
  );
  t.notOk((await s.run(flags)).failure);
});

t.test("a row's flags select its keys, and no older value", async (t) => {
  const s = await openWithBackups(t);
  await s.put('/app/x', 'v1').then(() => s.fill(11));
  await s.save('1');
  await s.remove('/app/');
  await s.put('/app/x', 'v2').then(s.compact);
  await s.save('2');
  await s.remove('/app/x').then(s.compact);
  const flags = { ...YES, backup: s.directory };
  const shown = await s.run(flags);
  t.match(shown['deletions'], [{ flags: /--file 1.snapshot$/, keys: 11 }, { keys: 1 }]);
  const first = await s.run({ ...flags, file: '1.snapshot' });
  t.same([first.plan, first.failure, await s.read('/app/x')], [shown.plan, undefined, '-']);
  await s.put('/app/x', 'v3').then(() => s.remove('/app/x'));
  t.match(await s.run({ ...flags, file: '2.snapshot' }), {
    plan: { rewritten: { keys: ['/app/x'] } },
    failure: /1 key did not return/,
  });
  await t.rejects(s.run({ ...flags, file: '3' }), { message: /has that name/ });
  await t.rejects(s.run({ ...YES, file: '1.snapshot' }), { message: /needs a directory/ });
});

t.test("another cluster's backup must be named, and gives a warning", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3);
  const backup = await s.save('1', '2');
  await s.remove('/app/').then(s.compact);
  const flags = { ...YES, backup: s.directory };
  t.match(await s.run(flags), { warnings: [/of cluster 2/, /--file/], failure: /Several/ });
  t.equal(await s.count(), 1);
  for (const named of [{ file: '1.snapshot' }, { backup }]) {
    const { warnings, failure } = await s.run({ ...flags, ...named });
    t.match([warnings, failure ?? 'none', await s.count()], [[/of cluster 2/], 'none', 4]);
  }
});

t.test("a key is not taken for an update of another cluster's", async (t) => {
  const s = await openWithBackups(t);
  const other = await openWithBackups(t);
  await other.fill(2, 'wanted').then(() => s.fill(1, 'default'));
  const backup = await other.save('1', '2');
  s.parts.openBackup = other.parts.openBackup;
  t.match((await s.run({ ...YES, backup })).failure, '1 key did not return');
});

t.test('a damaged file is not passed over, whatever its name', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3);
  const path = join(s.directory, 'backup-1');
  s.backups.set(path, s.backups.get(await s.save('1'))!);
  writeFileSync(path, '');
  await s.remove('/app/').then(s.compact);
  const flags = { ...YES, backup: s.directory };
  const damaged = { empty: '', zeroed: '\0\0\0rest', 'backup-2': 'Error: no leader\n' };
  for (const [name, content] of Object.entries(damaged)) {
    writeFileSync(join(s.directory, name), content);
    t.match(await s.run(flags), {
      warnings: [new RegExp(`left out.*${name}`)],
      failure: /Several/,
    });
    await t.rejects(s.run({ ...flags, revision: 4 }), { message: /left out.*--file/ });
    rmSync(join(s.directory, name));
  }
  const others = { '.keep': '', '.index': '\0', 'backup-1.sha256': 'ab  backup-1\n' };
  for (const [name, content] of Object.entries(others))
    writeFileSync(join(s.directory, name), content);
  t.same([(await s.run(flags)).failure, await s.count()], [undefined, 4]);
});

t.test('a file that brings nothing back fails if keys are known to be missing', async (t) => {
  const s = await openWithBackups(t);
  await s.put('/app/kept').then(() => s.fill(3));
  const at = await s.remove('/app/1');
  const compactRevision = await s.put('/other');
  const backup = await s.save('1');
  const saved = s.backups.get(backup)!;
  const versions: typeof saved.versions = async function* (part, range) {
    if (part === 'current') yield* saved.versions(part, range);
  };
  s.backups.set(backup, { ...saved, compactRevision, versions });
  const flags = { ...YES, backup };
  t.match((await s.run(flags)).failure, `pass --deleted ${at} without --backup`);
  await s.compact();
  t.notOk((await s.run(flags)).failure);
  s.parts.largeDeletes = () => Promise.resolve([known('/app/1*', 30, at)]);
  t.match((await s.run(flags)).failure, 'Another backup may have the 30 keys');
  await s.remove('/app/kept');
  const { failure, warnings } = await s.run(flags);
  t.match([failure ?? 'none', warnings], ['none', [/More keys.*30 keys/]]);
});

t.test("the store's history shows that a file is from one delete into a loop", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3);
  const from = await s.remove('/app/0');
  const backup = await s.save('1');
  const to = await s.remove('/app/1').then(() => s.remove('/app/2'));
  t.match((await s.run({ ...YES, backup })).failure, `--deleted ${from}-${to} without --backup`);
  await s.run({ ...YES, deleted: { from, to } });
  t.notOk((await s.run({ ...YES, backup })).failure);
});

t.test('--yes does not undo a cleanup together with the accident', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(12).then(() => s.save('1'));
  await s.remove('/app/1');
  const later = await s.put('/other');
  const at = await s.remove('/app/');
  const refused = { warnings: [`several deletions. The store has the last as --deleted ${at}`] };
  t.match(await s.run({ ...YES, backup: s.directory }), refused);
  await s.kv.compact(later);
  t.match(await s.run({ ...YES, backup: s.directory }), refused, 'the cleanup is compacted');
  t.equal(await s.count(), 1);
});

t.test('--yes does not undo an old loss if a later one would be unseen', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3).then(() => s.save('1'));
  await s.remove('/app/').then(s.compact);
  await s.save('2');
  await s.put('/app/young').then(() => s.remove('/app/young'));
  await s.compact();
  const flags = { ...YES, backup: s.directory };
  t.match(await s.run(flags), { warnings: [/revisions 7-8/], failure: /Several/ });
  t.equal(await s.count(), 1);
  t.notOk((await s.run({ yes: true, backup: s.directory }, null, '/app/0')).failure, 'one key');
  t.same(
    [(await s.run({ ...flags, file: '1.snapshot' })).failure, await s.count()],
    [undefined, 4],
  );
});

t.test("--yes does not take a cleanup in a file's history for a later accident", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(5);
  const at = await s.remove('/app/');
  const flags = { ...YES, backup: await s.save('1') };
  t.notOk((await s.run({ ...flags, yes: false }, null))['warnings'], 'nothing has happened since');
  await s.put('/app/young');
  const later = await s.remove('/app/');
  t.match(await s.run(flags), { warnings: [`${later} without --backup`], failure: /Several/ });
  await s.compact();
  t.match(await s.run(flags), { warnings: [/cannot be ruled out/], failure: /Several/ });
  t.equal(await s.count(), 1);
  t.notOk((await s.run({ yes: true, backup: flags.backup }, null, '/app/0')).failure, 'one key');
  t.notOk((await s.run({ ...flags, deleted: { from: at, to: at } })).failure);
});

t.test(
  '--overwrite rolls back a key that was never deleted only for a point in time',
  async (t) => {
    const s = await openWithBackups(t);
    await s.fill(3, 'old');
    const revision = await s.put('/app/live', 'old');
    await s.save('1');
    await s.put('/app/live', 'new');
    await s.remove('/app/0').then(() => s.put('/app/0', 'default'));
    const flags = { ...YES, backup: s.directory, overwrite: true };
    for (const named of [{}, { file: '1.snapshot' }]) {
      const { plan, failure } = await s.run({ ...flags, ...named });
      t.same([plan.updated?.keys, failure], [['/app/live'], undefined]);
      t.same([await s.read('/app/0'), await s.read('/app/live')], ['old', 'new']);
    }
    await s.run({ ...flags, revision });
    t.equal(await s.read('/app/live'), 'old');
  },
);

t.test("--overwrite does not write a backup's value if a later one was deleted", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(2, 'v1').then(() => s.save('1'));
  await s.put('/app/0', 'v2').then(() => s.remove('/app/'));
  await s.put('/app/0', 'default');
  t.match(await s.run({ ...YES, backup: s.directory, file: '1.snapshot', overwrite: true }), {
    plan: { rewritten: { keys: ['/app/0'] } },
    failure: /1 key did not return/,
  });
  t.equal(await s.read('/app/0'), 'default');
});

t.test('a backup replaces an object that has been held since compacted history', async (t) => {
  const s = await openWithBackups(t);
  const key = '/registry/persistentvolumeclaims/shop/p';
  await s.put(key, object('p')).then(() => s.save('1'));
  await s.put(key, terminating('p')).then(s.compact);
  await s.run({ backup: s.directory, file: '1.snapshot', overwrite: true }, undefined, key);
  t.equal(await s.read(key), object('p'));
});
