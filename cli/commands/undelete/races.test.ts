/** `keelson undelete` beside other clients that write or delete keys, or reuse a lease's ID. */
import t from 'tap';
import { NO_ID } from '../../../base/encoding/hex-id';
import { APP, EVER, object, open } from './test-support';

const YES = { ...APP, ...EVER, yes: true };

t.test('a key that is written and deleted between two batches gets no older value', async (t) => {
  const s = await open(t);
  await s.fill(200, 'old').then(() => s.remove('/app/'));
  s.delayWatches();
  s.onTxn(async (send, call) => {
    const result = await send();
    if (call === 1) await s.put('/app/199', 'new').then(() => s.remove('/app/199'));
    return result;
  });
  t.match(await s.run(YES), { result: { changed: { keys: ['/app/199'] } }, failure: /1 key/ });
  t.equal(await s.read('/app/199'), '-');
});

t.test('one that is written and deleted while its batch is on the way is reported', async (t) => {
  const s = await open(t);
  await s.fill(2, 'old').then(() => s.remove('/app/'));
  s.delayWatches();
  let at = 0;
  s.onTxn(async (send) => {
    at ||= await s.put('/app/1', 'new').then(() => s.remove('/app/1'));
    return send();
  });
  const { result, failure } = await s.run(YES);
  t.same([result?.restored?.keys, result?.overtaken?.keys], [['/app/0'], ['/app/1']]);
  t.match(failure, `--deleted ${at} --overwrite`);
  t.notOk((await s.run({ ...APP, deleted: { from: at, to: at }, overwrite: true })).failure);
  t.equal(await s.read('/app/1'), 'new');
});

t.test('a key does not attach to a later lease with the same ID', async (t) => {
  for (const moment of ['before the plan', 'at the question', 'in flight']) {
    const s = await open(t);
    const { leaseId } = await s.kv.grantLease(3600);
    await s.put('/app/a', 'v', leaseId).then(() => s.put('/app/b'));
    await s.remove('/app/');
    const reuse = async (now: string) => {
      if (now !== moment) return;
      await s.kv.revokeLease(leaseId).then(() => s.kv.grantLease(600, { leaseId }));
    };
    await reuse('before the plan');
    s.onTxn((send) => reuse('in flight').then(send));
    const { plan, result, failure } = await s.run({ ...APP, ...EVER }, () =>
      reuse('at the question'),
    );
    t.match(failure, '1 key did not return', moment);
    if (moment === 'in flight') {
      t.same(result?.leaseReplaced?.keys, ['/app/a']);
      continue;
    }
    t.same((plan.leaseGone ?? result?.leaseGone)?.keys, ['/app/a']);
    t.notOk((await s.run({ ...YES, withoutLease: true })).failure);
    t.equal((await s.get('/app/a'))?.leaseId, NO_ID);
  }
});

t.test("a controller's replacement is no failure, before or after the plan", async (t) => {
  const labels = { 'kube-aggregator.kubernetes.io/automanaged': 'true' };
  const field = (number: number, ...parts: string[]) =>
    String.fromCharCode(8 * number + 2, parts.join('').length) + parts.join('');
  const label = field(11, field(1, Object.keys(labels).join()), field(2, 'true'));
  const apiService = '/registry/apiregistration.k8s.io/apiservices/v1.example.com';
  for (const [key, value, isMade] of [
    [apiService, JSON.stringify({ metadata: { uid: 'new', labels } }), true],
    [apiService, `k8s\0${field(2, field(1, field(5, 'new'), label))}`, true],
    [apiService, object('new'), false],
    ['/registry/replicasets/shop/web', object('new', 'deployment'), true],
    ['/registry/replicasets/shop/web', object('new'), false],
  ] as const) {
    for (const moment of ['before', 'after']) {
      const s = await open(t);
      await s.put(key, object('old')).then(() => s.put('/registry/secrets/shop/a', object('a')));
      const at = await s.remove('/registry/');
      const replace = (now: string) => now === moment && s.put(key, value);
      await replace('before');
      const flags = { prefix: '/registry/', deleted: { from: at, to: at } };
      const { failure } = await s.run(flags, () => replace('after') || true);
      t.same([failure === undefined, await s.read(key)], [isMade, value], `${key} ${moment}`);
    }
  }
});

t.test('with --since, a key that exists again after the plan is no failure', async (t) => {
  for (const course of ['exists', 'deleted again', 'overwrite']) {
    const s = await open(t);
    await s.fill(2);
    const since = { revision: await s.remove('/app/') };
    const report = await s.run({ ...APP, since, overwrite: course === 'overwrite' }, async () => {
      await s.put('/app/0', 'new');
      if (course === 'deleted again') await s.remove('/app/0');
    });
    t.same(report.result?.changed?.keys, ['/app/0']);
    t.equal(report.failure === undefined, course === 'exists', course);
  }
});
