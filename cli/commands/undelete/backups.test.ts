/** `keelson undelete --backup`: a file's last keys and history, and a directory's files. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { BackupVersions } from '../../../backup/read/backup-versions';
import { BackupPast, spanOf } from '../../../admin/undelete/backup';
import type { Revision } from '../../../store';
import {
  APP,
  deletedBy,
  EVER,
  NAMESPACE,
  object,
  openWithBackups,
  rangeOf,
  SHOP,
  terminating,
} from './test-support';

const YES = { ...APP, yes: true };

t.test('a backup from after the delete gives its history only for a selection', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(5, 'old').then(() => s.fill(5, 'last'));
  const at = await s.remove('/app/');
  const backup = await s.save('after');
  await s.put('/app/0', 'later');
  const busy = { ...YES, backup: await s.save('busy') };
  await s.remove('/app/0').then(s.compact);
  const row = { flags: `after.snapshot --deleted ${at}`, keys: 5 };
  t.match(await s.run({ ...YES, backup }), {
    missing: { deletions: [row] },
    failure: 'No matching key was found. Pass the flags of a listed deletion.',
  });
  t.equal(await s.count(), 1);
  t.match(await s.run({ ...busy, ...deletedBy(at), yes: false }, null), {
    plan: { rewritten: { keys: ['/app/0'] } },
  });
  t.match(await s.run(busy), { result: { restored: { count: 1 } }, missing: { count: 4 } });
  t.notOk((await s.run({ yes: true, backup }, null, '/app/1')).failure, 'a named key');
  t.same([await s.read('/app/1'), await s.read('/app/4')], ['last', '-']);
  await s.run({ ...busy, ...deletedBy(at) });
  t.same([await s.read('/app/0'), await s.read('/app/4')], ['later', 'last']);
});

t.test("a row of the store's history says to leave out --backup", async (t) => {
  const s = await openWithBackups(t);
  const backup = await s.save('empty');
  await s.fill(2);
  await s.remove('/app/');
  const hasAdvised = () => s.lines.splice(0).some((line) => line.includes('leave out --backup'));
  t.match((await s.run({ ...APP, backup }, null)).failure, 'No matching key');
  t.ok(hasAdvised());
  await s.fill(1);
  const last = deletedBy(await s.remove('/app/'));
  t.match(await s.run({ ...APP, ...last }, null), { missing: { count: 1 } });
  t.notOk(hasAdvised(), 'not without the flag');
  const later = await s.save('later');
  await s.compact();
  t.match(await s.run({ ...APP, ...last, backup: later }, null), { missing: { count: 1 } });
  t.notOk(hasAdvised(), 'nor for a row of the backup');
});

t.test('a backup from the middle of a loop of deletes names the keys that it lacks', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(6);
  for (const key of ['/app/0', '/app/1']) await s.remove(key);
  const flags = { ...APP, yes: true, backup: await s.save('middle') };
  await s.remove('/app/').then(s.compact);
  t.match(await s.run(flags), { missing: { count: 2, deletions: [{ flags: /--deleted 8-9$/ }] } });
});

t.test('a directory needs --since', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3).then(() => s.save('1'));
  const at = await s.remove('/app/');
  const message = /is a directory. Pass --since/;
  for (const other of [{}, deletedBy(at), { revision: at - 1 }]) {
    await t.rejects(s.run({ ...YES, ...other, backup: s.directory }), { message });
  }
  await t.rejects(s.run({ yes: true, backup: s.directory }, null, '/app/0'), { message });
  t.equal(await s.count(), 0);
});

t.test('--yes writes nothing from a directory whose order is in doubt', async (t) => {
  const s = await openWithBackups(t);
  const flags = { ...YES, ...EVER, backup: s.directory };
  await s.fill(3);
  const first = await s.save('1');
  await s.remove('/app/').then(() => s.save('2'));
  await s.compact();
  s.backups.set(first, { ...s.backups.get(first)!, madeMs: 2 });
  t.match(await s.run(flags), { warnings: [/2.snapshot is older/], failure: /in doubt/ });
  t.match(s.lines.at(-1), 'Name one file as --backup');
  s.backups.set(first, { ...s.backups.get(first)!, madeMs: 0, clusterId: '2' });
  t.match(await s.run(flags), { warnings: [/several clusters/], failure: /in doubt/ });
  t.equal(await s.count(), 1);
});

t.test('a damaged file is not passed over, whatever its name', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3);
  const path = join(s.directory, 'backup-1');
  s.backups.set(path, s.backups.get(await s.save('1'))!);
  writeFileSync(path, '');
  await s.remove('/app/').then(s.compact);
  const flags = { ...YES, ...EVER, backup: s.directory };
  const damaged = {
    empty: '',
    zeroed: '\0\0\0rest',
    'backup-2': 'Error: no leader\n',
    'newer.asc': '-----BEGIN PGP MESSAGE-----\n',
  };
  for (const [name, content] of Object.entries(damaged)) {
    writeFileSync(join(s.directory, name), content);
    t.match(await s.run(flags), {
      warnings: [new RegExp(`left out.*${name}`)],
      failure: /in doubt/,
    });
    rmSync(join(s.directory, name));
  }
  const others = { '.keep': '', '.index': '\0', 'backup-1.sha256': 'ab  backup-1\n' };
  for (const [name, content] of Object.entries(others))
    writeFileSync(join(s.directory, name), content);
  t.same([(await s.run(flags)).failure, await s.count()], [undefined, 4]);
});

t.test("another cluster's backup gives a warning", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3);
  const backup = await s.save('1', '2');
  await s.remove('/app/').then(s.compact);
  const { warnings, failure } = await s.run({ ...YES, backup });
  t.match([warnings, failure ?? 'none', await s.count()], [[/of cluster 2/], 'none', 4]);
});

t.test("a key is not taken for an update of another cluster's", async (t) => {
  const s = await openWithBackups(t);
  const other = await openWithBackups(t);
  await other.fill(2, 'wanted').then(() => s.fill(1, 'default'));
  const backup = await other.save('1', '2');
  s.parts.openBackup = other.parts.openBackup;
  t.match((await s.run({ ...YES, backup })).failure, '1 key did not return');
});

t.test('a backup replaces an object that has been held since compacted history', async (t) => {
  const s = await openWithBackups(t);
  const key = '/registry/persistentvolumeclaims/shop/p';
  const backup = await s.put(key, object('p')).then(() => s.save('1'));
  await s.put(key, terminating('p')).then(s.compact);
  await s.run({ backup, overwrite: true }, undefined, key);
  t.equal(await s.read(key), object('p'));
});

t.test("a file's last keys return although the store has had later values", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3, 'old');
  const backup = await s.save('1');
  await s.put('/app/0', 'last').then(() => s.put('/app/young'));
  await s.kv.compact(await s.remove('/app/'));
  const { plan, missing, failure } = await s.run({ ...YES, backup });
  t.same([plan.older?.keys, missing.count, failure], [['/app/0'], 1, undefined]);
});

t.test("a backup's long history of one key is read in parts", async (t) => {
  const s = await openWithBackups(t);
  await s.put('/app/hot');
  const first = (await s.get('/app/hot'))!;
  const saved = s.backups.get(await s.save('1'))!;
  const history = Array.from({ length: 10_002 }, (_, i) => ({
    keyValue: { ...first, modRevision: (i + 2) as Revision },
    supersededMain: (i + 3) as Revision,
  })).reverse();
  const versions: BackupVersions['versions'] = async function* (part) {
    if (part === 'history') yield await Promise.resolve(history);
  };
  const backup = { ...saved, revision: 10_004 as Revision, versions };
  const past = new BackupPast(backup, { range: rangeOf('/app/'), registry: '/registry/' });
  const seen: (number | undefined)[] = [];
  for await (const { revision, at } of past.changes(spanOf(backup), 'deletes')) {
    seen.push(revision);
    for (const each of [3, 4, 1, 10_003, 10_004]) seen.push((await at(each))?.modRevision);
  }
  t.same(seen, [10_004, 3, 4, undefined, 10_003, undefined]);
  const found: number[] = [];
  for await (const { keyValue } of past.keysAt(3)) found.push(keyValue.modRevision);
  t.same(found, [3]);
});

t.test('a backup counts although an earlier end of the namespace is cut off', async (t) => {
  const s = await openWithBackups(t);
  await s.put(NAMESPACE, terminating('first')).then(s.compact);
  await s.remove(NAMESPACE);
  for (const value of [object('n'), terminating('n')]) await s.put(NAMESPACE, value);
  await s.remove(NAMESPACE);
  const backup = await s.save('1');
  await s.compact();
  await s.run({ ...SHOP, backup });
  t.equal(await s.read(NAMESPACE), object('n'));
});

t.test('a namespace returns whole from a backup taken during or after its end', async (t) => {
  const s = await openWithBackups(t);
  const keys = ['/registry/secrets/shop/a', '/registry/secrets/shop/b', NAMESPACE];
  for (const key of keys) await s.put(key, object(key));
  const before = await s.save('before');
  await s.put(NAMESPACE, terminating(NAMESPACE));
  await s.remove(keys[0]!);
  const during = await s.save('during');
  await s.remove(keys[1]!).then(() => s.remove(NAMESPACE));
  const after = await s.save('after');
  await s.compact();
  for (const backup of [before, during, after]) {
    const { plan, warnings } = await s.run({ ...SHOP, backup }, null);
    t.same([plan.create?.keys.sort(), warnings], [keys.toSorted(), undefined]);
  }
});

t.test("a backup's earlier namespace is selected only if it has no later one", async (t) => {
  const s = await openWithBackups(t);
  await s.put(NAMESPACE, object('old')).then(() => s.remove(NAMESPACE));
  await s.put(NAMESPACE, object('new'));
  const backup = await s.save('1');
  await s.remove(NAMESPACE).then(() => s.run({ ...SHOP, backup }));
  t.equal(await s.read(NAMESPACE), object('new'));
});

t.test("a backup that lacks the start of a namespace's end does not restore it", async (t) => {
  const s = await openWithBackups(t);
  await s.put(NAMESPACE, 'k8s:enc:one').then(() => s.remove(NAMESPACE));
  const encrypted = s.run({ ...SHOP, backup: await s.save('encrypted') });
  await t.rejects(encrypted, { message: /encrypted.*--revision/ });
  await s.put(NAMESPACE, terminating('n')).then(s.compact);
  await s.remove(NAMESPACE);
  const compacted = s.run({ ...SHOP, backup: await s.save('compacted') });
  await t.rejects(compacted, { message: /no version from before its deletion/ });
});

t.test("a key's name in another cluster's backup proves nothing", async (t) => {
  const s = await openWithBackups(t);
  const key = '/registry/secrets/shop/login';
  await s.put('/registry/secrets/shop/other', 'k8s:enc:aescbc:v1:key1:a');
  await s.put(key, 'k8s:enc:aescbc:v1:key1:b');
  const foreign = await s.save('foreign', '2');
  const own = await s.save('own');
  await s.remove(key).then(s.compact);
  const flags = { prefix: '/registry/', yes: true };
  t.same((await s.run({ ...flags, backup: foreign })).plan.keyUnknown?.keys, [key]);
  t.same((await s.run({ ...flags, backup: own })).result?.restored?.keys, [key]);
});
