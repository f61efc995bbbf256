/** The scenes of all three interfaces of the store. */
import { prefixRangeEnd } from '../../../../base/encoding/bytes';
import { NO_ID } from '../../../../base/encoding/hex-id';
import type { KeyRange, Operation, Revision, TxnResult } from '../../../../store/kv';
import { groupKey, groupPrefix } from '../../../harness/keys';
import { runLoad } from '../../../harness/workload';
import { constant, consuming, expectCount, linear, times, type Job, type Scene } from '../scene';
import { TTL_SECONDS, type Store } from '../subjects/store';
import { queueScene } from './queue';

const VALUE = new Uint8Array(100).fill(0x61);
const KEYS_PER_TXN = 100;
const KEY = groupKey('keys', 0);
const ALL = rangeOf('keys');
const LEASE_ID = '00000000000000aa';
const FIRST_WRITE = 2 as Revision;

function rangeOf(group: string): KeyRange {
  return { start: groupPrefix(group), end: prefixRangeEnd(groupPrefix(group)) };
}

function put(
  { kv }: Store,
  keys: readonly Uint8Array[],
  { value = VALUE, leaseId = NO_ID } = {},
): Promise<TxnResult> {
  const toPut = (key: Uint8Array): Operation => {
    return { kind: 'put', key, value, leaseId, withPrevious: false };
  };
  return kv.txn({ compare: [], success: keys.map(toPut), failure: [] });
}

/** Adds the key with this index, and others with it, so that a scene grows quickly. */
export async function addKey(store: Store, index: number, leaseId = NO_ID): Promise<void> {
  if (index % KEYS_PER_TXN !== 0 && index !== 1) return;
  // The scene starts with one key.
  const count = index === 0 ? 1 : KEYS_PER_TXN - (index % KEYS_PER_TXN);
  const keys = times(count, (i) => groupKey('keys', index + i));
  await put(store, keys, { leaseId });
}

async function addKeys(store: Store, count: number, leaseId = NO_ID): Promise<void> {
  await runLoad((index) => addKey(store, index, leaseId), { requests: count, inFlight: 8 });
}

async function readPages({ kv }: Store, size: number): Promise<void> {
  let count = 0;
  for (let more = true; more;) {
    const page = await kv.list({ ...ALL, start: groupKey('keys', count) }, { limit: 500 });
    count += page.keyValues.length;
    more = page.more;
  }
  expectCount(count, size);
}

/** Opens a watch, runs `write`, and ends the watch after so many events. */
async function receive(
  store: Store,
  count: number,
  { startRevision, write }: { startRevision?: Revision; write?: () => Promise<unknown> },
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  let missing = count;
  const onEvents = (events: number): void => {
    if ((missing -= events) <= 0) resolve(undefined);
  };
  const close = await store.watch(ALL, onEvents, startRevision);
  await write?.();
  await promise;
  close();
}

const ignore = (): void => undefined;
const get: Job<Store> = constant(({ kv }) => kv.get(KEY));
const overwrite: Job<Store> = constant((store) => put(store, [KEY]));
const restart: Job<Store> = linear((store) => store.restart());
const watchOnce: Job<Store> = constant((store) =>
  receive(store, 1, { write: () => put(store, [KEY]) }),
);

/** Keys, history, leases, watches, locks and transactions. */
export const STORE_SCENES: readonly Scene<Store>[] = [
  {
    things: 'keys',
    size: 3_700,
    add: (store, index) => addKey(store, index),
    jobs: {
      get,
      put: overwrite,
      count: constant(async ({ kv }, size) => expectCount((await kv.count(ALL)).count, size)),
      'list the first 20': constant(({ kv }) => kv.list(ALL, { limit: 20 })),
      'list all in pages': linear(readPages),
      'list the 20 newest': linear(({ kv }) =>
        kv.list(ALL, { limit: 20, selection: { sortBy: 'modRevision', order: 'descending' } }),
      ),
      restart,
    },
  },
  {
    things: 'keys to remove',
    size: 1_700,
    jobs: {
      'delete the prefix under a watch, and compact': consuming(async (store, size) => {
        await addKeys(store, size);
        const success = [{ kind: 'deleteRange', range: ALL, withPrevious: false }] as const;
        const write = (): Promise<unknown> => store.kv.txn({ compare: [], success, failure: [] });
        return async () => {
          await receive(store, size, { write });
          await store.kv.compact(await store.kv.currentRevision());
        };
      }),
      'revoke their lease': consuming(async (store, size) => {
        const { leaseId } = await store.kv.grantLease(TTL_SECONDS);
        await addKeys(store, size, leaseId);
        return () => store.kv.revokeLease(leaseId);
      }),
    },
  },
  {
    things: 'versions of a key',
    size: 10_000,
    isOptimized: true,
    add: (store) => put(store, [KEY]),
    jobs: {
      get,
      'get the oldest': constant(({ kv }) => kv.get(KEY, { revision: FIRST_WRITE })),
      'list a past revision': constant(({ kv }, size) =>
        kv.list(ALL, { revision: (FIRST_WRITE + (size >> 1)) as Revision }),
      ),
      'watch from the oldest': linear((store, size) =>
        receive(store, size, { startRevision: FIRST_WRITE }),
      ),
      put: overwrite,
      restart,
    },
  },
  {
    things: 'leases',
    size: 1_100,
    setUp: ({ kv }) => kv.grantLease(TTL_SECONDS, { leaseId: LEASE_ID }),
    add: ({ kv }) => kv.grantLease(TTL_SECONDS),
    jobs: {
      renew: constant(({ kv }) => kv.keepAliveLease(LEASE_ID)),
      'grant and revoke': constant(async ({ kv }) =>
        kv.revokeLease((await kv.grantLease(TTL_SECONDS)).leaseId),
      ),
      list: linear(({ kv }) => kv.leaseList()),
    },
  },
  {
    things: 'keys of a lease',
    size: 2_300,
    setUp: ({ kv }) => kv.grantLease(TTL_SECONDS, { leaseId: LEASE_ID }),
    add: (store, index) => addKey(store, index, LEASE_ID),
    jobs: {
      put: constant((store) => put(store, [KEY], { leaseId: LEASE_ID })),
      list: linear(async ({ kv }, size) => {
        expectCount((await kv.leaseTimeToLive(LEASE_ID, { withKeys: true })).keys.length, size);
      }),
    },
  },
  {
    things: 'watches of other keys',
    size: 1_100,
    add: (store, index) => store.watch({ key: groupKey('other', index) }, ignore),
    jobs: { put: overwrite, 'watch a put': watchOnce },
  },
  {
    things: 'watches of other prefixes',
    size: 1_100,
    add: (store, index) => store.watch(rangeOf(`other${index}`), ignore),
    jobs: { put: overwrite, 'watch a put': watchOnce },
  },
  {
    things: 'watches of one key',
    size: 170,
    add: (store) => store.watch({ key: KEY }, ignore),
    jobs: { put: linear((store) => put(store, [KEY])) },
  },
  queueScene('waiters of a lock', '/queue/', (store) => store.lock('/queue')),
  {
    things: 'operations or 10 kB',
    size: 12,
    jobs: {
      'a transaction': linear((store, size) => {
        const keys = times(size, (i) => groupKey('keys', i));
        return put(store, keys);
      }),
      'put and get a value': linear(async (store, size) => {
        await put(store, [KEY], { value: new Uint8Array(size * 10_000) });
        await store.kv.get(KEY);
      }),
    },
  },
];
