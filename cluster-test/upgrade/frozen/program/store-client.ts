/** Reads and writes a store through the calls that every release of `openStore` has. */
import type { Revision, StoreClient } from '../../../../runtime/store-entry';
import type { Change, Reader, StoredLease, Version } from '../listing';
import type { Writer } from '../writes';

const ALL_KEYS = { prefix: '' };

/** A {@link Writer} on a client. */
export function writerOf(store: StoreClient): Writer {
  return {
    async put(key, value, leaseId) {
      return (await store.put(key, value, leaseId === undefined ? {} : { leaseId })).revision;
    },
    async putAll(keys, value) {
      await store.txn({ success: keys.map((key) => ({ kind: 'put', key, value })) });
    },
    async deletePrefix(prefix) {
      await store.delete({ prefix });
    },
    async grant(ttlSeconds) {
      return (await store.grantLease(ttlSeconds)).leaseId;
    },
    async revoke(leaseId) {
      await store.revokeLease(leaseId);
    },
    async compact(revision) {
      await store.compact(revision);
    },
  };
}

/** A {@link Reader} on a client. */
export function readerOf(store: StoreClient): Reader {
  return {
    revision: () => store.currentRevision(),
    list: (revision) => list(store, revision as Revision),
    changes: (first, last) => changes(store, first as Revision, last),
    leases: () => leases(store),
    users: () => Promise.resolve([]),
  };
}

async function list(store: StoreClient, revision: Revision): Promise<Version[] | undefined> {
  try {
    return [...(await store.list(ALL_KEYS, { revision })).keyValues];
  } catch (error) {
    if ((error as { code?: string }).code === 'STORE_COMPACTED') return undefined;
    throw error;
  }
}

async function changes(store: StoreClient, first: Revision, last: number): Promise<Change[]> {
  const all: Change[] = [];
  for await (const batch of store.watch(ALL_KEYS, { startRevision: first })) {
    if (batch.kind === 'events') all.push(...batch.events);
    if (all.at(-1)?.keyValue.modRevision === last) break;
  }
  return all;
}

async function leases(store: StoreClient): Promise<StoredLease[]> {
  const all: StoredLease[] = [];
  for (const leaseId of (await store.leaseList()).leaseIds) {
    const { ttlSeconds, keys } = await store.leaseTimeToLive(leaseId, { withKeys: true });
    all.push({ leaseId, ttlSeconds: ttlSeconds, keys });
  }
  return all;
}
