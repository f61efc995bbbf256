/** `keelson undelete` without a selection. The model test passes the rows' flags to the command. */
import t from 'tap';
import { RealClock } from '../../../base/node';
import { APP, known, NAMESPACE, object, open, SHOP, terminating } from './test-support';

t.test('it lists the deletions, newest first, and writes nothing, also with --yes', async (t) => {
  const s = await open(t);
  await s.fill(30);
  const cleanup = await s.remove('/app/');
  await s.put('/app/0').then(() => s.put('/app/\u001b[2J'));
  const last = await s.remove('/app/\u001b');
  s.parts.timeOf = (revision) => revision * 60_000;
  s.parts.largeDeletes = () => Promise.resolve([known('/app/*', 30, cleanup)]);
  const report = await s.list(APP);
  t.same(s.lines.splice(0).slice(0, -1), [
    'Deletions, newest first:',
    'TIME                  DELETED  WITH LATER ONES  RESTORES  ALONE         KEYS',
    '1970-01-01T00:35:00Z  1 key    --since 35       1 key     --deleted 35  /app/\\x1b[2J',
    '2027-01-02T05:11:54Z  30 keys  --since 32       30 keys   --deleted 32  /app/0 /app/1 /app/10 ... by ann at host:1',
  ]);
  t.match(report.deletions[1], { since: cleanup, keys: 30, restores: 30, skips: 0 });
  t.notOk(report.failure);
  t.notMatch(JSON.stringify(report), 'secret');
  t.match((await s.list({ ...APP, yes: true })).failure, /--yes needs a selection.*--since/);
  t.equal(await s.kv.currentRevision(), last);
});

t.test('among routine deletes, it shows the largest and counts the rest', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  const churn = async (key: string, value?: string, lease?: string) => {
    await s.put(key, value, lease);
    return s.remove(key);
  };
  await s.fill(5);
  const accident = await s.remove('/app/');
  const cache = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => `/app/cache/${name}`);
  for (const key of cache) await s.put(key);
  const refilled = await s.remove('/app/cache/');
  for (const key of cache) await s.put(key);
  let job = 0;
  for (let i = 0; i < 40; i++) job = await churn(`/app/job/${i}`);
  for (let i = 0; i < 3; i++) await churn(`/app/lock/${leaseId}`, '', leaseId);
  const { deletions, omitted, locksAndEvents } = await s.list({ ...APP, show: 1 });
  t.match(deletions, { length: 2, 0: { since: job }, 1: { since: accident, restores: 45 } });
  t.same(omitted, { deletions: 40, keys: 45 });
  t.same(locksAndEvents, { deletions: 3, keys: 3 });
  t.match(s.lines.join('\n'), /Not listed: 40 deletions of 45 keys.*--show.*\n.*3 keys.*locks/);
  const longer = await s.list({ ...APP, show: 2 });
  t.match(longer.deletions[2], { since: refilled }, 'a single key is never among the largest');
  t.same((await s.list({ ...APP, show: 0 })).deletions, []);
});

t.test('a row counts what its --since does with the other flags', async (t) => {
  const s = await open(t);
  const { leaseId } = await s.kv.grantLease(3600);
  await s.fill(2).then(() => s.put('/app/session', 'v', leaseId));
  await s.remove('/app/').then(() => s.kv.revokeLease(leaseId));
  await s.put('/app/0', 'default');
  t.match((await s.list(APP)).deletions, [{ keys: 3, restores: 1, skips: 1 }]);
  t.match(s.lines[2], '1 key, skips 1');
  const forced = await s.list({ ...APP, overwrite: true, withoutLease: true });
  t.match(forced.deletions, [{ restores: 3, skips: 0 }]);
});

t.test('a pause ends a run of deletes, unless the times are too coarse', async (t) => {
  const s = await open(t);
  await s.fill(5);
  for (let i = 0; i < 5; i++) await s.remove(`/app/${i}`);
  const rowsAt = async (ageMs: number, pauseMs: number) => {
    const startMs = new RealClock().wallMs() - ageMs;
    s.parts.timeOf = (revision) => startMs + (revision > 8 ? pauseMs : 0);
    return (await s.list(APP)).deletions.map(({ flags }) => flags);
  };
  t.same(await rowsAt(30_000, 15_000), ['--deleted 7-11']);
  t.same(await rowsAt(3_600_000, 60_000), ['--deleted 7-11']);
  t.same(await rowsAt(30_000, 25_000), ['--deleted 9-11', '--deleted 7-8']);
});

t.test("a controller's replacement does not end a run of deletes", async (t) => {
  const s = await open(t);
  const keys = ['app', 'kube-root-ca.crt', 'web'].map((it) => `/registry/configmaps/shop/${it}`);
  await s.put(NAMESPACE, object('n'));
  for (const key of keys) await s.put(key, object(key));
  await s.remove(keys[0]!).then(() => s.remove(keys[1]!));
  await s.put(keys[1]!, object('new')).then(() => s.remove(keys[2]!));
  t.match((await s.list(SHOP)).deletions, { length: 1, 0: { keys: 3, restores: 2, skips: 0 } });
});

t.test('a coarse time is not after the exact time of a later delete', async (t) => {
  const s = await open(t);
  await s.fill(2).then(() => s.remove('/app/0'));
  await s.put('/app/0');
  const later = known('/app/*', 2, await s.remove('/app/'));
  s.parts.largeDeletes = () => Promise.resolve([later]);
  s.parts.timeOf = () => Date.parse(later.time) + 5000;
  t.match((await s.list(APP)).deletions, [{ time: later.time }, { time: later.time }]);
});

t.test('it says where the history starts, and lists a deletion at that revision', async (t) => {
  const s = await open(t);
  await s.fill(3).then(() => s.remove('/app/0'));
  const oldest = await s.remove('/app/');
  await s.kv.compact(oldest);
  s.parts.eventsRevision = oldest;
  s.parts.largeDeletes = () => Promise.resolve([known('/app/*', 100, oldest - 1)]);
  t.match(await s.list(APP), {
    deletions: [{ since: oldest, restores: 2 }],
    oldestRevision: oldest,
    compactedDeletes: [{ keys: 100 }],
  });
  t.match(s.lines.join('\n'), /time unknown.*\nHistory before revision 6 .*--backup.\n +100 keys/);
  t.equal((await s.run({ ...APP, since: { revision: oldest } })).result?.restored?.count, 2);
});

t.test("a namespace's row counts an earlier object that went with it", async (t) => {
  const s = await open(t);
  const key = '/registry/persistentvolumeclaims/shop/p';
  await s.put(NAMESPACE, object('n')).then(() => s.put(key, object('p')));
  const held = await s.put(key, terminating('p'));
  const marked = await s.put(NAMESPACE, terminating('n'));
  await s.remove(key).then(() => s.remove(NAMESPACE));
  t.match((await s.list(SHOP)).deletions, [
    { since: marked, keys: 1, restores: 2 },
    { since: held, keys: 1, restores: 2 },
  ]);
  t.equal((await s.run({ ...SHOP, since: { revision: marked } })).result?.restored?.count, 2);
});

t.test('a row has no --since that the command would reject', async (t) => {
  for (const [obstacle, remedy] of [
    ['encrypted', '--revision'],
    ['compacted', '--backup'],
    ['noParent', 'an earlier --since'],
  ] as const) {
    const s = await open(t);
    await s.put(NAMESPACE, obstacle === 'encrypted' ? 'k8s:enc:one' : object('n'));
    if (obstacle === 'compacted') await s.kv.compact(await s.put(NAMESPACE, terminating('n')));
    await s.remove(NAMESPACE);
    const key = '/registry/secrets/shop/late';
    if (obstacle === 'noParent') await s.put(key, object('s')).then(() => s.remove(key));
    const [row] = (await s.list(SHOP)).deletions;
    t.match(row, { obstacle, since: undefined });
    t.notMatch(s.lines[2], '--since');
    t.match(s.lines.join('\n'), new RegExp(`Rows without --since: .*${remedy}`));
    await t.rejects(s.run({ ...SHOP, since: { revision: row!.from } }));
  }
});
