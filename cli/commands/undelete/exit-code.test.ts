/** When `keelson undelete` says that a restore is incomplete. */
import t from 'tap';
import { keelson } from '../../../cluster-test/launch/process-cluster';
import { openStore } from '../../../runtime/store-entry';
import { storeError, type KvWatch } from '../../../store';
import { authRefused } from '../../../store/auth';
import {
  APP,
  deletedBy,
  EVER,
  known,
  NAMESPACE,
  object,
  open,
  SHOP,
  terminating,
} from './test-support';

const YES = { ...APP, yes: true };
const ALL = { ...APP, ...EVER };

t.test('a member that could not be asked is named, if the history is compacted', async (t) => {
  const s = await open(t);
  await s.fill(2);
  s.parts.absent = ['m2 at host:2'];
  const revision = await s.put('/other');
  const accident = { ...APP, ...deletedBy(await s.remove('/app/')) };
  t.notOk((await s.run(accident, null))['warnings'], 'the history is whole');
  await s.kv.compact(revision);
  await t.rejects(s.run({ ...APP, revision: 2 }), { message: /compacted/ });
  t.match(s.lines.join('\n'), /Member m2 at host:2 .* reconnect/);
  t.match(await s.list(APP), { warnings: [/Member m2/] });
  t.match(await s.run(accident), { warnings: [/Member m2/], result: { restored: { count: 2 } } });
});

t.test('a key that may be an election or a registration returns only on request', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.put('/app/a').then(() => s.put(`/app/lock/${leaseId}`, '', leaseId));
  await s.put(`/app/service/${leaseId}`, 'address', leaseId);
  const at = await s.remove('/app/');
  t.match(await s.run({ ...ALL, withoutLease: true }), {
    plan: { leaseNamed: { count: 1 }, lock: { count: 1 } },
    missing: { count: 1, deletions: [{ flags: `--deleted ${at} --lease-named` }] },
    failure: /1 key did not return/,
  });
  t.same([(await s.run({ ...ALL, leaseNamed: true })).failure, await s.count()], [undefined, 2]);
  await s.kv.revokeLease(leaseId);
  t.notOk((await s.run({ ...YES, deleted: { from: at, to: at } })).failure, 'it has expired');
});

t.test('a revision of which no key returns is a failure', async (t) => {
  const s = await open(t);
  const revision = await s.put('/app/a', 'good');
  await s.put('/app/a', 'bad');
  t.match((await s.run({ ...YES, revision })).failure, 'Every selected key has another value');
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

t.test('the large deletes in compacted history that may touch the scope are named', async (t) => {
  const s = await open(t);
  await s.fill(2);
  for (let i = 0; i < 3; i++) await s.put('/other');
  await s.kv.compact(await s.kv.currentRevision());
  const flags = { ...APP, ...deletedBy(await s.remove('/app/')) };
  const isNamed = async (range: string, revision = 4) => {
    s.parts.largeDeletes = () => Promise.resolve([known(range, 100, revision)]);
    return 'compactedDeletes' in (await s.run(flags, null));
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
  for (const range of touching) t.ok(await isNamed(range), range);
  for (const range of ['/apple/*', '/b../c', 'lease 0a', '/b/a and 9 more', 'namespace app']) {
    t.notOk(await isNamed(range), range);
  }
  t.notOk(await isNamed('/app/*', 6), 'the history has it');
  t.match(s.lines.join('\n'), /as far as is known.*\n.*before revision 6.*\n +100 keys of \/app/);
});

t.test('a key that was written again never gets its older value unasked', async (t) => {
  const s = await open(t);
  await s.fill(30, 'old');
  const revision = (await s.remove('/app/')) - 1;
  t.notOk((await s.run(ALL)).failure);
  await s.put('/app/29', 'new');
  const again = await s.remove('/app/29');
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

t.test('deletes while the command runs are noticed', async (t) => {
  const s = await open(t);
  await s.fill(5);
  for (const key of ['/app/0', '/app/1', '/app/2']) await s.remove(key);
  s.onTxn((send) => send().then((result) => s.remove('/app/2').then(() => result)));
  const report = await s.run({ ...APP, since: { revision: 7 } }, async () => {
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
    s.run(ALL, () => watches[0]?.close()),
    { message: /Nothing was changed/ },
  );
  t.equal(await s.count(), 0);
  watches.length = 0;
  s.onTxn((send) => send().finally(() => watches[0]?.close()));
  const report = await s.run(ALL);
  t.match(report, { result: { restored: { count: 2 } }, failure: /could not be followed/ });
});

t.test('a forbidden key does not stop the others, but a lost login does', async (t) => {
  const s = await open(t);
  await s.fill(9).then(() => s.remove('/app/'));
  s.onTxn(() => Promise.reject(authRefused('invalidAuthToken', 'txn')));
  await t.rejects(s.run(ALL), { code: 'STORE_AUTH_REFUSED' });
  const denied = () => Promise.reject(authRefused('permissionDenied', 'txn'));
  const put = s.kv.optimisticPut.bind(s.kv);
  s.onTxn(denied);
  s.kv.optimisticPut = (...call) => (String(call[0]) === '/app/4' ? denied() : put(...call));
  t.match(await s.run(ALL), {
    result: { restored: { count: 8 }, forbidden: { keys: ['/app/4'] } },
    missing: { count: 1 },
    failure: /permission denied/,
  });
  s.kv.optimisticPut = () => Promise.reject(storeError('STORE_TOO_LARGE', 'large'));
  t.match(await s.run(ALL), { result: { tooLarge: { count: 1 } }, failure: /incomplete/ });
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
  const flags = async () => (await s.list(SHOP)).deletions.map((it) => it.flags);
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
  const from = await s.put(NAMESPACE, terminating('n'));
  const to = await s.remove(key).then(() => s.remove(NAMESPACE));
  t.match(await s.run({ ...SHOP, ...deletedBy(from, to) }), {
    result: { restored: { count: 1 } },
    missing: { deletions: [{ flags: `--deleted ${marked}` }] },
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

t.test('an expired Event is no loss', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.put(NAMESPACE, object('n'));
  await s.put('/registry/events/shop/e', object('e'), leaseId);
  await s.put(NAMESPACE, terminating('n'));
  await s.remove('/registry/events/').then(() => s.remove(NAMESPACE));
  const watch = t.capture(s.kv, 'watch', s.kv.watch.bind(s.kv));
  const flags = { ...SHOP, ...EVER };
  const late = await s.run(flags, () => s.kv.revokeLease(leaseId));
  t.same([late.result?.leaseGone?.count, late.failure], [1, undefined], 'after the plan');
  const early = await s.run(flags);
  t.same([early.plan.leaseGone?.count, early.missing.count, early.failure], [1, 1, undefined]);
  t.ok(
    watch.calls.every(({ args }) => args[1]?.noPuts),
    "Kubernetes' updates are not read",
  );
});

t.test('what was created while a namespace terminated is not listed as missing', async (t) => {
  const s = await open(t);
  const key = '/registry/configmaps/shop/late';
  await s.put(NAMESPACE, object('n')).then(() => s.put(NAMESPACE, terminating('n')));
  await s.put(key, object('late')).then(() => s.remove(key));
  await s.remove(NAMESPACE);
  const { plan, missing, failure } = await s.run({ ...SHOP, ...EVER, yes: true });
  t.same([plan.newer?.keys, missing.count, failure], [[key], 0, undefined]);
});

t.test('the command hosts a closed directory of openStore', { timeout: 120_000 }, async (t) => {
  const directory = t.testdir();
  const store = await openStore({ directory, undeleteKeptMs: 3_600_000 });
  await store.put('/lost', 'value');
  await store.delete('/lost');
  await store.compact((await store.put('/other', '')).revision);
  await store.close();
  const { stdout, stderr } = await keelson(['undelete', '/lost', '--yes', '--data-dir', directory]);
  t.match(stdout, 'Restored: 1 key', stderr);
});
