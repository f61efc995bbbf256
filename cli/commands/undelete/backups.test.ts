/** `keelson undelete --backup`: a backup's history, and the search of a directory. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { BackupVersions } from '../../../runtime/admin/backup-versions';
import { BackupPast, spanOf } from '../../../runtime/undelete/backup';
import type { Revision } from '../../../store';
import {
  APP,
  known,
  NAMESPACE,
  object,
  openWithBackups,
  rangeOf,
  SHOP,
  terminating,
} from './test-support';

t.test('a backup from after the delete has the last values in its history', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(5, 'old').then(() => s.fill(5, 'last'));
  const at = await s.remove('/app/');
  const backup = await s.save('after');
  await s.put('/app/0', 'later');
  const busy = { ...APP, yes: true, backup: await s.save('busy') };
  await s.remove('/app/0').then(s.compact);
  t.match(await s.run({ ...APP, backup }, null), {
    deleted: { to: at },
    plan: { create: { count: 5 } },
  });
  const deleted = { from: at, to: at };
  t.match(await s.run({ ...busy, deleted, yes: false }, null), {
    plan: { rewritten: { keys: ['/app/0'] } },
  });
  t.match(await s.run(busy), { missing: { count: 4 }, failure: `add --deleted ${at}.` });
  await s.run({ ...busy, deleted });
  t.same([await s.read('/app/0'), await s.read('/app/4')], ['later', 'last']);
  t.notOk((await s.run(busy)).failure);
});

t.test("a row of the store's history says to leave out --backup", async (t) => {
  const s = await openWithBackups(t);
  const backup = await s.save('empty');
  await s.fill(2);
  await s.remove('/app/');
  const hasAdvised = () => s.lines.splice(0).some((line) => line.includes('leave out --backup'));
  await t.rejects(s.run({ ...APP, backup }, null), /No matching key/);
  t.ok(hasAdvised());
  await s.fill(1);
  await s.remove('/app/');
  t.match(await s.run(APP, null), { missing: { count: 1 } });
  t.notOk(hasAdvised(), 'not without the flag');
  const later = await s.save('later');
  await s.compact();
  t.match(await s.run({ ...APP, backup: later }, null), { missing: { count: 1 } });
  t.notOk(hasAdvised(), 'nor for a row of the backup');
});

t.test('a backup from the middle of a loop of deletes does not pass for all of it', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(6);
  for (const key of ['/app/0', '/app/1']) await s.remove(key);
  const flags = { ...APP, yes: true, backup: await s.save('middle') };
  await s.remove('/app/').then(s.compact);
  t.match(await s.run(flags), { missing: { count: 2 }, failure: 'Also restore --deleted 8-9' });
});

t.test('nor does one from between batches, or between scattered deletes', async (t) => {
  for (const steps of [['/app/1'], ['/app/10', '/app/11']]) {
    const s = await openWithBackups(t);
    await s.fill(12);
    for (const prefix of steps) await s.remove(prefix).then(() => s.put('/app/9'));
    const backup = await s.save('middle');
    await s.remove('/app/').then(s.compact);
    for (const run of ['first', 'repeat']) {
      t.match((await s.run({ ...APP, yes: true, backup })).failure, 'during the deletion', run);
    }
  }
});

t.test('an older backup shows that a compacted one is from during the deletion', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(12).then(() => s.save('before'));
  await s.remove('/app/1').then(s.compact);
  await s.save('middle');
  await s.remove('/app/').then(s.compact);
  const report = await s.run({ ...APP, yes: true, backup: s.directory });
  t.match(report, { warnings: [/lost earlier/], failure: /Several/ });
});

t.test(
  "a routine deletion in a file's history fails neither a restore nor its repeat",
  async (t) => {
    const s = await openWithBackups(t);
    await s.put('/app/kept').then(() => s.fill(20));
    await s.remove('/app/1');
    const flags = { ...APP, yes: true, backup: await s.save('1') };
    t.match(
      (await s.run(flags)).failure,
      'More keys were deleted before',
      'it brings nothing back',
    );
    t.notOk((await s.run({ ...flags, overwrite: true })).failure);
    await s.remove('/app/kept');
    for (const run of ['first', 'repeat']) {
      const report = await s.run(flags);
      t.same([report.failure, await s.read('/app/kept')], [undefined, 'secret'], run);
      t.match(report['warnings'], [/More keys were deleted before/]);
    }
  },
);

t.test('a directory gives no value that a newer backup contradicts', async (t) => {
  const s = await openWithBackups(t);
  await s.fill(12).then(() => s.put('/app/x', 'v1'));
  await s.save('1');
  await s.remove('/app/').then(s.compact);
  await s.put('/app/x', 'v2').then(() => s.save('2'));
  await s.remove('/app/x').then(s.compact);
  const flags = { ...APP, backup: s.directory };
  const stale = { plan: { rewritten: { keys: ['/app/x'] } }, failure: /1 key did not return/ };
  const later = { count: 1, deletions: [{ flags: /--file 2.snapshot$/ }] };
  t.match(await s.run(flags), { warnings: [/lost later/], missing: later });
  t.equal(await s.read('/app/x'), '-');

  await s.put('/app/x', 'v3');
  const at = await s.remove('/app/');
  await s.save('3').then(s.compact);
  await s.put('/app/x', 'v4').then(() => s.save('4'));
  await s.remove('/app/x').then(s.compact);
  t.match(await s.run({ ...flags, deleted: { from: at, to: at } }), {
    ...stale,
    missing: { count: 1, deletions: [{ flags: /--file 4.snapshot$/ }] },
  });
  t.same([await s.count(), await s.read('/app/x')], [13, '-']);
});

t.test("a directory's choice is in doubt beside a later delete, or a foreign file", async (t) => {
  const s = await openWithBackups(t);
  const flags = { ...APP, backup: s.directory, yes: true };
  await s.fill(3);
  const first = await s.save('1');
  await s.remove('/app/').then(s.compact);
  await s.save('2');
  await s.put('/app/young').then(() => s.remove('/app/young'));
  t.match(await s.run(flags), { warnings: [/later deletion in the store/], failure: /Several/ });
  await s.put('/app/young');
  const saved = s.backups.get(first)!;
  s.backups.set(first, { ...saved, madeMs: 2 });
  t.match(await s.run(flags), { warnings: [/2.snapshot is older/], failure: /Several/ });
  s.backups.set(first, { ...saved, revision: 999 as Revision });
  t.match(await s.run(flags), { warnings: [/higher revision/], failure: /Several/ });
  t.equal(await s.count(), 2);
});

t.test('a directory gives the newest backup that has the keys, also on a repeat', async (t) => {
  const s = await openWithBackups(t);
  await s.put('/app/retired').then(() => s.fill(20, 'old'));
  await s.save('z');
  await s
    .remove('/app/retired')
    .then(() => s.fill(20, 'last'))
    .then(s.compact);
  for (let i = 0; i < 101; i++) await s.put('/other');
  const right = await s.save('m');
  await s
    .remove('/app/')
    .then(() => s.put('/app/job'))
    .then(s.compact);
  await s.save('a');
  const flags = { ...APP, backup: s.directory, yes: true };
  for (const run of ['first', 'repeat']) {
    const report = await s.run(flags);
    t.same([report['backup'], report.failure], [right, undefined], run);
    t.same([await s.count(), await s.read('/app/7')], [22, 'last']);
    t.match(report.missing, { count: 1, deletions: [{ flags: /--file z.snapshot$/ }] });
  }
  t.match(await s.run({ ...flags, revision: 5, yes: false }, null), { backup: /z.snapshot/ });
  await t.rejects(s.run({ ...flags, revision: 999 }), { message: /has these revisions/ });
  await t.rejects(s.run({ ...flags, prefix: '/none/' }), { message: /has such a deleted key/ });
  s.parts.largeDeletes = () => Promise.resolve([known('/app/*', 25, 146)]);
  t.match((await s.run(flags)).failure, 'lacks some of the 25 keys');
  await s.remove('/app/job').then(() => s.put('/app/job'));
  t.match(await s.run(flags), { warnings: [/in the store/, /lost later/], failure: /Several/ });
});

t.test('--yes does not choose from a directory whose answer is in doubt', async (t) => {
  const s = await openWithBackups(t);
  const flags = { ...APP, backup: s.directory, yes: true };
  await t.rejects(s.run(flags), { message: /has no backup/ });
  await s.fill(30).then(() => s.save('1'));
  for (const count of [2, 5]) {
    await s
      .remove('/app/')
      .then(() => s.fill(count))
      .then(s.compact)
      .then(() => s.save(`${count}`));
    await s.remove('/app/').then(s.compact);
    const reason = count === 2 ? /lost later/ : /lost earlier/;
    t.match(await s.run(flags), { warnings: [reason], failure: /Several/ });
  }
  await s.save('foreign', '2');
  writeFileSync(join(s.directory, 'damaged.snapshot'), '');
  t.match(await s.run(flags), { warnings: [/left out.*damaged/, /several clusters/] });
  t.equal(await s.count(), 1);
});

t.test("a directory's backup gives way to the later values in the store's history", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(3, 'old');
  const file = await s.save('1');
  await s.put('/app/0', 'last').then(() => s.put('/app/young'));
  const at = await s.remove('/app/');
  await s.kv.compact(at);
  t.match(await s.run({ ...APP, backup: s.directory, yes: true }), {
    plan: { rewritten: { keys: ['/app/0'] }, create: { count: 2 } },
    failure: `backup lacks: --deleted ${at}`,
  });
  const named = await s.run({ ...APP, backup: file, yes: true });
  t.same([named.plan.older?.keys, named.missing.count, named.failure], [['/app/0'], 1, undefined]);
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
  await s.save('1').then(s.compact);
  await s.run({ ...SHOP, backup: s.directory });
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
  await s.compact().then(() => s.save('later'));
  for (const [backup, file] of [
    [before, before],
    [during, during],
    [s.directory, after],
  ] as const) {
    const report = await s.run({ ...SHOP, backup }, null);
    t.same(
      [report['backup'], report.plan.create?.keys.sort(), report['warnings']],
      [file, keys.toSorted(), undefined],
    );
  }
});
