/** Compacted history is only for root, and for users who could read it at the time (S71). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { AuthChange, PermissionKind } from '../../auth';
import type { MemoryEngine } from '../../engine';
import { META_KEYS } from '../../mvcc';
import { at, Bench, put, remove } from '../test-support';

const RETAINS = { retainsHistory: true };
const rangeOf = (start: string, end: string) => ({ start: utf8(start), end: utf8(end) });
const auth = (change: AuthChange) => ({ kind: 'auth', change }) as const;
const permit = (start: string, end: string, kind: PermissionKind = 'read') =>
  auth({
    kind: 'roleGrantPermission',
    role: 'r',
    permission: { kind, range: rangeOf(start, end) },
  });
const addUser = (user: string) => [
  auth({ kind: 'userAdd', user, passwordHash: '' }),
  auth({ kind: 'userGrantRole', user, role: 'r' }),
];
const since = ({ store }: Bench, user: string, end = 'b') =>
  store.retainer.readableSince(user, rangeOf('a', end));
const reopen = (engine: MemoryEngine) => Bench.open(engine.fork(), RETAINS);

/** `early` is from before the delete at revision 3, and `late` from after it. */
async function withUsers(): Promise<Bench> {
  const bench = await Bench.open(undefined, RETAINS);
  await bench.apply(auth({ kind: 'roleAdd', role: 'r' }), permit('a', 'b'), put('a', 'secret'));
  await bench.apply(...addUser('early'), remove('a'), ...addUser('late'), put('z', ''));
  return bench;
}

t.test('a later user reads neither the keys nor the events, once they are compacted', async (t) => {
  const bench = await withUsers();
  const range = rangeOf('a', 'b');
  const reads = (user?: string) =>
    Promise.allSettled([
      bench.store.retained.list({ range, revision: at(2), limit: 1 }, user),
      bench.store.retained.events({ range, revision: at(3), sub: 0, noPuts: true }, user),
    ]);
  const read = [{ status: 'fulfilled' }, { status: 'fulfilled' }];
  t.match(await reads('late'), read);
  for (const revision of [3, 4]) {
    await bench.apply({ kind: 'compact', revision: at(revision) });
    const refused = [3, 4].map((compactRevision) => ({ reason: { details: { compactRevision } } }));
    t.match(await reads('late'), refused);
    for (const user of ['early', undefined]) t.match(await reads(user), read);
  }
});

t.test('each part of a range counts from its own read permission', async (t) => {
  const bench = await withUsers();
  await bench.apply(permit('b', 'c', 'write'), permit('a', 'b', 'readWrite'), put('z', ''));
  t.same([since(bench, 'early'), since(bench, 'early', 'c')], [2, Infinity]);
  await bench.apply(permit('b', 'c'));
  t.same([since(bench, 'early'), since(bench, 'early', 'c')], [2, 5]);
});

t.test(
  'grants outlast a restart, but not a change that an older release has applied',
  async (t) => {
    const { engine } = await withUsers();
    t.equal(since(await reopen(engine), 'early'), 2);
    // Without a clock and retention, a state leaves the record alone, as an older release does.
    const older = await Bench.open(engine.fork());
    await older.apply(auth({ kind: 'userDelete', user: 'early' }), ...addUser('early'));
    const upgraded = await reopen(older.engine);
    t.equal(since(upgraded, 'early'), 4);
    await upgraded.apply(put('z', ''));
    await upgraded.store.retainer.erase();
    t.equal(
      since(await reopen(upgraded.engine), 'early'),
      4,
      'the next start assumes no later one',
    );
  },
);

t.test('a grant that no longer fits the record counts as younger', async (t) => {
  const bench = await withUsers();
  await bench.apply(...Array.from({ length: 1_000 }, (_, i) => addUser(`u${i}`)).flat());
  t.same([since(bench, 'early'), since(bench, 'late'), since(bench, 'u0')], [3, 3, 4]);
});

t.test('most grants write only a short record, and all outlast a restart', async (t) => {
  const bench = await withUsers();
  const sizes = new Set<number | undefined>();
  for (let i = 0; i < 100; i++) {
    await bench.apply(...addUser(`u${i}`), put('z', ''));
    sizes.add(bench.engine.getSync(META_KEYS.grants)?.length);
  }
  t.equal(sizes.size, 4);
  const reopened = await reopen(bench.engine);
  t.same(
    ['early', 'u0', 'u50', 'u99'].map((user) => since(reopened, user)),
    [2, 4, 54, 103],
  );
});
