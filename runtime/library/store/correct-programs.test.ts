/** Correct programs under random faults get no finding. `KEELSON_SEEDS=from..to` chooses seeds. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { isStoreError } from '../../../store/errors';
import type { Revision, StoreClient, StoreFaultSpec } from '../../store-entry';
import { openInMemory } from './open-in-memory';

const [FIRST = 1, LAST = isLongRun ? 20 : 1] =
  process.env['KEELSON_SEEDS']?.split('..').map(Number) ?? [];
const FAULTS = 80;
const COPIES = ['copy-1', 'copy-2', 'copy-3'];

interface Copy {
  readonly store: StoreClient;
  readonly name: string;
  readonly signal: AbortSignal;
  readonly newId: () => string;
}

/** Each is run again and again, with a pause, whether it fails or not. */
const PROGRAMS: Record<string, (copy: Copy) => Promise<unknown>> = {
  heartbeat: ({ store, name }) => store.put(`alive/${name}`, 'still running'),
  counter: ({ store }) => store.values<number>('count/').update('n', (n = 0) => n + 1),
  submit: async ({ store, newId }) => {
    const id = newId();
    const create = () => store.optimisticPut(`jobs/${id}`, `job number ${id}`, 0);
    await create().catch(create);
  },
  append: async ({ store, newId }) => {
    const lists = store.values<string[]>('lists/');
    const id = newId();
    const add = () => lists.update('a', (all = []) => (all.includes(id) ? all : [...all, id]));
    await add().catch(add);
  },
  lock: async ({ store, name, signal, newId }) => {
    await using lock = await store.lock('lock', { signal });
    await store.put(`alive/${name}`, 'still running');
    await store.values('guarded/').set('total', newId(), { fence: lock.fence });
  },
  webLock: ({ store, signal, newId }) =>
    store.locks.request('web', { signal }, ({ fence }) =>
      store.values('guarded/').set('web', newId(), { fence }),
    ),
  election: async ({ store, name, signal }) => {
    await using leadership = await store.election('leader').campaign(name, { signal });
    await store.put(`role/${name}`, 'leader');
    await sleep(50);
    await leadership.proclaim(name).finally(() => store.put(`role/${name}`, 'follower'));
  },
  observe: ({ store, signal }) => Array.fromAsync(store.election('leader').observe({ signal })),
  live: ({ store, signal }) => Array.fromAsync(store.values('count/').live({ signal })),
  feed: ({ store, signal }) =>
    Array.fromAsync(store.values('guarded/').live({ signal, key: 'total' })),
  listThenWatch: async ({ store, signal }) => {
    const startRevision = ((await store.list({ prefix: 'jobs/' })).revision + 1) as Revision;
    await Array.fromAsync(store.watch({ prefix: 'jobs/' }, { startRevision, signal }));
  },
  watchThenList: async ({ store, signal }) => {
    await using watch = store.watch({ prefix: 'alive/' }, { signal });
    await store.list({ prefix: 'alive/' });
    await Array.fromAsync(watch);
  },
};

function randomFault(random: Random): StoreFaultSpec {
  const match = { client: random.pick(COPIES) };
  return random.pick<StoreFaultSpec>([
    { match, action: 'error' },
    { match, action: 'timeout', times: 5 },
    { match, action: 'commit-then-timeout', times: 5 },
    { match, action: 'hold', times: 5 },
    { match, action: 'commit-then-hold', times: 5 },
    { match, action: 'watch-close', times: 5 },
    { match, action: 'watch-expire', ms: 10, times: 5 },
    { match, action: 'watch-silence' },
    { match, action: 'expire-lease' },
    { action: 'compact' },
  ]);
}

async function keepRunning(program: (copy: Copy) => Promise<unknown>, copy: Copy) {
  while (!copy.signal.aborted) {
    await program(copy).catch((error: unknown) => {
      if (!isStoreError(error) && !copy.signal.aborted) throw error;
    });
    await sleep(40);
  }
}

for (let seed = FIRST; seed <= LAST; seed++) {
  void t.test(`seed ${seed}`, async (t) => {
    const random = new SeededRandom(String(seed));
    await using store = await openInMemory({});
    let lastId = 0;
    const newId = () => `order-${String(++lastId).padStart(6, '0')}`;
    const running: Promise<void>[] = [];
    const start = (name: string) => {
      const killed = new AbortController();
      const copy = { store: store.connect(name), name, signal: killed.signal, newId };
      running.push(...Object.values(PROGRAMS).map((program) => keepRunning(program, copy)));
      return () => {
        killed.abort();
        copy.store.close();
      };
    };
    const kills = new Map(COPIES.map((name) => [name, start(name)]));
    const findings = [];
    for (let i = 0; i < FAULTS; i++) {
      const fault = await store.faults.add(randomFault(random));
      await sleep(random.below(80));
      if (random.below(15) === 0) {
        const name = random.pick(COPIES);
        kills.get(name)?.();
        kills.set(name, start(name));
      }
      await fault.remove();
      findings.push(...(await store.findings()));
    }
    for (const kill of kills.values()) kill();
    await Promise.all(running);
    t.strictSame(findings.slice(0, 3), []);
    t.ok((await store.requests({ faulted: true })).length > 0, 'faults have hit requests');
    t.ok((await store.count({ prefix: 'guarded/' })).count > 0, 'locks were held');
  });
}
