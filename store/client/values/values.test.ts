/** Typed values: formats, lists, updates, transactions, expiry and feeds, on a simulated network. */
import { deserialize, serialize } from 'node:v8';
import { z } from 'zod';
import { storeError } from '../../errors';
import { readerOf, withClients } from './test-support';
import type { Feed } from './contract';
import type { Transaction } from './values';

const keysOf = (entries: readonly { key: string }[]) => entries.map(({ key }) => key).join(' ');

withClients('values are JSON under plain keys', async (t, { store }) => {
  const view = store.values('/v/');
  const values = [{ a: [1, 'ü'] }, null, false, 0, ''];
  for (const [i, value] of values.entries()) await view.set(`${i}`, value);
  t.equal(String((await store.get('/v/0')).keyValue?.value), '{"a":[1,"ü"]}');
  t.strictSame(await view.getMany(['0', '1', '2', '3', '4', 'x', '3']), [...values, undefined, 0]);
  t.strictSame(await view.update('1', (value) => [value]), [null]);
  t.strictSame([await view.delete('0'), await view.delete('0')], [true, false]);
  t.equal(await view.get('0'), undefined);
});

withClients('what would not be read back is not stored', async (t, { store }) => {
  const view = store.values('/v/');
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const lossy = [undefined, NaN, 1n, new Map(), new Date(), Buffer.of(1), () => 1, cycle];
  for (const value of [...lossy, ...lossy.map((each) => [each])]) {
    await t.rejects(view.set('k', value), { code: 'STORE_INVALID', details: { key: '/v/k' } });
  }
  const dates = store.values('/v/', { schema: z.date() });
  await t.rejects(dates.set('k', new Date()), /rejects its own output/);
  const doubled = store.values('/v/', { schema: z.number().transform((n) => n * 2) });
  await t.rejects(doubled.set('k', 1), /changes its own output/);
  t.equal(await store.currentRevision(), 1);

  const rich = store.values('/v/', { codec: { encode: serialize, decode: deserialize } });
  await rich.set('k', new Map([[1n, new Date(5)]]));
  t.strictSame(await rich.get('k'), new Map([[1n, new Date(5)]]));

  let salt = 0;
  const salted = store.values('/v/', {
    schema: z.string(),
    codec: { encode: (text) => `${salt++}${text}`, decode: (bytes) => String(bytes).slice(1) },
  });
  t.equal(await salted.update('salted', () => 'text'), 'text');
});

withClients('a schema must restore what toJSON converts', async (t, { store }) => {
  const view = store.values('/v/', { schema: z.object({ any: z.unknown() }) });
  const cookie: unknown = Object.create({ toJSON: () => ({ expires: new Date(0) }) });
  for (const any of [new Date(0), new Date(NaN), [{ deep: Buffer.of(1) }], cookie]) {
    await t.rejects(view.set('k', { any }), { code: 'STORE_INVALID', message: /JSON.stringify/ });
  }
  class Point {
    x = -0;
    y = undefined;
    toJSON() {
      return { x: this.x };
    }
  }
  t.strictSame(await view.update('k', () => ({ any: new Point() })), { any: { x: 0 } });
});

withClients('a schema validates both ways, and supplies the types', async (t, { store }) => {
  const schema = z
    .object({ due: z.coerce.date(), tries: z.number().default(0) })
    .refine(({ tries }) => Promise.resolve(tries < 9));
  const jobs = store.values('/jobs/', { schema });
  await jobs.set('a', { due: 0 });
  const job = await jobs.update('a', (job) => ({ due: job?.due, tries: 1 }));
  t.strictSame(job satisfies { due: Date; tries: number }, { due: new Date(0), tries: 1 });
  // @ts-expect-error: not a number
  await t.rejects(jobs.set('a', { due: 0, tries: '1' }), {
    message: /"\/jobs\/a" cannot be stored: tries: .*number/,
    details: { issues: [{ path: ['tries'] }] },
  });
  await t.rejects(jobs.set('a', { due: 0, tries: 9 }), { code: 'STORE_INVALID' });
  const wrong = store.transaction((tx) => {
    tx.delete(jobs, 'a');
    // @ts-expect-error: not a job
    tx.set(jobs, 'b', 1);
  });
  await t.rejects(wrong, { code: 'STORE_INVALID' });
  t.equal(keysOf(await jobs.list()), 'a');
});

withClients('an invalid stored value fails reads, unless it is reported', async (t, { store }) => {
  const errors: unknown[] = [];
  const strict = store.values('/n/', { schema: z.number() });
  const lenient = store.values('/n/', {
    schema: z.number(),
    onInvalid: ({ details }) => errors.push(details['key']),
  });
  await store.put('/n/a', 'no JSON');
  await store.put('/n/b', '"text"');
  await store.put(Buffer.from('/n/\xff', 'latin1'), '1');
  await strict.set('c', 1);
  const invalid = { code: 'STORE_INVALID', message: /stored value of "\/n\/a"/ };
  await t.rejects(strict.list(), invalid);
  await t.rejects(readerOf(strict.live())(), invalid);
  await t.rejects(lenient.get('a'), invalid);
  await t.rejects(
    lenient.update('a', () => 1),
    invalid,
  );
  t.equal(keysOf(await lenient.list({ limit: 1 })), 'c');
  t.equal(keysOf(await lenient.list({ after: 'b' })), 'c');
  t.strictSame(errors, ['/n/a', '/n/b', '/n/\ufffd']);

  await using live = lenient.live();
  const next = readerOf(live);
  t.strictSame((await next())?.entries, new Map([['c', 1]]));
  await store.put('/n/c', '{');
  t.match((await next())?.changes, [{ kind: 'delete', key: 'c' }]);
  await strict.set('a', 2);
  t.strictSame((await next())?.entries, new Map([['a', 2]]));
});

withClients('a list stays within its view and all its bounds', async (t, { store }) => {
  const view = store.values<number>('/v/');
  for (const key of ['/v', '/v0']) await store.put(key, 'outside');
  for (const key of ['a', 'b1', 'b2', 'c']) await view.set(key, 1);
  const cases = [
    [{}, 'a b1 b2 c'],
    [{ reverse: true, limit: 1 }, 'c'],
    [{ reverse: true, after: 'b2' }, 'b1 a'],
    [{ prefix: 'b', after: 'b1' }, 'b2'],
    [{ prefix: 'b', start: 'a', end: 'b2' }, 'b1'],
    [{ prefix: 'b', start: 'c' }, ''],
    [{ start: 'c', end: 'a' }, ''],
    [{ end: '' }, ''],
    [{ limit: 0 }, ''],
  ] as const;
  for (const [query, keys] of cases) t.equal(keysOf(await view.list(query)), keys);
  for await (const entry of view.iterate({ start: 'c' })) {
    t.strictSame(entry, { key: 'c', value: 1, revision: 7 });
  }
});

withClients('bad arguments are named, and write nothing', async (t, { store, other }) => {
  const view = store.values('/v/');
  let ended: Transaction | undefined;
  await store.transaction((tx) => (ended = tx));
  const calls: [() => unknown, RegExp][] = [
    [() => store.values(undefined as never), /"prefix"/],
    [() => store.values('/', { schema: {} as never }), /"schema" must be a Standard Schema/],
    [() => store.values('/', { codec: JSON as never }), /"codec"/],
    [() => view.get(1 as never), /"key"/],
    [() => view.getMany('ab' as never), /"keys"/],
    [() => view.set('\ud800', 1), /"key"/],
    [() => view.set('k', 1, { ttl: 1 } as never), /unknown option "ttl"/],
    [() => view.set('k', 1, { ttlSeconds: 0 }), /"ttlSeconds"/],
    [() => view.set('k', 1, { ttlSeconds: 1, leaseId: '1' }), /either/],
    [() => view.update('k', 1 as never), /"change"/],
    [() => view.list({ offset: 1 } as never), /unknown option "offset"/],
    [() => view.list({ limit: -1 }), /"limit"/],
    [() => view.watch({ key: 'a', prefix: 'a' }), /either/],
    [() => view.live({ startRevision: 1 } as never), /unknown option/],
    [() => other.transaction((tx) => tx.set(view, 'k', 1)), /same client/],
    [() => ended?.set(view, 'k', 1), /it has ended/],
  ];
  for (const [call, message] of calls) {
    await t.rejects(Promise.resolve().then(call), { name: 'TypeError', message });
  }
  t.equal(await store.currentRevision(), 1);
});

withClients('concurrent updates lose nothing, with few attempts', async (t, { store, other }) => {
  let attempts = 0;
  const add = (count = 0) => ((attempts += 1), count + 1);
  const results = await Promise.all(
    Array.from({ length: 100 }, (_, i) =>
      (i % 2 ? store : other).values<number>('/').update('n', add),
    ),
  );
  t.strictSame(
    results.toSorted((a, b) => a - b),
    results.map((_, i) => i + 1),
  );
  t.ok(attempts > 100 && attempts <= 200, `${attempts} attempts`);
  const forgetful = (key: string) => store.values('/').update(key, () => undefined);
  await t.rejects(forgetful('n'), { name: 'TypeError', message: /returned undefined/ });
  t.equal(await forgetful('absent'), undefined);
  t.match(await store.values('/').list(), { length: 1, 0: { value: 100 } });
});

withClients('an update that fails or is aborted holds up no other', async (t, { store, pass }) => {
  const view = store.values<string>('/');
  const reason = new Error('not wanted');
  const controller = new AbortController();
  const outcomes = Promise.allSettled([
    view.update('k', () => pass(500).then(() => 'slow')),
    view.update('k', () => 'aborted', { signal: controller.signal }),
    view.update('k', () => Promise.reject(reason)),
    view.update('k', (text = '') => `${text} last`),
  ]);
  controller.abort(reason);
  t.match(await outcomes, [{ value: 'slow' }, { reason }, { reason }, { value: 'slow last' }]);

  const stuck = new AbortController();
  const never = () => (stuck.abort(reason), new Promise<string>(() => undefined));
  await t.rejects(view.update('k', never, { signal: stuck.signal }), reason);
  t.equal(await view.update('k', (text = '') => text), 'slow last');
});

withClients('an unknown outcome is not retried', async (t, { store, overrides, served }) => {
  overrides.txn = async (...given) => {
    await served.txn(...given);
    throw storeError('STORE_TIMEOUT', 'The response is lost');
  };
  const view = store.values<number>('/');
  await t.rejects(
    view.update('n', (n = 0) => n + 1),
    { code: 'STORE_TIMEOUT', outcome: 'unknown' },
  );
  t.equal(await view.get('n'), 1);
});

withClients('a transaction reads one revision, and repeats', async (t, { store, other }) => {
  const view = store.values<number>('/');
  const outside = other.values<number>('/');
  const seen: unknown[] = [];
  const interferences = [
    () => outside.set('b', 1),
    async () => other.compact((await outside.set('unrelated', 1)).revision),
    () => outside.set('a', 2),
    () => outside.set('unrelated', 2),
  ];
  const result = await store.transaction(async (tx) => {
    const a = await tx.get(view, 'a');
    await interferences.shift()?.();
    const b = await tx.get(view, 'b');
    seen.push([a, b]);
    tx.set(view, 'sum', (a ?? 0) + (b ?? 0));
    tx.delete(view, 'b');
    return [await tx.get(view, 'sum'), await tx.get(view, 'b')];
  });
  t.strictSame(seen, [
    [undefined, undefined],
    [undefined, 1],
    [2, 1],
  ]);
  t.strictSame(result, [3, undefined]);
  t.strictSame(await view.getMany(['sum', 'b']), result);
});

withClients('a fenced write needs its lock', async (t, { store, other }) => {
  const view = store.values<number>('/v/');
  const lock = await store.lock('/lock');
  const { fence } = lock;
  t.equal((await view.set('n', 1, { fence })).revision, await store.currentRevision());
  const conflicts = [() => other.values('/v/').set('n', 5)];
  const add = async (n = 0) => (await conflicts.shift()?.(), n + 1);
  t.equal(await view.update('n', add, { fence }), 6);
  await lock.release();
  const lost = { code: 'STORE_KEY_NOT_FOUND' };
  await t.rejects(view.update('n', add, { fence }), lost);
  await t.rejects(view.delete('n', { fence }), lost);
  await t.rejects(
    store.transaction((tx) => tx.get(view, 'n'), { fence }),
    lost,
  );
  t.equal(await view.get('n'), 6);
});

withClients('keys share leases, and expire on time', async (t, { store, other, pass }) => {
  const view = store.values<number>('/');
  const deadlines = new Map<string, number>();
  for (let second = 0; second < 20; second++) {
    const writes = Array.from({ length: 10 }, (_, i) => {
      deadlines.set(`/${second}.${i}`, second + 100 + i);
      return view.set(`${second}.${i}`, 1, { ttlSeconds: 100 + i });
    });
    await Promise.all([...writes, pass(1000)]);
  }
  const { length } = (await store.leaseList()).leaseIds;
  t.ok(length <= 10, `${length} leases for 200 keys`);
  await store[Symbol.asyncDispose]();
  await pass(79_000);
  const wrong = [];
  for (let second = 99; second <= 137; second++) {
    const { keyValues } = await other.list({ prefix: '/' });
    const left = new Set(keyValues.map(({ key }) => String(key)));
    for (const [key, deadline] of deadlines) {
      if (left.has(key) ? second > deadline + 7 : second < deadline) wrong.push([key, second]);
    }
    await pass(1000);
  }
  t.strictSame(wrong, []);
});

withClients('update keeps an expiry, and set replaces it', async (t, { store, pass }) => {
  const view = store.values<number>('/');
  for (const key of ['kept', 'permanent', 'renewed']) await view.set(key, 1, { ttlSeconds: 10 });
  await view.update('kept', () => 2);
  await view.set('permanent', 2);
  await view.update('renewed', () => 2, { ttlSeconds: 60 });
  const lease = await store.lease(5);
  await view.set('leased', 1, { leaseId: lease.leaseId });
  await pass(15_000);
  t.equal(keysOf(await view.list()), 'leased permanent renewed');
  await lease.revoke();
  await t.rejects(view.set('leased', 1, { leaseId: lease.leaseId }), {
    code: 'STORE_LEASE_NOT_FOUND',
  });
  t.equal(keysOf(await view.list()), 'permanent renewed');
  const outlasting = (n = 0) => pass(70_000).then(() => n + 1);
  t.equal(await view.update('renewed', outlasting), 1, 'the key expired during the first attempt');
});

withClients(
  'a shared lease is replaced if it fails or is full',
  async (t, { store, overrides }) => {
    const view = store.values<number>('/');
    const set = (key: unknown) => view.set(String(key), 1, { ttlSeconds: 1e6 });
    overrides.grantLease = () => Promise.reject(storeError('STORE_NO_SPACE', 'full'));
    await t.rejects(set('a'), { code: 'STORE_NO_SPACE' });
    delete overrides.grantLease;
    await set('a');
    await store.revokeLease((await store.leaseList()).leaseIds[0]!);
    await set('b');
    t.equal(keysOf(await view.list()), 'b');
    await Promise.all(Array.from({ length: 1000 }, (_, i) => set(i)));
    t.equal((await store.leaseList()).leaseIds.length, 2);
    t.equal((await view.getMany((await view.list()).map(({ key }) => key))).join('').length, 1001);
  },
);

withClients('a watch yields each change, and fails if one is lost', async (t, { store }) => {
  const view = store.values<number>('/v/');
  const all = readerOf(view.watch());
  const one = readerOf(view.watch({ key: 'a' }));
  await view.set('ab', 1);
  await view.set('a', 2);
  await view.delete('a');
  t.strictSame(await all(), { kind: 'put', key: 'ab', value: 1, revision: 2 });
  t.strictSame(await one(), { kind: 'put', key: 'a', value: 2, revision: 3 });
  t.strictSame(await one(), { kind: 'delete', key: 'a', revision: 4 });
  t.match(await readerOf(view.watch({ startRevision: 3 }))(), { revision: 3 });
  await store.compact(4);
  await t.rejects(readerOf(view.watch({ startRevision: 2 }))(), { code: 'STORE_COMPACTED' });
});

withClients('a live view recovers from compaction and outages', async (t, setting) => {
  const { store, other, overrides } = setting;
  const view = other.values<number>('/v/');
  for (const key of ['same', 'changed', 'deleted']) await view.set(key, 1);
  const next = readerOf(store.values<number>('/v/').live());
  t.equal(keysOf((await next())!.changes), 'same changed deleted');
  await view.set('new', 1);
  await view.set('changed', 2);
  await view.delete('deleted');
  await other.compact(await other.currentRevision());
  overrides.list = () => {
    delete overrides.list;
    return Promise.reject(storeError('STORE_OVERLOADED', 'busy'));
  };
  const state = (await next())!;
  t.strictSame(state.changes, [
    { kind: 'put', key: 'new', value: 1, revision: 5 },
    { kind: 'put', key: 'changed', value: 2, revision: 6 },
    { kind: 'delete', key: 'deleted', revision: 7 },
  ]);
  t.strictSame(Object.fromEntries(state.entries), { same: 1, changed: 2, new: 1 });
  await other.transaction((tx) => ['x', 'y'].forEach((key) => tx.set(view, key, 1)));
  t.match(await next(), { revision: 8, changes: [{ key: 'x' }, { key: 'y' }] });
});

withClients('a feed ends when it, its signal or its client does', async (t, { store, pass }) => {
  const view = store.values('/');
  const controller = new AbortController();
  const { signal } = controller;
  const ends = [
    (feed: Feed<unknown>) => feed.close(),
    () => controller.abort(),
    () => store.close(),
  ];
  for (const [i, end] of ends.entries()) {
    const options = i === 1 ? { signal } : {};
    const live = view.live(options);
    const watch = view.watch(options);
    const next = readerOf(live);
    t.equal((await next())?.entries.size, 0);
    const pending = Promise.all([next(), readerOf(watch)()]);
    await pass(100);
    [live, watch].forEach(end);
    t.strictSame(await pending, [undefined, undefined]);
  }
});
