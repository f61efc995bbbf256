/** What `keelson undelete` does for the clients of the Kubernetes objects that it restores. */
import t from 'tap';
import { fromUtf8 } from '../../../base/encoding/bytes';
import { storeError } from '../../../store';
import type { UndeleteFlags } from './parts';
import { readTarget } from './target';
import { EVER, object, open, terminating } from './test-support';

const ALL = { prefix: '/registry/', ...EVER, yes: true };
const CRD = '/registry/apiextensions.k8s.io/customresourcedefinitions/devices.example.com';
const OLD = '/registry/example.com/devices/shop/old';
const NEW = '/registry/example.com/devices/shop/new';

const device = (version: string) =>
  JSON.stringify({ apiVersion: `example.com/${version}`, metadata: { uid: version } });
const crd = (versions: string[], storedVersions = versions) =>
  JSON.stringify({
    metadata: { uid: 'crd' },
    spec: { versions: versions.map((name) => ({ name })) },
    status: { storedVersions },
  });

t.test('each object gets its own revision, and other keys share one', async (t) => {
  for (const [prefix, value, revisions] of [
    ['/registry/', object('uid'), 200],
    ['/registry/', 'k8s:enc:aescbc:v1:key:', 200],
    ['/registry/', 'unreadable', 200],
    ['/another-prefix/', object('uid'), 200],
    ['/app/', '{"metadata":{}}', 2],
  ] as const) {
    const s = await open(t);
    const keys = Array.from({ length: 200 }, (_, i) => `${prefix}configmaps/shop/${i}`);
    await Promise.all(keys.map((key) => s.put(key, value)));
    await s.remove(prefix);
    t.notOk((await s.run({ ...ALL, prefix, encryptionKey: ['key'] })).failure);
    const restored = await Promise.all(keys.map(async (key) => (await s.get(key))!.modRevision));
    t.equal(new Set(restored).size, revisions, `${prefix} ${value}`);
  }
});

t.test('a dependent is sent right after its owner, without waiting for the response', async (t) => {
  const s = await open(t);
  await s.put('/registry/replicasets/shop/web', object('set', 'deployment'));
  await s.put('/registry/deployments/shop/web', object('deployment'));
  await s.remove('/registry/');
  const send = s.kv.optimisticPut.bind(s.kv);
  const steps: string[] = [];
  s.kv.optimisticPut = async (key, ...rest) => {
    steps.push(`send ${Buffer.from(key).toString().split('/')[2]}`);
    return send(key, ...rest).finally(() => steps.push('done'));
  };
  await s.run(ALL);
  t.strictSame(steps, ['send deployments', 'send replicasets', 'done', 'done']);
});

for (const isCrdDeleted of [false, true]) {
  const whose = isCrdDeleted ? 'restored' : 'existing';
  t.test(`an object of a version that its ${whose} CRD lacks is not written`, async (t) => {
    const s = await open(t);
    await s.put(CRD, crd(['v1']));
    await s.put(OLD, device('v1')).then(() => s.remove(OLD));
    await s.put(CRD, crd(['v2']));
    await s.put(NEW, device('v2')).then(() => s.remove(NEW));
    if (isCrdDeleted) await s.remove(CRD);
    const report = await s.run(ALL);
    t.strictSame(report.plan.versionGone, { count: 1, keys: [OLD] });
    const written = isCrdDeleted ? [CRD, NEW] : [NEW];
    t.strictSame(report.plan.create?.keys.toSorted(), written);
    t.equal(report.plan.create?.count, written.length);
    t.match(report.failure, '1 key did not return');
    t.equal(report.missing.count, 1);
    t.match(s.lines.join('\n'), /stored as v1, which devices.example.com no longer has/);
    t.strictSame([await s.read(OLD), await s.read(NEW)], ['-', device('v2')]);

    await s.put(CRD, crd(['v1', 'v2'], ['v2']));
    const again = await s.run(ALL);
    t.notOk(again.failure);
    t.match(again['warnings'], [/return as v1, which the storedVersions of devices.example.com/]);
    t.equal(await s.read(OLD), device('v1'));
  });
}

t.test('a plan of only such objects writes nothing, and fails', async (t) => {
  const s = await open(t);
  await s.put(CRD, crd(['v2']));
  await s.put(OLD, device('v1')).then(() => s.remove(OLD));
  const report = await s.run(ALL);
  t.strictSame(Object.keys(report.plan), ['versionGone']);
  t.match(report, { result: undefined, failure: '1 key did not return' });
});

t.test('a skipped object that a finalizer holds leaves the other counts alone', async (t) => {
  const s = await open(t);
  await s.put(CRD, crd(['v2']));
  await s.put(OLD, device('v1'));
  await s.put(OLD, terminating('v1'));
  await s.put(NEW, device('v2')).then(() => s.remove(NEW));
  const { plan } = await s.run({ ...ALL, overwrite: true });
  t.has(plan, { create: { count: 1, keys: [NEW] }, versionGone: { count: 1 } });
  t.equal(plan.overwrite, undefined);
});

const SECRET = '/registry/secrets/shop/login';
const sealed = (name: string, provider = 'aescbc') => `k8s:enc:${provider}:v1:${name}:bytes:`;

t.test(
  'an object whose key was rotated away is written only if the user names the key',
  async (t) => {
    const other = '/registry/secrets/default/other';
    for (const [value, name, live] of [
      [sealed('old'), 'old', sealed('new')],
      [sealed('old'), 'old', sealed('old', 'aesgcm')],
      [object('uid'), 'identity', sealed('new')],
    ] as const) {
      const s = await open(t);
      await s.put('/registry/configmaps/default/other', value);
      await s.put(other, value);
      await s.put(SECRET, value);
      await s.put(other, live);
      await s.remove(SECRET);
      await s.put(NEW, device('v2')).then(() => s.remove(NEW));
      const report = await s.run({ ...ALL, encryptionKey: ['new'] });
      t.has(report.plan, { keyUnknown: { keys: [SECRET] }, create: { count: 1, keys: [NEW] } });
      t.match(report, { failure: '1 key did not return', missing: { count: 1 } });
      t.match(s.lines.join('\n'), `repeat the command with --encryption-key ${name}.`);
      t.strictSame([await s.read(SECRET), await s.read(NEW)], ['-', device('v2')]);
      t.notOk((await s.run({ ...ALL, encryptionKey: [name] })).failure);
      t.equal(await s.read(SECRET), value);
    }
  },
);

t.test('without a rotation after it, an object returns, with a warning', async (t) => {
  for (const [what, value, earlier, need] of [
    ['all Secrets were deleted', sealed('one'), undefined, 'the key one'],
    ['encryption was just turned on', sealed('one'), object('uid'), 'the key one'],
    ['a rotation has just begun', sealed('new'), sealed('old'), 'the key new'],
    ['encryption was just turned off', object('uid'), sealed('old'), 'the provider identity'],
  ] as const) {
    const s = await open(t);
    if (earlier !== undefined) await s.put('/registry/secrets/default/other', earlier);
    await s.put(SECRET, value).then(() => s.remove(SECRET));
    await s.put('/registry/configmaps/default/later', object('later'));
    t.notOk((await s.run(ALL)).failure, what);
    t.equal(await s.read(SECRET), value, what);
    t.match(s.lines.join('\n'), `Some objects need ${need}, which no stored object`, what);
  }
});

t.test('a stored object of the same resource vouches for its key', async (t) => {
  const s = await open(t);
  await s.put('/registry/secrets/z/last', sealed('old'));
  await s.put(SECRET, sealed('old')).then(() => s.remove(SECRET));
  await s.put('/registry/secrets/a/first', sealed('new'));
  t.has(await s.run(ALL), { failure: undefined, encryptionKeys: ['old'] });
  t.match(s.lines.join('\n'), 'Encryption keys that this plan needs: old');
  t.notMatch(s.lines.join('\n'), 'no stored object');
  t.equal(await s.read(SECRET), sealed('old'));
});

t.test('an object that returns without its CRD or namespace gets a warning', async (t) => {
  const s = await open(t);
  const namespace = '/registry/namespaces/shop';
  await s.put(NEW, device('v2')).then(() => s.remove(NEW));
  t.match((await s.run(ALL))['warnings'], [/--crd devices.example.com/, /--namespace shop/]);
  await s.put(CRD, crd(['v2']));
  await s.put(namespace, object('n'));
  for (const prefix of [NEW, '/registry/']) {
    await s.remove(prefix);
    t.equal((await s.run(ALL))['warnings'], undefined, 'they exist, or return too');
  }
});

t.test('an object has the names that it has for `keelson history`', async (t) => {
  const s = await open(t);
  const find = async (line: string, flags: Partial<UndeleteFlags> = {}): Promise<string> => {
    const all = { dataDir: '', etcdPrefix: '/registry', show: 1, ...flags };
    const { range, namespace, crd } = await readTarget(
      line.split(' '),
      all,
    )({ pastKv: s.kv, say: (text) => s.lines.push(text) });
    return (namespace ?? crd) === undefined ? fromUtf8(range.start) : `all of ${namespace ?? crd}`;
  };
  t.equal(await find('cm/a'), 'cm/a', 'a store without Kubernetes has only keys');
  const names = { plural: 'devices', singular: 'device', kind: 'Device', shortNames: ['dv'] };
  await s.put(CRD, JSON.stringify({ spec: { group: 'example.com', scope: 'Namespaced', names } }));
  await s.put(`${CRD}.encrypted`, 'k8s:enc:aescbc:v1:key:');
  const others = ['services/specs/shop/web', 'services/specs/lab/web', 'minions/n', 'pods/lab/old'];
  for (const key of [OLD, 'secrets/db', 'n2', ...others.map((path) => `/registry/${path}`)]) {
    await s.put(key, object('uid')).then(() => s.remove(key));
  }
  await s.put('/registry/pods/lab/old', object('again'));
  await s.put('pods/present');
  const shop = { namespace: 'shop' };
  for (const [line, flags, wanted] of [
    ['cm/a', {}, '/registry/configmaps/default/a'],
    ['Deployment.apps web', shop, '/registry/deployments/shop/web'],
    ['svc/web', { ...shop, etcdPrefix: 'k8s' }, '/k8s/services/specs/shop/web'],
    ['no/n', shop, '/registry/minions/n'],
    ['device/old', shop, OLD],
    ['dv old', shop, OLD],
    ['devices.example.com/old', shop, OLD],
    ['old', {}, OLD],
    ['web', shop, '/registry/services/specs/shop/web'],
    ['n', shop, '/registry/minions/n'],
    ['ns/shop', {}, 'all of shop'],
    ['crd/devices.example.com', {}, 'all of devices.example.com'],
    ['secrets/db', {}, 'secrets/db'],
    ['pods/present', {}, 'pods/present'],
    ['n2', {}, 'n2'],
    ['secrets db', {}, '/registry/secrets/default/db'],
    ['cm/a', { prefix: true }, 'cm/a'],
    ['app/config', { backup: 'file' }, 'app/config'],
    ['jobs/1', { backup: 'file' }, 'jobs/1'],
    ['web', { backup: 'file' }, 'web'],
    ['jobs 1', { backup: 'file' }, '/registry/jobs/default/1'],
    ['jobs/1', { ...shop, backup: 'file' }, '/registry/jobs/shop/1'],
  ] as const) {
    t.equal(await find(line, flags), wanted, line);
  }
  t.equal(s.lines[0], 'cm/a has the key /registry/configmaps/default/a.');
  t.ok(s.lines.includes('With --backup, jobs/1 means a key. For an object, write KIND NAME.'));
  await t.rejects(find('web'), /Several .*\n {2}services\/web -n lab\n {2}services\/web -n shop$/);
  await t.rejects(find('absent', shop), /^No deleted object .* "absent"/);
  const elsewhere = /in the namespace \w+. Did you mean:\n {2}services\/web -n lab\n.* -n shop$/;
  await t.rejects(find('web', { namespace: 'none' }), elsewhere);
  await t.rejects(find('svc/web'), elsewhere);
  t.equal(await find('svc web', { backup: 'file' }), '/registry/services/specs/default/web');
  const live = '/registry/configmaps/shop/live';
  await s.put(live, object('live'));
  await t.rejects(find('live'), /it exists.*--overwrite.*\n {2}configmaps\/live -n shop$/);
  await s.kv.compact(await s.put('/other'));
  await t.rejects(s.run({ yes: true }, null, live), /^The key exists, (?!.*--backup).*--overwrite/);
  await t.rejects(s.run({ yes: true }, null, `${live}2`), /Try a --backup/);
  await t.rejects(find('gadget/a'), /^No deletion of such a key .* No resource is named "gadget"/);
  await t.rejects(find('device.other.io a'), /^No resource is named/);
  await t.rejects(find('cm a b'), /Expected one key, or KIND\/NAME/);
  await t.rejects(find(OLD, shop), /Specify one of/);
  const details = { reason: 'permissionDenied' };
  s.kv.list = () => Promise.reject(storeError('STORE_AUTH_REFUSED', 'denied', { details }));
  t.equal(await find('cm/a'), 'cm/a', 'nor does a user who may not read its keys');
});
