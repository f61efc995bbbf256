/** The findings about real clients of a store in memory, with and without their mistakes. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { hasCode } from '../../../base/error';
import type { Revision, StoreClient } from '../../store-entry';
import type { MemoryStore } from './memory-store';
import { openInMemory } from './open-in-memory';

async function found(store: MemoryStore) {
  return (await store.findings()).map(({ kind, client, key }) => `${kind} ${client} ${key}`);
}

/** Repeats a step until the store has a finding. */
async function untilFound(store: MemoryStore, step: () => Promise<unknown>) {
  while ((await store.findings()).length === 0) await step();
  return found(store);
}

t.test('a write that arrives after the loss of its lock needs a fence', async (t) => {
  for (const isFenced of [false, true]) {
    await using store = await openInMemory({});
    const a = store.connect('a');
    const b = store.connect('b');
    const lock = await a.lock('lock');
    const match = { client: 'a', prefix: 'total' };
    const fault = await store.faults.add({ match, action: 'hold' });
    const put = { kind: 'put', key: 'total', value: '1' } as const;
    const write = a.txn({ compare: isFenced ? [lock.fence] : [], success: [put] });
    const held = await fault.held();
    await store.faults.add({ match: { client: 'a' }, action: 'expire-lease' });
    await b.lock('lock');
    await b.put('total', '2');
    await held.release();
    await write;
    t.strictSame(await found(store), isFenced ? [] : ['write-without-lock a total']);
  }
});

/** Lists and watches until a fault has compacted the watch's history. Returns the list's revision. */
async function loseHistory(store: MemoryStore, client: StoreClient): Promise<number> {
  const { revision } = await client.list({ prefix: 'jobs/' });
  for (const key of ['jobs/1', 'jobs/2', 'jobs/3']) await store.put(key, '');
  await store.faults.add({ action: 'compact' });
  await t.rejects(follow(client, revision + 1), { code: 'STORE_COMPACTED' });
  return revision;
}

async function follow(client: StoreClient, start: number): Promise<void> {
  for await (const event of client
    .watch({ prefix: 'jobs/' }, { startRevision: start as Revision })
    .events()) {
    await client.put('seen', event.keyValue.key);
  }
}

t.test('a watch that resumes from now has a gap', async (t) => {
  await using store = await openInMemory({});
  const client = store.connect('a');
  await loseHistory(store, client);
  follow(client, 0).catch(() => undefined);
  const step = () => store.put('jobs/4', '').then(() => sleep(50));
  t.strictSame(await untilFound(store, step), ['watch-gap a jobs/']);
});

t.test('a compacted revision stays compacted', async (t) => {
  await using store = await openInMemory({});
  const client = store.connect('a');
  const revision = await loseHistory(store, client);
  const step = () => follow(client, revision + 1).catch(() => undefined);
  t.strictSame(await untilFound(store, step), ['compacted-watch-repeated a jobs/']);
});

t.test('a retry after a lost response must use the same key', async (t) => {
  for (const second of ['orders/1', 'orders/2']) {
    await using store = await openInMemory({});
    await store.faults.add({ action: 'commit-then-timeout', times: 1 });
    await t.rejects(store.put('orders/1', 'two apples'), { code: 'STORE_TIMEOUT' });
    await store.put(second, 'two apples');
    t.strictSame(
      await found(store),
      second === 'orders/1' ? [] : [`repeated-write main ${second}`],
    );
  }
});

t.test('a retry that overtakes a held response withdraws no finding', async (t) => {
  await using store = await openInMemory({});
  const fault = await store.faults.add({ action: 'commit-then-hold', times: 1 });
  const first = store.put('orders/1', 'two apples');
  const held = await fault.held();
  await store.put('orders/2', 'two apples');
  await held.release();
  await first;
  await store.faults.add({ action: 'commit-then-timeout', times: 1 });
  await store.put('orders/3', 'three pears').catch(() => store.put('orders/4', 'three pears'));
  t.strictSame(await found(store), ['repeated-write main orders/4']);
});

t.test('an update that is repeated after a lost response inserts twice', async (t) => {
  await using store = await openInMemory({});
  const lists = store.values<string[]>('lists/');
  await store.faults.add({ action: 'commit-then-timeout', times: 1 });
  const append = () => lists.update('a', (list = []) => [...list, 'order-17']);
  await append().catch(append);
  t.strictSame(await found(store), ['repeated-write main lists/a']);
});

t.test('one loop retries without a pause, but many workers and the library pause', async (t) => {
  await using store = await openInMemory({});
  const client = store.connect('workers');
  const fault = await store.faults.add({ action: 'error' });
  const signal = AbortSignal.timeout(700);
  const work = async (i: number) => {
    while (!signal.aborted) await client.get('n').catch(() => sleep(20 + (i % 7)));
  };
  const lock = () => client.lock('lock', { signal }).catch((error: unknown) => error);
  await Promise.all(Array.from({ length: 50 }, (_, i) => [work(i), lock()]).flat());
  t.ok((await fault.fired()) >= 100);
  t.strictSame(await found(store), []);
  const step = () => store.get('n').catch((error: unknown) => hasCode(error, 'STORE_OVERLOADED'));
  t.strictSame(await untilFound(store, step), ['retry-without-pause main n']);
});
