/** Many calls on one key or one lock, and calls that get in their own way. */
import { getEventListeners } from 'node:events';
import { readerOf, withClients } from './test-support';

const times = <T>(length: number, call: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, i) => call(i)));
const add = (n = 0) => n + 1;

withClients('transactions on one key take turns', async (t, { store, other }) => {
  let attempts = 0;
  await times(100, (i) => {
    const client = i % 2 ? store : other;
    const view = client.values<number>('/');
    return client.transaction(async (tx) => {
      attempts += 1;
      for (const key of [`own${i}`, 'last']) tx.set(view, key, add(await tx.get(view, key)));
    });
  });
  t.equal(await store.values('/').get('last'), 100);
  t.ok(attempts <= 300, `${attempts} attempts`);
});

withClients('updates keep their order through a conflict', async (t, { store, other }) => {
  const view = store.values<string>('/');
  const start = async (state?: string) => {
    if (state === undefined) await other.values('/').set('job', 'running');
    return 'running';
  };
  await Promise.all([view.update('job', start), view.update('job', () => 'done')]);
  t.equal(await view.get('job'), 'done');
});

withClients('an update is given only stored values', async (t, { store }) => {
  const view = store.values<number>('/');
  const lock = await store.lock('lock');
  await lock.release();
  const seen: unknown[] = [];
  const fenced = view.update('k', add, { fence: lock.fence });
  await Promise.all([t.rejects(fenced), view.update('k', (n) => seen.push(n))]);
  t.strictSame(seen, [undefined]);
});

withClients('queued updates share a read, and keep their revisions', async (t, setting) => {
  const { store, served, overrides } = setting;
  let reads = 0;
  overrides.get = (...given) => ((reads += 1), served.get(...given));
  const results = await times(32, () => store.values<number>('/').update('n', add));
  t.strictSame(
    results,
    results.map((_, i) => i + 1),
  );
  t.strictSame([reads, await store.currentRevision()], [2, 33]);
});

withClients('queued updates share no bytes', async (t, { store }) => {
  const same = (bytes: Uint8Array) => bytes;
  const view = store.values<Uint8Array>('/', { codec: { encode: same, decode: same } });
  const change = (bytes: Uint8Array = Uint8Array.of(0)) => bytes.fill(add(bytes[0]));
  const results = await times(3, () => view.update('n', change));
  t.strictSame([...Buffer.concat(results)], [1, 2, 3]);
});

withClients('an update sees what was written before its call', async (t, setting) => {
  const { store, other, served, overrides, pass } = setting;
  const view = store.values<number>('/');
  const seen: unknown[] = [];
  let later: Promise<number> | undefined;
  overrides.txn = async (...given) => {
    delete overrides.txn;
    const result = await served.txn(...given);
    await other.put('/n', '7');
    later = view.update('n', (n) => seen.push(n));
    return pass(1).then(() => result);
  };
  await view.update('n', add);
  await later;
  t.strictSame(seen, [7]);
});

withClients('a slow update keeps its turn', async (t, { store, pass }) => {
  const view = store.values<number>('/');
  const slow = view.update('n', (n) => pass(60_000).then(() => add(n)));
  const nested = view.update('other', () => view.update('n', add));
  t.strictSame(await Promise.all([slow, view.update('n', add), nested]), [1, 2, 3]);
});

withClients('a transaction that cannot commit lets others pass', async (t, setting) => {
  const { store, other, pass } = setting;
  const view = store.values<number>('/');
  for (const isStuck of [false, true]) {
    let runs = 0;
    let hasPassed = false;
    const losing = store.transaction(async (tx) => {
      tx.set(view, 'n', add(await tx.get(view, 'n')));
      if (++runs < 100 && !hasPassed) await other.put('/n', '0');
      await pass(isStuck && runs === 2 ? 60_000 : 500);
    });
    await pass(1_250);
    await store.transaction(async (tx) => tx.set(view, 'n', add(await tx.get(view, 'n'))));
    hasPassed = true;
    t.ok(isStuck ? runs === 2 : runs < 100);
    await losing;
  }
});

withClients('conflicts with others do not count as its own', async (t, { store, other }) => {
  const view = store.values<number>('/');
  let runs = 0;
  await store.transaction(async (tx) => {
    await view.set('n', 0);
    tx.set(view, 'n', add(await tx.get(view, 'n')));
    await store.optimisticPut('/n', '0', undefined);
    if (++runs < 15) await other.put('/n', '0');
  });
  t.equal(runs, 15);
});

withClients(
  'a call that waits for itself, or conflicts with itself, fails',
  async (t, { store, pass }) => {
    const view = store.values<number>('/');
    const inner = () => pass(1).then(() => view.update('a', add));
    for (const change of [inner, () => view.update('b', inner)]) {
      await t.rejects(view.update('a', change), /"\/a" is updated inside its own update/);
    }
    t.equal(await store.currentRevision(), 1);
    const writes = [
      inner,
      () => view.set('a', 1),
      () => store.put('/a', '1'),
      () => store.transaction((tx) => tx.set(view, 'a', 1)),
    ];
    for (const write of writes) {
      const looping = store.transaction(async (tx) => {
        tx.set(view, 'b', add(await tx.get(view, 'a')));
        await write();
      });
      await t.rejects(looping, { name: 'TypeError', message: /conflicts with itself.*"\/a"/ });
    }
    await t.rejects(
      view.update('a', () => view.set('a', 1).then(() => 2)),
      /conflicts with itself/,
    );
  },
);

withClients('nested calls that can finish do so', async (t, { store, pass }) => {
  const view = store.values<number>('/');
  let later: Promise<number> | undefined;
  await view.update(
    'later',
    () => ((later = view.update('later', add)), pass(10_000).then(() => 1)),
  );
  t.equal(await later, 2);
  t.equal(await view.update('lazy', (n) => n ?? view.set('lazy', 5).then(() => 0)), 5);
  const cross = (own: string, key: string) => view.update(own, () => view.update(key, add));
  const crossed = await Promise.allSettled([cross('a', 'b'), cross('b', 'a')]);
  t.ok(crossed.some(({ status }) => status === 'fulfilled'));
});

withClients('with keepTtl, only the first write sets the TTL', async (t, { store, pass }) => {
  const view = store.values<number>('/');
  const ttl = { ttlSeconds: 10, keepTtl: true };
  await view.set('permanent', 1);
  for (let round = 0; round < 2; round++) {
    await times(3, () => view.update('update', add, ttl));
    await times(3, (i) => view.set('set', i, ttl));
    await store.transaction((tx) => {
      tx.delete(view, 'recreated');
      for (const key of ['tx', 'permanent', 'recreated']) tx.set(view, key, 1, ttl);
      tx.set(view, 'tx', 2, { keepTtl: true });
    });
    t.equal((await view.list()).length, 5);
    await pass(7_000);
  }
  t.strictSame(
    (await view.list()).map(({ key }) => key),
    ['permanent', 'recreated'],
  );
});

withClients('calls share one listener on their signal', async (t, { store }) => {
  const controller = new AbortController();
  const { signal } = controller;
  const view = store.values<number>('/');
  const calls = times(3, async () => {
    store.watch('k', { signal });
    const all = [
      view.get('k', { signal }),
      view.update('k', add, { signal }),
      store.lock('l', { signal }),
    ];
    await t.rejects(Promise.any(all));
  });
  t.equal(getEventListeners(signal, 'abort').length, 1);
  controller.abort();
  await calls;
});

withClients('a view leaves out locks and elections', async (t, { store }) => {
  const view = store.values('/');
  const next = readerOf(view.watch());
  await store.election('/leader').campaign('host-a');
  const list = () => store.withLock('/users/ada', () => view.list());
  t.strictSame(await store.locks.request('job', list), []);
  const { leaseId } = await store.grantLease(60, { leaseId: '1234567812345678' });
  await store.put(`/web-locks/job/shared/${leaseId}`, leaseId, { leaseId });
  await view.set(`hosts/${leaseId}`, 'a value', { leaseId });
  t.match(await next(), { value: 'a value' });
  t.strictSame([...(await readerOf(view.live())())!.entries.keys()], [`hosts/${leaseId}`]);
  await store.put(`/hosts/${leaseId}`, 'no JSON', { leaseId });
  await view.set('last', 1);
  t.match(await next(), { kind: 'delete', key: `hosts/${leaseId}` });
});

withClients('a watch reports the deletion only of a value of its view', async (t, { store }) => {
  const view = store.values('/', { onInvalid: () => undefined });
  const lock = await store.lock('/held');
  await store.put('/invalid', 'no JSON');
  const { leaseId } = await store.grantLease(60, { leaseId: '1234567812345678' });
  await store.put(`/web-locks/job/shared/${leaseId}`, leaseId, { leaseId });
  await store.put('/value', '1');
  const next = readerOf(view.watch());
  await store.revokeLease(leaseId);
  await lock.release();
  await store.put('/invalid', 'still none');
  await store.delete('/invalid');
  await view.delete('value');
  t.match(await next(), { kind: 'delete', key: 'value' });
});

withClients('a lock is independent of longer names', async (t, { store, other }) => {
  await times(3, (i) => other.lock(`/srv/app/before${i}`));
  const election = store.election('/srv/app');
  t.equal(await election.leader(), undefined);
  const lock = await store.tryLock('/srv/app');
  await times(3, (i) => other.lock(`/srv/app/after${i}`));
  t.strictSame((await election.leader())?.key, lock!.key);
  await Promise.all([
    other.withLock('/srv/app', () => t.ok(lock!.signal.aborted)),
    other.tryLock('/srv/app').then((second) => (t.equal(second, undefined), lock!.release())),
  ]);
});

withClients('many waiters hold a lock in order, with few scans', async (t, setting) => {
  const { store, other, served, overrides, pass } = setting;
  let scans = 0;
  overrides.list = (...given) => ((scans += 1), served.list(...given));
  for (const isWeb of [false, true]) {
    const holders = new Map<number, string>();
    const order: number[] = [];
    const impatient = new AbortController();
    scans = 0;
    await times(120, async (i) => {
      const client = i % 30 ? store : other;
      const mode = isWeb && i % 4 ? 'shared' : 'exclusive';
      const work = async ({ fencingRevision }: { fencingRevision: number }) => {
        holders.set(i, mode);
        if (holders.size > 1 && [...holders.values()].includes('exclusive')) t.fail('two holders');
        if (mode === 'exclusive' && order.push(fencingRevision) === 10) impatient.abort();
        await pass(order.length === 1 ? 2_000 : 20);
        holders.delete(i);
      };
      const options = i === 100 ? { signal: impatient.signal } : {};
      const held = isWeb
        ? client.locks.request('l', { ...options, mode }, work)
        : client.withLock('l', work, options);
      await (i === 100 ? t.rejects(held) : held);
    });
    t.strictSame(
      order,
      order.toSorted((a, b) => a - b),
    );
    t.ok(scans < 100, `${scans} scans`);
  }
  scans = 0;
  t.equal((await times(50, () => store.tryLock('l'))).filter(Boolean).length, 1);
  t.ok(scans < 25, `${scans} scans`);
});
