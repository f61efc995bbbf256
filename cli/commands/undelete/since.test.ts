/** `keelson undelete --since`, from the store's history and from backups, and `--crd`. */
import t, { type Test } from 'tap';
import { NO_ID } from '../../../base/encoding/hex-id';
import { parseSince } from './since-flag';
import {
  APP,
  deletedBy,
  NAMESPACE,
  object,
  open,
  openWithBackups,
  SHOP,
  terminating,
} from './test-support';

const since = (revision: number) => ({ since: { revision }, yes: true });
const CRD = '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com';
const WIDGETS = { crd: 'widgets.example.com' };
const widget = (name: string): string => `/registry/example.com/widgets/${name}`;

t.test('every key that was deleted since, and is absent, gets its last value', async (t) => {
  const s = await open(t);
  await s.fill(4, 'old').then(() => s.remove('/app/0'));
  const from = await s.remove('/app/');
  await s.put('/app/1', 'last').then(() => s.remove('/app/1'));
  await s.put('/app/2', 'default');
  await s.put('/app/young', 'young').then(() => s.remove('/app/young'));
  for (const run of ['first', 'repeat']) {
    const report = await s.run({ ...APP, ...since(from) });
    t.same([report['since'], report.failure, report.missing.count], [from, undefined, 1], run);
    t.same(report.plan.exists?.keys, ['/app/2']);
    const values = await Promise.all([0, 1, 2, 3, 'young'].map((it) => s.read(`/app/${it}`)));
    t.same(values, ['-', 'last', 'default', 'old', 'young']);
  }
  await s.run({ ...APP, ...since(from), overwrite: true });
  t.equal(await s.read('/app/2'), 'old');
});

t.test('a time becomes a revision, which the plan names for a repeat', async (t) => {
  const s = await open(t);
  await s.fill(2).then(() => s.remove('/app/0'));
  const at = await s.remove('/app/1');
  const asked: unknown[] = [];
  s.parts.revisionBefore = (moment) => asked.push(moment) && at - 1;
  for (const given of [{ ageMs: 5 }, { timeMs: 7 }]) await s.run({ ...APP, since: given }, null);
  t.same(asked, [
    { timeMs: -5, isOwnClock: true },
    { timeMs: 7, isOwnClock: false },
  ]);
  t.match(s.lines.join('\n'), `since revision ${at}:\nTo create: 1 key`);
  t.match(s.lines.at(-1), `add: --since ${at} --yes`);
});

t.test('it writes nothing unless the history reaches back that far', async (t) => {
  const s = await open(t);
  await s.fill(2).then(() => s.remove('/app/0'));
  const oldest = await s.remove('/app/1');
  await s.kv.compact(oldest);
  await t.rejects(s.run({ ...APP, ...since(oldest - 1) }), { message: `--since ${oldest}. ` });
  await t.rejects(s.run({ ...APP, ...since(oldest + 1) }), { message: /future/ });
  t.equal(await s.count(), 0);
  t.notOk((await s.run({ ...APP, ...since(oldest) })).failure);
  t.match((await s.run({ ...APP, ...since(oldest + 1) })).failure, 'No matching key');
});

t.test('it fails while the deletion goes on', async (t) => {
  const s = await open(t);
  await s.fill(2);
  const flags = { ...APP, since: { revision: await s.remove('/app/0') } };
  t.match((await s.run(flags, () => s.remove('/app/1'))).failure, 'still deleting');
});

t.test('a namespace returns whole from within its termination, also twice', async (t) => {
  const s = await open(t);
  const a = '/registry/secrets/shop/a';
  const b = '/registry/secrets/shop/b';
  const ca = '/registry/configmaps/shop/kube-root-ca.crt';
  for (const key of [NAMESPACE, a, b, ca]) await s.put(key, object(key));
  const deleteNamespace = async () => {
    const marked = await s.put(NAMESPACE, terminating(NAMESPACE));
    await s.remove(a).then(() => s.remove(ca));
    await s.put(ca, object('reaction')).then(() => s.remove(ca));
    return { marked, late: await s.remove(b), end: await s.remove(NAMESPACE) };
  };
  const first = await deleteNamespace();
  t.match(await s.run({ ...SHOP, ...since(first.late) }), { since: first.marked });
  await s.put(a, object('changed'));
  const second = await deleteNamespace();
  t.notOk((await s.run({ ...SHOP, ...since(1) })).failure);
  const values = await Promise.all([NAMESPACE, a, b, ca].map(s.read));
  t.same(
    values,
    [NAMESPACE, 'changed', b, ca].map((uid) => object(uid)),
  );
  await s.kv.compact(second.late);
  await t.rejects(s.run({ ...SHOP, ...since(second.end) }), { message: /began before.*--backup/ });
});

t.test('a CRD returns with its objects, and not in silence without them', async (t) => {
  const s = await open(t);
  const others = ['/registry/example.com/widgets2/shop/w', `${CRD}.au`];
  const own = [CRD, widget('other/b'), widget('shop/a')];
  for (const key of [...own, ...others]) await s.put(key, object(key));
  const deleteCrd = async () => {
    const marked = await s.put(CRD, terminating(CRD));
    await t.rejects(s.run(WIDGETS), { message: /CRD widgets.example.com is still terminating/ });
    await s.remove('/registry/example.com/');
    await s.remove(CRD);
    return marked;
  };
  for (const hasSince of [true, false]) {
    const marked = await deleteCrd();
    const selection = hasSince ? since(marked) : deletedBy(marked, marked + 2);
    const { result, failure } = await s.run({ ...WIDGETS, ...selection, yes: true });
    t.same([result?.restored?.keys, failure], [own, undefined]);
    t.equal(await s.read(CRD), object(CRD));
  }
  const marked = await deleteCrd();
  for (const run of ['first', 'repeat']) {
    const missing = { count: 2, deletions: [{ flags: `--crd widgets.example.com --deleted` }] };
    t.match(await s.run({ yes: true }, null, CRD), { missing, warnings: [/--crd/] }, run);
  }
  for (const name of ['shop', 'other']) await s.put(`/registry/namespaces/${name}`, object(name));
  t.notOk((await s.run({ prefix: '/registry/', ...since(marked) }))['warnings']);
  t.equal(await s.read(widget('shop/a')), object(widget('shop/a')));
  t.throws(() => s.run({ crd: 'widgets' }), { message: /full name/ });
  await t.rejects(s.run({ crd: 'no.such', ...since(1) }), {
    message: /CRD no.such does not exist/,
  });
});

t.test("backups continue the store's history, and the newest value wins", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(4, 'v1').then(() => s.remove('/app/0'));
  const from = await s.remove('/app/');
  await s.put('/app/2', 'v2').then(() => s.put('/app/3', 'v2'));
  await s.save('1').then(s.compact);
  await s.remove('/app/').then(() => s.put('/app/3', 'v3'));
  const newer = await s.save('2');
  await s.compact().then(() => s.remove('/app/'));
  t.match(await s.run({ ...APP, ...since(from), backup: newer }), {
    result: { restored: { count: 2 } },
    failure: /No history or backup has the deletions before/,
  });
  t.notOk((await s.run({ ...APP, ...since(from), backup: s.directory })).failure);
  const values = await Promise.all([0, 1, 2, 3].map((it) => s.read(`/app/${it}`)));
  t.same(values, ['-', 'v1', 'v2', 'v3']);
});

t.test('a hole after a backup fails the restore, unless it is one revision', async (t) => {
  for (const hasWrite of [false, true]) {
    const s = await openWithBackups(t);
    await s.put('/app/kept', 'old').then(() => s.fill(2));
    const backup = await s.save('1');
    if (hasWrite) await s.put('/app/0', 'unseen');
    const at = await s.remove('/app/0');
    await s.compact().then(() => s.put('/app/kept', 'new'));
    const { plan, failure = 'none' } = await s.run({ ...APP, ...since(at), backup });
    t.same(plan, { create: { count: 1, keys: ['/app/0'] } });
    t.match(failure, hasWrite ? `has the revisions ${at - 1}-${at}` : 'none');
  }
});

t.test("a backup's time says where to start if the members no longer know", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(2).then(() => s.remove('/app/0'));
  await s.save('1');
  const at = await s.remove('/app/1');
  await s.compact();
  const fromTime = (timeMs: number) =>
    s.run({ ...APP, since: { timeMs }, backup: s.directory }, null);
  t.match(await fromTime(2), { since: at, plan: { create: { count: 1 } } });
  t.match(await fromTime(1), { since: 1, plan: { create: { count: 2 } } });
});

t.test("another cluster's backup is not trusted", async (t) => {
  const s = await openWithBackups(t);
  await s.fill(2);
  const backup = await s.save('1', '2');
  const flags = { ...APP, ...since(await s.remove('/app/')) };
  await s.compact();
  for (const path of [s.directory, backup]) {
    await t.rejects(s.run({ ...flags, backup: path }), { message: /another cluster.*Nothing was/ });
  }
  t.equal(await s.count(), 1);
  t.notOk((await s.run({ ...APP, yes: true, backup })).failure, 'without --since it is used');
  t.equal(await s.count(), 3);
});

/** Two stores, and the first one's backup. A step is `KEY=VALUE`, or a `KEY` to delete. */
async function twoLives(t: Test, saved: string, own: string) {
  const other = await openWithBackups(t);
  const s = await openWithBackups(t);
  for (const [store, steps] of [
    [other, saved],
    [s, own],
  ] as const) {
    for (const step of steps.split(' ')) {
      const [key, value] = `/${step}`.split('=') as [string, string?];
      if (step === 'compact') await store.compact();
      else await (value === undefined ? store.remove(key) : store.put(key, value));
    }
  }
  const backup = await other.save('1', NO_ID);
  s.backups.set(backup, other.backups.get(backup)!);
  return { ...s, backup };
}

t.test('a backup that contradicts the store is refused', async (t) => {
  for (const [name, saved, own] of [
    ['it lacks a key', 'app/a=1', 'x=1 app/a=1 app/a compact'],
    ['another creation', 'app/a=1 x=1', 'x=1 x=1 compact'],
    ['another change', 'x=1 x=1 app/a=1', 'x=1 app/a=1 app/a compact'],
    ['another value', 'x=1 app/a=1', 'x=2 app/a=1 app/a compact'],
    ['too many versions', 'x=1 x=1 x=1 app/a=1', 'x=1 y=1 y=1 y=1 y x=2 compact'],
    ['a later revision', 'app/a=1 x=1 x=1 x=1 x=1', 'y=1 y compact'],
    ['a further key', 'x=1 x=1 other=secret app/a=1 y=1', 'x=1 x=1 compact z=1 z'],
  ] as const) {
    const s = await twoLives(t, saved, own);
    const run = s.run({ ...APP, ...since(2), backup: s.backup });
    await t.rejects(run, { message: /does not fit the store's history.*Nothing was/ }, name);
    t.equal(await s.read('/app/a'), '-');
  }
  const s = await twoLives(t, 'x=1 y=1 app/a=1', 'x=1 y=1 app/a=1 y=2 app/a compact');
  await s.run({ ...APP, ...since(2), backup: s.backup });
  t.equal(await s.read('/app/a'), '1', "the store's own backup");
});

t.test("a backup is checked against the deletes at the history's start", async (t) => {
  const s = await twoLives(t, 'app/a=1', 'app/b=1');
  await s.kv.compact(await s.remove('/app/b'));
  await t.rejects(s.run({ ...APP, ...since(2), backup: s.backup }), { message: /does not fit/ });
});

t.test("only the time of the store's own backup says where to start", async (t) => {
  const fromTime = async (saved: string, own: string) => {
    const s = await twoLives(t, saved, own);
    return s.run({ ...APP, since: { timeMs: 2 }, backup: s.backup, yes: true });
  };
  const lost = 'app/a=1 app/a compact app/b=1 app/b';
  await t.rejects(fromTime('x=1 x=1 x=1', lost), { message: /does not fit/ });
  t.match(await fromTime('x=1 x', lost), { since: 1 }, 'no key in common');
  t.match(await fromTime('x=1', `x=1 ${lost}`), { since: 3 });
});

t.test("a namespace's termination may begin in a backup and end in the store", async (t) => {
  const s = await openWithBackups(t);
  const keys = [NAMESPACE, '/registry/secrets/shop/a', '/registry/secrets/shop/b'] as const;
  for (const key of keys) await s.put(key, object(key));
  await s.put(NAMESPACE, terminating(NAMESPACE)).then(() => s.remove(keys[1]));
  await s.put(keys[2], terminating(keys[2]));
  const backup = await s.save('1');
  await s.compact().then(() => s.remove(keys[2]));
  t.notOk((await s.run({ ...SHOP, ...since(await s.remove(NAMESPACE)), backup })).failure);
  for (const key of keys) t.equal(await s.read(key), object(key));
});

t.test('the forms of --since', (t) => {
  const nowMs = new Date(2027, 2, 5, 12).getTime();
  const parse = (text: string) => parseSince(text, nowMs);
  t.same(['207', '1h30m'].map(parse), [{ revision: 207 }, { ageMs: 5_400_000 }]);
  for (const [text, date] of [
    ['11:05', new Date(2027, 2, 5, 11, 5)],
    ['2027-03-01 11:05:07', new Date(2027, 2, 1, 11, 5, 7)],
    ['2027-03-01', new Date(2027, 2, 1)],
    ['2027-03-01T11:05:00.5Z', new Date(Date.UTC(2027, 2, 1, 11, 5, 0, 500))],
    ['2027-03-01T11:05:00+02:00', new Date(Date.UTC(2027, 2, 1, 9, 5))],
  ] as const) {
    t.same(parse(text), { timeMs: date.getTime() }, text);
  }
  t.throws(() => parse('12:01'), /in the future/);
  for (const text of ['', '0', '0s', '-5m', '1.5', 'today', '2027-02-30', '25:00', '11:05Z']) {
    t.throws(() => parse(text), /Must be/, text);
  }
  t.end();
});
