/** What the deletes around the chosen one mean for `keelson undelete --yes`. */
import t from 'tap';
import { APP, known, NAMESPACE, object, open, SHOP, terminating } from './test-support';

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
  t.match(await s.run(YES), { warnings: [`exists (--deleted ${at})`], failure: /Several/ });
  t.equal(await s.count(), 0);
});

t.test('a loop of deletes just before a range delete is not left out in silence', async (t) => {
  const s = await open(t);
  await s.fill(30).then(() => s.put('/app/a').then(() => s.put('/app/b')));
  const from = await s.remove('/app/a');
  await s.remove('/app/b');
  const to = await s.remove('/app/');
  t.match(await s.run(YES), { missing: { count: 2 }, failure: `pass --deleted ${from}-${to}` });
});

t.test('nor is a compacted delete just before it, whatever its size', async (t) => {
  const s = await open(t);
  await s.fill(20);
  for (let i = 0; i < 110; i++) await s.put('/other');
  const near = await s.put('/other');
  await s.kv.compact(await s.put('/other'));
  await s.remove('/app/');
  const early = known('/app/x*', 10, 3);
  const failureAfter = async (earlier: typeof early, ms: number) => {
    s.parts.largeDeletes = () => Promise.resolve([earlier]);
    s.parts.timeOf = () => Date.parse(earlier.time) + ms;
    return (await s.run(YES)).failure;
  };
  t.match(await failureAfter({ ...early, revision: near }, 60_000), 'just before is compacted');
  t.match(await failureAfter(early, 5000), 'just before is compacted');
  t.notOk(await failureAfter(early, 60_000));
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
