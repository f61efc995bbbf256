/** Ranges that span several store pages, under concurrent writes, compactions and reads. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine } from '../../engine';
import { openLocalStore } from '../../replica';
import { ALL_KEYS, withEtcd } from '../../test-support/etcd-member';
import { HeldMemory } from '../held-memory';
import { KV } from '../proto';

t.test('a read at the latest revision completes despite concurrent compactions', async (t) => {
  const [clock, random] = [new RealClock(), new SeededRandom('compacted')];
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  const store = local.kv;
  const list = store.list.bind(store);
  let compactions = 0;
  const { caller, address } = await withEtcd(t, { store });
  const put = (key: string): Promise<unknown> =>
    caller.ask(KV.put, { key: utf8(key), value: new Uint8Array(1024 * 1024) });
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await put(key);
  store.list = async (...asked) => {
    const page = await list(...asked);
    if (page.more && compactions < 2) {
      compactions += 1;
      await put('a');
      await store.compact(await store.currentRevision());
    }
    return page;
  };
  for (const sort_order of ['ASCEND', 'DESCEND']) {
    compactions = 0;
    const body = JSON.stringify({ key: 'AA==', range_end: 'AA==', sort_order });
    const answer = await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body });
    const { kvs } = (await answer.json()) as { readonly kvs?: readonly unknown[] };
    t.match([answer.status, compactions, kvs?.length], [200, 2, 6], sort_order);
  }
});

t.test('reads that wait for a leader do not block serializable lists', async (t) => {
  const [clock, random] = [new RealClock(), new SeededRandom('no leader')];
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  let elect = (): void => undefined;
  const leader = new Promise<void>((resolve) => (elect = resolve));
  const store = local.kv;
  const [get, list] = [store.get.bind(store), store.list.bind(store)];
  store.get = (...asked) => leader.then(() => get(...asked));
  store.list = async (range, options) => {
    if (options?.serializable !== true) await leader;
    return list(range, options);
  };
  const { caller } = await withEtcd(t, { store });
  const linearizable = Array.from({ length: 40 }, () => caller.ask(KV.range, ALL_KEYS));
  t.match(await caller.ask(KV.range, { ...ALL_KEYS, serializable: true }), { count: 0 });
  elect();
  t.equal((await Promise.all(linearizable)).length, 40);
});

t.test('a queued read is skipped if its caller has left', async (t) => {
  const memory = new HeldMemory();
  let finish = (): void => undefined;
  const busy = new Promise<void>((resolve) => (finish = resolve));
  const others = Array.from({ length: 32 }, () => memory.inTurn(new AbortController(), () => busy));
  const caller = new AbortController();
  const read = memory.inTurn(caller, () => Promise.resolve('read'));
  caller.abort(new Error('gone'));
  finish();
  await t.rejects(read, { message: 'gone' });
  await Promise.all(others);
});
