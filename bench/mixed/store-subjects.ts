/** Members of etcd or of `keelson etcd`, with the reads that are measured on them. */
import { WsNetwork } from '../../base/node';
import type { EtcdOptions } from '../../cluster-test/launch/etcd-process';
import { storeUsage } from '../../admin/usage/usage';
import { EtcdClient } from '../clients/etcd-client';
import { startEtcdMembers } from '../harness/etcd-cluster';
import { groupKey, groupPrefix } from '../harness/keys';
import { catchUps, type StoreLoad } from '../updates/store-loads';
import { HISTORIES, HistoryReader, SMALL_VALUE, writeDeleted, writeHistory } from './histories';
import type { WrittenHistory } from './histories';
import { expectCount, type MixedSubject, type Reads } from './subject';

/** Fills the store behind these client URLs. */
export type PrepareReads = (
  urls: readonly string[],
) => Promise<{ readonly reads: Reads; readonly close: () => void | Promise<void> }>;

type Written = Readonly<Record<keyof typeof HISTORIES, WrittenHistory>>;

const WRITTEN_KEYS = 1_000;
const PAGE = { pageSize: 500 } as const;
const OLD = { isOld: true } as const;
const LEASE = { txns: 10, keysPerTxn: 100, ttlSeconds: 3_600 } as const;

/** Starts and fills a store. */
export async function startStoreSubject(
  prepare: PrepareReads,
  launch: EtcdOptions,
  memberCount: number,
): Promise<MixedSubject> {
  const members = await startEtcdMembers(memberCount, launch);
  const urls = members.map(({ url }) => url);
  const { reads, close } = await prepare(urls);
  const writer = new EtcdClient(urls);
  let writes = 0;
  return {
    reads,
    write: () => writer.put(groupKey('other', writes++ % WRITTEN_KEYS), SMALL_VALUE),
    close: async () => {
      writer.close();
      await close();
      await Promise.all(members.map((member) => member.close()));
    },
  };
}

/** Reads of some of a store's keys. */
export const rangeReads: PrepareReads = async (urls) => {
  const written = await writeHistories(urls);
  const { short, long } = written;
  const lease = await leaseKeys(urls);
  const watch = await catchUps(10_000)(urls);
  const reader = new HistoryReader(urls);
  return {
    reads: {
      // First, because etcd reads every later revision too, and the writes add more.
      'a watch that catches up on 10,000 events': watch.request,
      get: () => reader.get(long),
      'get, old revision': () => reader.get(long, OLD),
      'range, long histories': () => reader.list(long),
      'keys only, long histories': () => reader.list(long, { keysOnly: true }),
      'count, short histories': () => reader.count(short),
      'pages, short histories': () => reader.list(short, PAGE),
      ...oldReads(reader, written),
      "a lease's 1,000 keys": lease.request,
    },
    close: async () => {
      for (const each of [reader, lease, watch]) await each.close();
    },
  };
};

/** Reads of all versions in a store. */
export const wholeReads: PrepareReads = async (urls) => {
  const long = await writeHistory(urls, HISTORIES.long);
  const client = new EtcdClient(urls.slice(0, 1));
  const access = {
    network: new WsNetwork({ security: { kind: 'plaintext' } }),
    endpoints: urls.map((url) => new URL(url).host),
  };
  const du = async (): Promise<void> => {
    const { total } = await storeUsage(access, { prefix: groupPrefix(long.group) });
    expectCount('versions', total.keys + total.historyVersions, long.keys * long.versions);
  };
  // etcd has no such call.
  const hasDu = await storeUsage(access, { prefix: 'none' }).then(Boolean, () => false);
  return {
    reads: {
      '`HashKV`': () => client.hashKv(),
      'a backup': () => client.snapshot(),
      ...(hasDu && { '`du` of the long histories': du }),
    },
    close: () => client.close(),
  };
};

/** The list that has most to search: long histories, far back. */
export async function oldLists(urls: readonly string[]): Promise<StoreLoad> {
  const long = await writeHistory(urls, HISTORIES.long);
  const reader = new HistoryReader(urls);
  return { request: () => reader.list(long, OLD), close: () => reader.close() };
}

async function writeHistories(urls: readonly string[]): Promise<Written> {
  // First, so that the other histories put its old revision far back.
  const deleted = await writeDeleted(urls, HISTORIES.deleted);
  const short = await writeHistory(urls, HISTORIES.short);
  const long = await writeHistory(urls, HISTORIES.long);
  const heartbeats = await writeHistory(urls, HISTORIES.heartbeats);
  return { deleted, short, long, heartbeats };
}

function oldReads(reader: HistoryReader, { deleted, short, long, heartbeats }: Written): Reads {
  return {
    'range, old revision, long histories': () => reader.list(long, OLD),
    'range, old revision, deleted keys': () => reader.list(deleted, OLD),
    'count, old revision, long histories': () => reader.count(long, OLD),
    'pages, old revision, short histories': () => reader.list(short, { ...OLD, ...PAGE }),
    'pages, old revision, long histories': () => reader.list(long, { ...OLD, ...PAGE }),
    'pages, old revision, heartbeats': () => reader.list(heartbeats, { ...OLD, ...PAGE }),
  };
}

async function leaseKeys(urls: readonly string[]): Promise<StoreLoad> {
  const { txns, keysPerTxn, ttlSeconds } = LEASE;
  const client = new EtcdClient(urls);
  const leaseId = await client.grant(ttlSeconds);
  for (let txn = 0; txn < txns; txn++) {
    const keys = Array.from({ length: keysPerTxn }, (_, i) => groupKey(`leased-${txn}`, i));
    await client.putAll(
      keys.map((key) => [key, SMALL_VALUE]),
      leaseId,
    );
  }
  return {
    request: async () => {
      expectCount('keys', (await client.leaseKeys(leaseId)).length, txns * keysPerTxn);
    },
    close: () => client.close(),
  };
}
