/** What the deletes around the chosen one mean for `keelson undelete --yes`. */
import t from 'tap';
import { APP, NAMESPACE, object, open, SHOP, terminating } from './test-support';

const YES = { ...APP, yes: true };

t.test('a released lock is no later deletion, but several at once are', async (t) => {
  const s = await open(t);
  const lock = async () => {
    const { leaseId } = await s.kv.grantLease(3600);
    await s.put(`/app/lock/${leaseId}`, '', leaseId);
  };
  await s.fill(3).then(() => s.remove('/app/'));
  for (let i = 0; i < 2; i++) await lock().then(() => s.remove('/app/lock/'));
  t.notOk((await s.run(APP, null))['warnings']);
  await lock().then(lock);
  const at = await s.remove('/app/lock/');
  t.match(await s.run(YES), { warnings: [`exists (--since ${at})`], failure: /Several/ });
  t.equal(await s.count(), 0);
});

t.test('a loop of deletes just before a range delete is not left out in silence', async (t) => {
  const s = await open(t);
  await s.fill(30).then(() => s.put('/app/a').then(() => s.put('/app/b')));
  const from = await s.remove('/app/a');
  await s.remove('/app/b');
  await s.remove('/app/');
  t.match(await s.run(YES), { missing: { count: 2 }, failure: `Pass --since ${from} ` });
});

t.test('nor are compacted deletes just before it, whichever member knows of them', async (t) => {
  const s = await open(t);
  await s.fill(20);
  await s.kv.compact(await s.put('/other'));
  const at = await s.remove('/app/');
  const refused = { warnings: [/begun in compacted history/], failure: `Pass --since ${at} ` };
  t.match(await s.run(YES), refused, 'by revisions');
  s.parts.start = { isShort: false, timeMs: 0 };
  s.parts.timeOf = () => 5_000;
  t.match(await s.run(YES), refused, 'by time');
  s.parts.timeOf = () => 60_000;
  t.notOk((await s.run(YES)).failure);
});

t.test('a deletion that is undone blocks no other, and a repeat restores no other', async (t) => {
  const s = await open(t);
  const failureAndCount = async () => [(await s.run(YES)).failure, await s.count()];
  await s.put('/app/job').then(() => s.remove('/app/job'));
  await s.fill(30).then(() => s.remove('/app/'));
  for (const run of ['first', 'repeat']) t.same(await failureAndCount(), [undefined, 30], run);
  await s.put('/app/7', 'updated').then(() => s.remove('/app/'));
  await s.put('/app/later').then(() => s.remove('/app/later'));
  t.match((await s.run(YES)).failure, 'Several');
  await s.run({ yes: true }, null, '/app/later');
  t.same([await failureAndCount(), await s.read('/app/7')], [[undefined, 31], 'updated']);
});

t.test('a named key gets its last value, however often it was deleted', async (t) => {
  const s = await open(t);
  for (const value of ['v1', 'v2', 'v3']) {
    await s.put('/app/config', value).then(() => s.remove('/app/config'));
    if (value === 'v2') continue;
    const { failure } = await s.run({ yes: true }, null, '/app/config');
    t.same([failure, await s.read('/app/config')], [undefined, value]);
  }
});

t.test("a controller's replacement neither splits a loop of deletes nor fails it", async (t) => {
  const s = await open(t);
  const keys = ['app', 'kube-root-ca.crt', 'web'].map((it) => `/registry/configmaps/shop/${it}`);
  await s.put(NAMESPACE, object('n'));
  for (const key of keys) await s.put(key, object(key));
  await s.remove(keys[0]!).then(() => s.remove(keys[1]!));
  await s.put(keys[1]!, object('new')).then(() => s.remove(keys[2]!));
  const { plan, failure } = await s.run({ ...SHOP, yes: true });
  t.same([plan.create?.count, plan.exists?.keys, failure], [2, [keys[1]], undefined]);
});

t.test('owned objects that went just before a loop are not left out in silence', async (t) => {
  const s = await open(t);
  const key = (name: string) => `/registry/configmaps/shop/${name}`;
  await s.put(NAMESPACE, object('n')).then(() => s.put(key('app'), object('app', 'n')));
  for (const name of ['web0', 'web1']) await s.put(key(name), object(name));
  const from = await s.remove(key('app'));
  await s.put(key('other'), object('other'));
  for (const name of ['web0', 'web1']) await s.remove(key(name));
  t.match((await s.run({ ...SHOP, yes: true })).failure, `Pass --since ${from} `);
});

t.test('the plan names the keys that will expire with a lease', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.put('/app/a').then(() => s.put('/app/b', 'v', leaseId));
  await s.remove('/app/');
  t.same((await s.run(APP, null)).plan.leased?.keys, ['/app/b']);
});

t.test('what was created while a namespace terminated is not listed as missing', async (t) => {
  const s = await open(t);
  const key = '/registry/configmaps/shop/late';
  await s.put(NAMESPACE, object('n')).then(() => s.put(NAMESPACE, terminating('n')));
  await s.put(key, object('late')).then(() => s.remove(key));
  await s.remove(NAMESPACE);
  const { plan, missing, failure } = await s.run({ ...SHOP, yes: true });
  t.same([plan.newer?.keys, missing.count, failure], [[key], 0, undefined]);
});
