/** When `keelson undelete` refuses to choose, and when it says that a restore is incomplete. */
import t from 'tap';
import { RealClock } from '../../../base/node';
import { storeError, type KvWatch } from '../../../store';
import { authRefused } from '../../../store/auth';
import type { Row } from './report';
import { APP, known, NAMESPACE, object, open, SHOP, terminating } from './test-support';

const YES = { ...APP, yes: true };

t.test('--yes does not skip a later deletion of several keys, and lists both', async (t) => {
  const s = await open(t);
  await s.fill(30);
  const cleanup = await s.remove('/app/');
  await s.fill(2);
  const accident = await s.remove('/app/');
  s.parts.timeOf = (revision) => revision * 60_000;
  s.parts.largeDeletes = () => Promise.resolve([known('/app/*', 30, cleanup)]);
  t.match(await s.run(YES), { failure: /Several deletions/, warnings: [/later deletion/] });
  t.equal(await s.kv.currentRevision(), accident);
  t.match(s.lines[1], /--deleted 32 +30 keys.* 2027-01-02T05:11:54Z +by ann at host:1 +\/app\/0 /);
  t.match(s.lines[2], /--deleted 35 +2 keys +1970-01-01T00:35:00Z +\/app\/0 \/app\/1$/);
  await s.run(APP, null);
  t.notMatch(s.lines.at(-1), '--deleted', 'the plan does not recommend its guess');
});

t.test('--yes passes over no later delete, even if its key exists again', async (t) => {
  const s = await open(t);
  await s.fill(30).then(() => s.remove('/app/'));
  await s.put('/app/job');
  const last = await s.remove('/app/job');
  t.match(await s.run(YES), { warnings: [`exists (--since ${last})`], failure: /Several/ });
  t.equal(await s.count(), 0);
  await s.put('/app/job', 'default');
  t.match(await s.run({ ...YES, overwrite: true }), { failure: /Several/ });
  t.equal(await s.count(), 1);
});

t.test('nor one of a key that may have gone by itself', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.fill(30).then(() => s.remove('/app/'));
  await s.put('/app/session', 'v', leaseId).then(() => s.remove('/app/session'));
  await s.kv.revokeLease(leaseId);
  t.match(await s.run(YES), { warnings: [/later deletion/], failure: /Several/ });
  await s.put(NAMESPACE, object('n'));
  for (const key of ['/registry/configmaps/shop/c', '/registry/pods/shop/p']) {
    await s.put(key, object(key)).then(() => s.remove(key));
  }
  t.match(await s.run({ ...SHOP, yes: true }), {
    warnings: [/later deletion/],
    failure: /Several/,
  });
  t.equal(await s.count(), 1);
});

t.test('a pause ends a run of deletes, unless the times are too coarse', async (t) => {
  const s = await open(t);
  await s.fill(5);
  for (let i = 0; i < 5; i++) await s.remove(`/app/${i}`);
  const rowsAt = async (ageMs: number, pauseMs: number) => {
    const startMs = new RealClock().wallMs() - ageMs;
    s.parts.timeOf = (revision) => startMs + (revision > 8 ? pauseMs : 0);
    return ((await s.run(APP, null))['deletions'] as Row[]).map(({ flags }) => flags);
  };
  t.same(await rowsAt(30_000, 15_000), ['--deleted 7-11']);
  t.same(await rowsAt(3_600_000, 60_000), ['--deleted 7-11']);
  t.same(await rowsAt(30_000, 25_000), ['--deleted 7-8', '--deleted 9-11']);
  t.match((await s.run(YES)).failure, 'Several');
});

t.test('a member that could not be asked is named, and may have the accident', async (t) => {
  const s = await open(t);
  await s.fill(2);
  s.parts.absent = ['m2 at host:2'];
  s.parts.start = { isShort: true };
  const revision = await s.put('/other');
  await s.put('/other').then(() => s.remove('/app/'));
  t.notOk((await s.run(APP, null))['warnings'], 'the history is whole');
  await s.kv.compact(revision);
  await t.rejects(s.run({ ...APP, revision: 2 }), { message: /compacted/ });
  t.match(s.lines.join('\n'), /Member m2 at host:2 .* reconnect/);
  t.match(await s.run(YES), { warnings: [/Member m2/, /shorter/], failure: /Several/ });
  s.parts.start = { isShort: false, timeMs: 0 };
  s.parts.timeOf = () => 3_600_000;
  t.same([(await s.run(YES)).failure, await s.count()], [undefined, 3]);
});

t.test('a key that may be an election or a registration returns only on request', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.put('/app/a').then(() => s.put(`/app/lock/${leaseId}`, '', leaseId));
  await s.put(`/app/service/${leaseId}`, 'address', leaseId);
  const at = await s.remove('/app/');
  t.match(await s.run({ ...YES, withoutLease: true }), {
    plan: { leaseNamed: { count: 1 }, lock: { count: 1 } },
    missing: { count: 1, deletions: [{ flags: `--deleted ${at} --lease-named` }] },
    failure: /1 key did not return/,
  });
  t.same([(await s.run({ ...YES, leaseNamed: true })).failure, await s.count()], [undefined, 2]);
  await s.kv.revokeLease(leaseId);
  t.notOk((await s.run({ ...YES, deleted: { from: at, to: at } })).failure, 'it has expired');
});

t.test("an election's earlier resignation is no rival of the accident", async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.put(`/app/leader/${leaseId}`, 'ann', leaseId).then(() => s.remove('/app/leader/'));
  await s.fill(2).then(() => s.remove('/app/'));
  t.same([(await s.run(YES)).failure, await s.count()], [undefined, 2]);
});

t.test('a revision of which no key returns is a failure', async (t) => {
  const s = await open(t);
  const revision = await s.put('/app/a', 'good');
  await s.put('/app/a', 'bad');
  t.match((await s.run({ ...YES, revision })).failure, 'Every selected key has another value');
});

t.test('a coarse time is not after the exact time of a later delete', async (t) => {
  const s = await open(t);
  await s.fill(2).then(() => s.remove('/app/0'));
  await s.put('/app/0');
  const later = known('/app/*', 2, await s.remove('/app/'));
  s.parts.largeDeletes = () => Promise.resolve([later]);
  s.parts.timeOf = () => Date.parse(later.time) + 5000;
  t.match((await s.run(APP, null))['deletions'], [{ time: later.time }, { time: later.time }]);
});

t.test('--yes does not undo a cleanup in place of many scattered deletes', async (t) => {
  const s = await open(t);
  await s.fill(12).then(() => s.remove('/app/'));
  for (let i = 0; i < 20; i++) await s.put(`/app/b${i}/`);
  for (let i = 0; i < 20; i++) await s.remove(`/app/b${i}/`).then(() => s.put('/app/busy'));
  t.match(await s.run(YES), { failure: /Several/ });
  t.equal(await s.count(), 1);
});

t.test('a released lock is no loss, unless nothing else is selected', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.fill(2);
  const revision = await s.put(`/app/lock/${leaseId}`, '', leaseId);
  await s.remove('/app/');
  const report = await s.run({ ...YES, revision });
  t.same([report.plan.lock?.count, report.failure, await s.count()], [1, undefined, 2]);
  t.match((await s.run({ ...YES, revision, prefix: '/app/lock/' })).failure, 'Locks never');
});

t.test('--yes does not take a routine delete for a compacted accident', async (t) => {
  const s = await open(t);
  await s.fill(2);
  for (let i = 0; i < 3; i++) await s.put('/other');
  await s.kv.compact(await s.kv.currentRevision());
  await s.remove('/app/');
  s.parts.start = { isShort: false, timeMs: 0 };
  s.parts.timeOf = () => 3_600_000;
  const withList = (range: string, keys = 100, revision = 4) => {
    s.parts.largeDeletes = () => Promise.resolve([known(range, keys, revision)]);
    return s.run(APP, null).then((report) => String(report['warnings']));
  };
  const touching = [
    '/app/*',
    '/a*',
    '/app/x/*',
    '(all keys)',
    '/a../b',
    '/a..',
    '/app/a and 9 more',
  ];
  for (const range of touching) t.match(await withList(range), 'larger deletion', range);
  for (const range of ['/apple/*', '/b../c', 'lease 0a', '/b/a and 9 more', 'namespace app']) {
    t.equal(await withList(range), 'undefined', range);
  }
  t.notMatch(await withList('/app/*', 2), 'larger deletion');
  t.equal(await withList('/app/*', 9, 6), 'undefined');
  await withList('/app/*');
  t.match(await s.run(YES), { failure: /Several/, compactedDeletes: [{ keys: 100 }] });
  t.match(s.lines.join('\n'), /as far as is known.*\n.*before revision 6.*\n +100 keys of \/app/);

  s.parts.largeDeletes = () => Promise.resolve([]);
  await s.kv.compact(await s.put('/other'));
  await s.put('/app/job').then(() => s.remove('/app/job'));
  t.match(await s.run(YES), { failure: /Several/, warnings: [/routine/] }, 'after a restart');
  t.notOk((await s.run({ yes: true }, null, '/app/job')).failure, 'a key that is named is meant');
});

t.test('a key that was written again never gets its older value unasked', async (t) => {
  const s = await open(t);
  await s.fill(30, 'old');
  const revision = (await s.remove('/app/')) - 1;
  t.notOk((await s.run(YES)).failure);
  await s.put('/app/29', 'new');
  const again = await s.remove('/app/29');
  t.match(await s.run(APP, null), { deleted: { to: again } }, 'the undone one is no rival');
  t.match(await s.run({ ...YES, deleted: { from: revision + 1, to: revision + 1 } }), {
    plan: { rewritten: { keys: ['/app/29'] } },
    missing: { count: 1, deletions: [{ flags: `--deleted ${again}` }] },
    failure: /incomplete/,
  });
  t.equal(await s.read('/app/29'), '-');
  const asked = await s.run({ ...YES, revision });
  t.same([asked.plan.older?.keys, asked.failure], [['/app/29'], undefined]);
  t.equal(await s.read('/app/29'), 'old');
});

t.test('a replaced key makes the restore incomplete, and an updated one does not', async (t) => {
  const s = await open(t);
  await s.fill(3);
  const revision = await s.kv.currentRevision();
  await s.put('/app/0', 'updated');
  await s.remove('/app/1');
  t.notOk((await s.run({ ...YES, revision })).failure);
  await s.remove('/app/2').then(() => s.put('/app/2', 'default'));
  t.match((await s.run({ ...YES, revision })).failure, '1 key did not return');
});

t.test('a key that cannot be overwritten is not counted as missing', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  const revision = await s.put('/app/a', 'leased', leaseId);
  await s.put('/app/a').then(() => s.kv.revokeLease(leaseId));
  const report = await s.run({ ...YES, revision, overwrite: true });
  t.match(report, { plan: { leaseGone: { count: 1 } }, missing: { count: 0 }, failure: /1 key/ });
});

t.test("a loop that another client's writes split is not reported as restored", async (t) => {
  const s = await open(t);
  await s.fill(10);
  for (let i = 10; i < 32; i++) await s.put(`/app/b${i}`);
  const from = await s.remove('/app/b10');
  await s.put('/app/0');
  for (let i = 0; i < 120; i++) await s.put('/other');
  let to = 0;
  for (let i = 11; i < 32; i++) to = await s.remove(`/app/b${i}`);
  t.notOk((await s.run(APP, null))['warnings'], 'far apart in revisions, and times are unknown');
  s.parts.timeOf = () => 5;
  const report = await s.run(YES);
  t.match(report, { missing: { count: 1 }, failure: `Pass --since ${from} ` });
  t.equal(await s.count(), 11);
  t.match(await s.run(APP), { result: { restored: { count: 21 } }, failure: `--since ${from}.` });
  t.notOk((await s.run({ ...YES, deleted: { from, to } })).failure);
  t.equal(await s.read('/app/b10'), 'secret');
});

t.test('deletes while the command runs are noticed', async (t) => {
  const s = await open(t);
  await s.fill(5);
  for (const key of ['/app/0', '/app/1', '/app/2']) await s.remove(key);
  s.onTxn((send) => send().then((result) => s.remove('/app/2').then(() => result)));
  const report = await s.run(APP, async () => {
    await s.put('/app/0', 'later').then(() => s.remove('/app/0'));
    await s.remove('/app/3');
  });
  t.match(report, {
    result: { changed: { keys: ['/app/0'] }, deletedAgain: { keys: ['/app/2'] } },
    missing: {
      count: 3,
      deletions: [{ flags: '--deleted 14' }, { keys: 1 }, { flags: '--deleted 11' }],
    },
    failure: /2 keys did not return.*still deleting/,
  });
  t.equal(await s.read('/app/0'), '-');
});

t.test('a restore that cannot follow other deletes does not claim success', async (t) => {
  const s = await open(t);
  await s.fill(2).then(() => s.remove('/app/'));
  const watch = s.kv.watch.bind(s.kv);
  const watches: KvWatch[] = [];
  s.kv.watch = (...call) => watches[watches.push(watch(...call)) - 1]!;
  await t.rejects(
    s.run(APP, () => watches[0]?.close()),
    { message: /Nothing was changed/ },
  );
  t.equal(await s.count(), 0);
  watches.length = 0;
  s.onTxn((send) => send().finally(() => watches[0]?.close()));
  const report = await s.run(APP);
  t.match(report, { result: { restored: { count: 2 } }, failure: /could not be followed/ });
});

t.test('a forbidden key does not stop the others, but a lost login does', async (t) => {
  const s = await open(t);
  await s.fill(9).then(() => s.remove('/app/'));
  s.onTxn(() => Promise.reject(authRefused('invalidAuthToken', 'txn')));
  await t.rejects(s.run(YES), { code: 'STORE_AUTH_REFUSED' });
  const denied = () => Promise.reject(authRefused('permissionDenied', 'txn'));
  const put = s.kv.optimisticPut.bind(s.kv);
  s.onTxn(denied);
  s.kv.optimisticPut = (...call) => (String(call[0]) === '/app/4' ? denied() : put(...call));
  t.match(await s.run(YES), {
    result: { restored: { count: 8 }, forbidden: { keys: ['/app/4'] } },
    missing: { count: 1 },
    failure: /permission denied/,
  });
  s.kv.optimisticPut = () => Promise.reject(storeError('STORE_TOO_LARGE', 'large'));
  t.match(await s.run(YES), { result: { tooLarge: { count: 1 } }, failure: /incomplete/ });
});

t.test('an object that a finalizer holds counts as deleted', async (t) => {
  const s = await open(t);
  const key = '/registry/example.com/widgets/shop/w';
  await s.put(key, object('w'));
  const marked = await s.put(key, terminating('w'));
  await s.put(key, terminating('w'));
  t.match(await s.run({ yes: true }, null, key), {
    plan: { held: { count: 1 } },
    missing: { count: 1, deletions: [{ flags: `--deleted ${marked} --overwrite` }] },
    failure: /incomplete/,
  });
  await s.put(NAMESPACE, terminating('n'));
  const flags = { yes: true, overwrite: true };
  t.match(await s.run(flags, null, key), {
    plan: { inTerminating: { count: 1 } },
    failure: /incomplete/,
  });
  await s.put(NAMESPACE, object('n'));
  t.notOk((await s.run(flags, null, key)).failure);
  t.equal(await s.read(key), object('w'));
});

t.test('--overwrite is not suggested where it would replace a new object', async (t) => {
  const s = await open(t);
  const held = '/registry/persistentvolumeclaims/shop/p';
  const map = '/registry/configmaps/shop/c';
  await s.put(held, object('p')).then(() => s.put(map, object('c')));
  const from = await s.remove(map);
  const to = await s.put(held, terminating('p'));
  const flags = async () => (await s.run(SHOP, null)).missing.deletions.map((it) => it.flags);
  await s.put(NAMESPACE, object('n'));
  t.same(await flags(), [`--deleted ${from}-${to} --overwrite`]);
  await s.put(map, object('new'));
  t.same(await flags(), [`--deleted ${from}-${to}`]);
});

t.test('an object that was deleted before its namespace is a deletion of its own', async (t) => {
  const s = await open(t);
  const key = '/registry/persistentvolumeclaims/shop/p';
  await s.put(NAMESPACE, object('n')).then(() => s.put(key, object('p')));
  const marked = await s.put(key, terminating('p'));
  await s.put(NAMESPACE, terminating('n'));
  await s.remove(key).then(() => s.remove(NAMESPACE));
  t.match((await s.run({ ...SHOP, yes: true })).failure, `Pass --since ${marked} `);
  t.match(await s.run(SHOP), {
    result: { restored: { count: 1 } },
    missing: { deletions: [{ flags: `--deleted ${marked}` }] },
    failure: /close to this one/,
  });
  t.notOk((await s.run({ ...SHOP, deleted: { from: marked, to: marked } })).failure);
  t.equal(await s.read(key), object('p'));
});

t.test('a dependent is restored for good only if its owner exists', async (t) => {
  const s = await open(t);
  const key = '/registry/secrets/shop/s';
  await s.put('/registry/minions/node', object('node'));
  await s.put(key, object('s', 'node')).then(() => s.remove(key));
  t.same(Object.keys((await s.run({}, null, key)).plan), ['create', 'ownerElsewhere']);
  await s.put('/registry/minions/node', object('namesake'));
  t.match(await s.run({}, undefined, key), { plan: { ownerGone: { count: 1 } }, failure: /1 key/ });
});

t.test('a missing namespace is a plain choice, whatever was deleted before', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  const deleteNamespace = async (names: readonly string[]) => {
    await s.put(NAMESPACE, terminating('n'));
    for (const name of names) await s.remove(`/registry/${name}`);
    await s.remove(NAMESPACE);
  };
  await s.put(NAMESPACE, object('n'));
  await s.put('/registry/secrets/shop/kept', object('kept'));
  await s.put('/registry/events/shop/e', object('e'), leaseId);
  for (let i = 0; i < 30; i++) await s.put(`/registry/pods/shop/${i}`, object(`${i}`));
  await s.remove('/registry/pods/shop/');
  await deleteNamespace(['secrets/shop/kept', 'events/shop/e']);
  await s.kv.revokeLease(leaseId);
  const watch = t.capture(s.kv, 'watch', s.kv.watch.bind(s.kv));
  const report = await s.run({ ...SHOP, yes: true });
  t.same([report.result?.restored?.count, report.missing.count], [2, 31]);
  t.notOk(report.failure, 'an expired Event is no loss');
  t.ok(
    watch.calls.every(({ args }) => args[1]?.noPuts),
    "Kubernetes' updates are not read",
  );

  await deleteNamespace(['secrets/shop/kept']);
  await s.put(NAMESPACE, object('empty'));
  await deleteNamespace([]);
  t.match(await s.run({ ...SHOP, yes: true }), { warnings: [/also deleted/], failure: /Several/ });
});
