/** `keelson undelete` on a store in this process: its plan, order and races. */
import t from 'tap';
import { NO_ID } from '../../../base/encoding/hex-id';
import { STORE_LIMITS, storeError } from '../../../store';
import { APP, deletedBy, EVER, NAMESPACE, object, open, SHOP, terminating } from './test-support';

const ALL = { ...APP, ...EVER };
const ALL_OF_SHOP = { ...SHOP, ...EVER };

t.test('a plan shows no value, and is applied only once it is confirmed', async (t) => {
  const s = await open(t);
  await s.put('/app/\u001b[2J').then(() => s.fill(30));
  await s.remove('/app/7');
  const accident = { ...APP, ...deletedBy(await s.remove('/app/')) };
  await s.put('/app/job');
  const last = await s.remove('/app/job');
  t.equal((await s.run(accident, () => false)).failure, 'Not confirmed.');
  t.notOk((await s.run(accident, null)).failure, 'without a terminal, only the plan was asked for');
  t.equal(await s.kv.currentRevision(), last, 'a declined plan changes nothing');
  t.match(s.lines.at(-1), 'add: --yes');
  t.match(s.lines.join('\n'), /To create: 30 keys\n {2}\/app\/\\x1b/);
  const report = await s.run(accident);
  t.same([await s.count(), await s.read('/app/7'), await s.read('/app/8')], [30, '-', 'secret']);
  t.match(await s.get('/app/8'), { createRevision: last + 1, version: 1 });
  t.match(report.missing, { count: 2 });
  t.notMatch(JSON.stringify([report, s.lines]), 'secret');
});

t.test('a named key gets its last value, however often it was deleted', async (t) => {
  const s = await open(t);
  for (const value of ['v1', 'v2', 'v3']) {
    await s.put('/app/config', value).then(() => s.remove('/app/config'));
    if (value === 'v2') continue;
    const { failure } = await s.run({ yes: true }, null, '/app/config');
    t.same([failure, await s.read('/app/config')], [undefined, value]);
  }
  const at = await s.remove('/app/config');
  await s.run({}, null, '/app/config');
  t.match(s.lines.at(-1), `add: --deleted ${at} --yes`);
  await t.rejects(s.run({}, null, '/app/never'), { message: /No deletion/ });
});

t.test('--deleted writes a key once, with its last value in these revisions', async (t) => {
  const s = await open(t);
  await s.fill(5);
  const first = await s.remove('/app/1');
  await s.put('/app/1', 'new');
  const { plan } = await s.run({ ...APP, ...deletedBy(first, await s.remove('/app/')), yes: true });
  t.same([Object.keys(plan), plan.create?.count], [['create'], 5]);
  t.equal(await s.read('/app/1'), 'new');
});

t.test('the confirmed plan outlasts a compaction, and loses every race', async (t) => {
  const s = await open(t);
  await s.fill(300);
  const revision = (await s.remove('/app/')) - 1;
  await s.put('/app/5', 'before the plan');
  const { plan, result } = await s.run(ALL, async () => {
    await s.remove('/app/5');
    await s.kv.compact(await s.put('/app/200', 'racer'));
  });
  t.same([plan.exists?.keys, result?.changed?.keys], [['/app/5'], ['/app/200']]);
  t.same([await s.count(), await s.read('/app/5'), await s.read('/app/200')], [299, '-', 'racer']);
  for (const source of [EVER, { revision }, { deleted: { from: revision, to: revision + 4 } }]) {
    await t.rejects(s.run({ ...APP, ...source }), { message: /compacted.*--backup/ });
  }
  await t.rejects(s.run({ ...APP, deleted: { from: 1, to: 9999 } }), { message: /future/ });
});

t.test('a concurrent write wins at every position of a batch', async (t) => {
  for (const position of [0, 1, 2]) {
    const s = await open(t);
    await s.fill(3);
    await s.remove('/app/');
    const key = `/app/${position}`;
    const { result } = await s.run(ALL, () => s.put(key, 'concurrent'));
    t.same([await s.read(key), await s.count(), result?.changed?.keys], ['concurrent', 3, [key]]);
  }
});

t.test('--overwrite replaces only the versions that the plan saw', async (t) => {
  const s = await open(t);
  await s.fill(2, 'good');
  const revision = await s.kv.currentRevision();
  await s.fill(3, 'bad');
  await s.run({ ...APP, revision, overwrite: true }, () => s.put('/app/1', 'racer'));
  t.same(await Promise.all(['/app/0', '/app/1', '/app/2'].map(s.read)), ['good', 'racer', 'bad']);
});

t.test('it waits for a full store, and a repeat finishes the same job', async (t) => {
  const s = await open(t);
  await s.fill(400);
  const at = await s.remove('/app/');
  await s.run({ ...APP, since: { revision: at } }, null);
  t.match(s.lines.at(-1), `add: --since ${at} --yes`);
  const full = storeError('STORE_NO_SPACE', 'full');
  s.onTxn((send, call) => (call === 3 ? send() : Promise.reject(full)));
  await t.rejects(s.run({ ...ALL, timeout: 5000 }), full);
  t.same(s.lines.slice(-2), ['Keeping the plan, and retrying: full', 'Restored: 128 keys']);
  await s.put('/app/job').then(() => s.remove('/app/job'));
  const lost = () => Promise.reject(storeError('STORE_CONNECTION_LOST', 'lost'));
  s.onTxn((send, call) => (call === 1 ? send().then(lost) : send()));
  const report = await s.run({ ...APP, deleted: { from: at, to: at }, yes: true });
  t.match(report, { plan: { same: { count: 128 } }, result: { restored: { count: 272 } } });
  t.equal(await s.count(), 400);
});

t.test("the largest values, and a member's lower limits", async (t) => {
  const s = await open(t);
  await s.fill(40);
  const large = 'x'.repeat(STORE_LIMITS.requestBytesMax - '/app/10'.length);
  await s.fill(14, large);
  await s.remove('/app/');
  const tooMany = storeError('STORE_TOO_MANY_OPERATIONS', 'too many');
  s.onTxn((send, _call, { success }) => (success.length > 4 ? Promise.reject(tooMany) : send()));
  t.equal((await s.run(ALL)).result?.restored?.count, 40);
  t.ok((await s.read('/app/10')) === large);
});

t.test('leases are kept or reported, and expiries and locks are not undone', async (t) => {
  const s = await open(t);
  const grant = async () => (await s.kv.grantLease(3600)).leaseId;
  const leases = { kept: await grant(), gone: await grant(), late: await grant() };
  for (const [name, id] of Object.entries(leases)) await s.put(`/app/${name}`, 'v', id);
  await s.put(`/app/lock/${leases.kept}`, '', leases.kept);
  const accident = { ...APP, ...deletedBy(await s.remove('/app/')) };
  for (let i = 0; i < 50; i++) await s.put(`/app/session/${i}`, 'v', leases.gone);
  await s.kv.revokeLease(leases.gone);
  const { plan, result } = await s.run(accident, () => s.kv.revokeLease(leases.late));
  t.same([plan.leaseGone?.keys, result?.leaseGone?.keys], [['/app/gone'], ['/app/late']]);
  t.same(plan.leased?.keys, ['/app/kept', '/app/late']);
  t.equal((await s.get('/app/kept'))?.leaseId, leases.kept);
  await s.run({ ...accident, withoutLease: true });
  t.same([await s.count(), (await s.get('/app/gone'))?.leaseId], [3, NO_ID]);
});

t.test('a namespace returns as it was before it terminated, owners first', async (t) => {
  const s = await open(t);
  const claim = { metadata: { uid: 'c' }, spec: { parentRef: SHOP } };
  const inOrder = [
    ['ranges/servicenodeports/30080', JSON.stringify(claim)],
    ['example.com/widgets/shop/w', object('w')],
    ['services/specs/shop/s', object('s', 'w')],
    ['pods/shop/p', object('p', 's')],
    ['secrets/shop/e', 'k8s:enc:aescbc:v1:one:old'],
    ['configmaps/shop/cycle', object('x', 'x')],
    ['configmaps/shop/of-secret', object('o', 'e')],
    ['configmaps/shop/of-shop', object('f', 'n')],
    ['namespaces/shop', object('n')],
  ].map(([path, value]) => [`/registry/${path}`, value] as [string, string]);
  const foreign = ['pods/shop2/p', 'pods/a/shop', 'example.com/shop/x', 'pods/shop/before'];
  for (const path of foreign) await s.put(`/registry/${path}`, object(path));
  for (const [key, value] of inOrder.toReversed()) await s.put(key, value);
  await s.remove('/registry/pods/shop/before');
  const marked = await s.put(NAMESPACE, terminating('n'));
  await s.put('/registry/pods/shop/p', terminating('p'));
  await s.put('/registry/secrets/shop/e', 'k8s:enc:aescbc:v1:one:terminating');
  await t.rejects(s.run(ALL_OF_SHOP), { message: /still terminating/ });
  for (const path of foreign) await s.remove(`/registry/${path}`);
  for (const [key] of inOrder) await s.remove(key);
  const { plan, result } = await s.run(
    { ...SHOP, since: { revision: marked }, encryptionKey: ['one'] },
    () => s.kv.compact(marked),
  );
  const written = result?.restored?.keys.map((key) => key.split('/').at(-1));
  t.same(written, ['30080', 'w', 's', 'p', 'cycle', 'e', 'of-secret', 'shop', 'of-shop']);
  const [owner, dependent] = await Promise.all(inOrder.slice(1, 3).map(([key]) => s.get(key)));
  t.equal(dependent!.modRevision - owner!.modRevision, 1, 'nothing comes between them');
  t.match(s.lines.join('\n'), /Warning: .*node ports[^]*kube-controller-manager/);
  for (const [key, value] of inOrder) t.equal(await s.read(key), value);
  t.match(plan, { encrypted: { count: 1 }, ownerElsewhere: { count: 1 }, service: { count: 1 } });
  await s.remove('/registry/');
  await t.rejects(s.run({ ...SHOP, revision: marked }), { message: /no version from before/ });
});

t.test('one object returns without its deletionTimestamp, if that can be seen', async (t) => {
  const s = await open(t);
  const key = '/registry/pods/shop/p';
  for (const value of [object('p'), terminating('p'), terminating('p')]) await s.put(key, value);
  await s.remove(key);
  await s.run({}, undefined, key);
  t.equal(await s.read(key), object('p'));
  await s.put(NAMESPACE, 'k8s:enc:kms:v2:one:').then(() => s.remove(NAMESPACE));
  await t.rejects(s.run(ALL_OF_SHOP), { message: /encrypted.*--revision/ });
});

t.test("a start within a namespace's termination gets a warning", async (t) => {
  const s = await open(t);
  const key = '/registry/secrets/shop/e';
  await s.put(NAMESPACE, object('n'));
  await s.put(key, 'k8s:enc:intact');
  const marked = await s.put(NAMESPACE, terminating('n'));
  await s.put(key, 'k8s:enc:terminating');
  const from = await s.remove(key);
  const to = await s.remove(NAMESPACE);
  const warningsOf = async (flags: object) =>
    String((await s.run({ ...SHOP, ...flags }, () => false))['warnings']);
  t.equal(await warningsOf(deletedBy(marked, to)), 'undefined');
  t.match(await warningsOf({ revision: from }), 'terminate earlier');
  t.match(await warningsOf({ deleted: { from, to } }), 'terminate earlier');
  await s.put(NAMESPACE, object('recreated'));
  await s.kv.compact(marked);
  t.match(await warningsOf({ deleted: { from: marked, to } }), 'terminate earlier');
});

t.test("a namespace's plan outlasts the loss of the leader at the question", async (t) => {
  const s = await open(t);
  await s.put('/namespaces/shop', object('n'));
  await s.remove('/');
  await s.run({ ...ALL_OF_SHOP, etcdPrefix: '/' }, () => {
    const failing = t.capture(s.kv, 'get', () => {
      failing.restore();
      return Promise.reject(storeError('RAFT_NO_LEADER', 'no leader'));
    });
  });
  t.equal(await s.count(), 1);
});

t.test(
  'a read of the history outlasts a timeout of its progress, but no other error',
  async (t) => {
    const s = await open(t);
    await s.fill(2);
    await s.remove('/app/');
    await s.put('/other');
    const startWatch = s.kv.watch.bind(s.kv);
    const failures: Error[] = [];
    s.kv.watch = (...given) => {
      const watch = startWatch(...given);
      const ask = watch.requestProgress.bind(watch);
      watch.requestProgress = () => (failures.length > 0 ? Promise.reject(failures.pop()!) : ask());
      return watch;
    };
    failures.push(storeError('STORE_AUTH_REFUSED', 'refused'));
    await t.rejects(s.run(ALL), { code: 'STORE_AUTH_REFUSED' });
    failures.push(storeError('STORE_TIMEOUT', 'late'));
    await s.run(ALL);
    t.equal(await s.count(), 3);
  },
);

t.test('bad input', async (t) => {
  const s = await open(t);
  for (const flags of [{}, { ...APP, ...SHOP }, { namespace: '' }, { prefix: true as const }]) {
    t.throws(() => s.run(flags), { message: /Specify one of/ });
  }
  await t.rejects(s.list(APP), { message: /No deletion/ });
  t.equal((await s.run({ ...APP, revision: 1 }, null)).failure, 'No matching key was found.');
});
