/** Groups of keys with short and long histories, and checked reads of them over etcd's API. */
import { keyAfter, prefixRangeEnd } from '../../base/encoding/bytes';
import { KV } from '../../store/etcd/proto';
import type { Revision } from '../../store/kv';
import { EtcdClient } from '../clients/etcd-client';
import { groupKey, groupPrefix, putMany } from '../harness/keys';
import { expectCount } from './subject';

/** Every key is written once, and every `step`th key `versions` times. */
export interface History {
  readonly group: string;
  readonly keys: number;
  readonly step: number;
  readonly versions: number;
}

/** A history in the store. Its old revision is the one at which half of the versions existed. */
export interface WrittenHistory extends History {
  readonly oldRevision: Revision;
  readonly oldVersion: number;
}

/** The histories that are measured. */
export const HISTORIES = {
  short: { group: 'short', keys: 5_000, step: 1, versions: 3 },
  long: { group: 'long', keys: 1_000, step: 1, versions: 50 },
  heartbeats: { group: 'heartbeats', keys: 2_000, step: 10, versions: 200 },
  deleted: { group: 'deleted', keys: 1_000, step: 1, versions: 200 },
} as const satisfies Record<string, History>;

/** With small values, the time of a read is that of finding its versions. */
export const SMALL_VALUE = new Uint8Array(100).fill(0x61);

/** Writes a history, in rounds over its keys. */
export async function writeHistory(
  urls: readonly string[],
  history: History,
): Promise<WrittenHistory> {
  const { group, keys, step, versions } = history;
  const client = new EtcdClient(urls);
  const oldVersion = Math.ceil(versions / 2);
  let oldRevision = 0;
  for (let version = 1; version <= versions; version++) {
    const stride = version === 1 ? 1 : step;
    await putMany(client, keys / stride, (at) => [groupKey(group, at * stride), SMALL_VALUE]);
    if (version === oldVersion) oldRevision = await client.revision();
  }
  client.close();
  return { ...history, oldRevision: oldRevision as Revision, oldVersion };
}

/** Writes a history and deletes its keys. Its old revision is the last one before that. */
export async function writeDeleted(
  urls: readonly string[],
  history: History,
): Promise<WrittenHistory> {
  await writeHistory(urls, history);
  const client = new EtcdClient(urls);
  const key = groupPrefix(history.group);
  const { header, deleted } = await client.ask(KV.deleteRange, {
    key,
    rangeEnd: prefixRangeEnd(key),
  });
  client.close();
  expectCount('keys', deleted, history.keys);
  const oldRevision = ((header?.revision ?? 0) - 1) as Revision;
  return { ...history, oldRevision, oldVersion: history.versions };
}

/** What a list asks for. By default all keys with their values, at the latest revision. */
interface Listing {
  readonly isOld?: boolean;
  readonly keysOnly?: boolean;
  readonly pageSize?: number;
}

/** Reads written histories, and checks the number and the versions of their keys. */
export class HistoryReader {
  readonly #client;

  constructor(urls: readonly string[]) {
    this.#client = new EtcdClient(urls);
  }

  async get(history: WrittenHistory, { isOld = false }: Listing = {}): Promise<void> {
    const { revision, version } = pointOf(history, isOld);
    const { kvs } = await this.#client.ask(KV.range, { key: groupKey(history.group, 0), revision });
    expectCount('versions', kvs[0]?.version ?? 0, version);
  }

  async count(history: WrittenHistory, { isOld = false }: Listing = {}): Promise<void> {
    const key = groupPrefix(history.group);
    const { revision } = pointOf(history, isOld);
    const request = { key, rangeEnd: prefixRangeEnd(key), revision, countOnly: true };
    expectCount('keys', (await this.#client.ask(KV.range, request)).count, history.keys);
  }

  /** As kube-apiserver does, later pages ask for the revision of the first. */
  async list(history: WrittenHistory, listing: Listing = {}): Promise<void> {
    const { isOld = false, keysOnly = false, pageSize: limit = 0 } = listing;
    const point = pointOf(history, isOld);
    let { revision } = point;
    let key = groupPrefix(history.group);
    const rangeEnd = prefixRangeEnd(key);
    let count = 0;
    for (;;) {
      const page = await this.#client.ask(KV.range, { key, rangeEnd, revision, limit, keysOnly });
      for (const { version } of page.kvs) {
        expectCount('versions', version, count++ % history.step === 0 ? point.version : 1);
      }
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) break;
      key = keyAfter(last.key);
      revision ||= page.header?.revision ?? revision;
    }
    expectCount('keys', count, history.keys);
  }

  close(): void {
    this.#client.close();
  }
}

function pointOf(history: WrittenHistory, isOld: boolean): { revision: Revision; version: number } {
  return isOld
    ? { revision: history.oldRevision, version: history.oldVersion }
    : { revision: 0 as Revision, version: history.versions };
}
