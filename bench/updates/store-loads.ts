/**
 * What kube-apiserver asks of its store: updates by compare-and-swap, lists at a revision, and
 * watches from a past revision. Each load needs an empty store to itself, and checks every result.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { COMPARE_TARGETS, KV } from '../../store/etcd/proto';
import type { Revision } from '../../store/kv';
import { EtcdClient } from '../clients/etcd-client';
import { groupKey, groupPrefix } from '../harness/keys';
import { CheckedWatch } from './checked-watch';

/** One kind of request to a store that has been filled for it. */
export interface StoreLoad {
  /** Rejects if its result is wrong. */
  readonly request: () => Promise<void>;
  /** Waits for the effects of all requests so far, and rejects if one is missing. */
  readonly verify?: () => Promise<void>;
  /** The size of the value that a request writes. */
  readonly valueBytes?: number;
  readonly close: () => void | Promise<void>;
}

/** Fills the store behind these client URLs. */
export type PrepareLoad = (urls: readonly string[]) => Promise<StoreLoad>;

/** The most requests in flight that every load supports. */
export const IN_FLIGHT = 50;

const GROUP = 'updates';
const PREFIX = groupPrefix(GROUP);
const STORE = { keysMax: 10_000, bytesMax: 40_000_000 };
const TXN = { keysMax: 100, bytesMax: 500_000 };
const LIST = { keys: 100, versions: 200, valueBytes: 200 };
const CATCH_UP = { keys: 1_000, valueBytes: 500 };
const NOISE_BYTES = 8_000_000;

/** Updates of random keys under one watch with previous values. */
export function updates(valueBytes: number): PrepareLoad {
  return async (urls) => {
    const count = Math.min(STORE.keysMax, STORE.bytesMax / valueBytes);
    const writer = new Writer(urls, { keys: count, valueBytes });
    await writer.putAll();
    const watch = await CheckedWatch.open(urls, PREFIX, writer.revision, {
      events: 1,
      valueBytes,
      prevKv: true,
    });
    return {
      valueBytes,
      request: () => writer.update(),
      verify: () => watch.reach(writer.revision),
      close: () => [watch, writer].forEach((each) => each.close()),
    };
  };
}

/** Lists of keys with a long history, one revision back. */
export async function pastLists(urls: readonly string[]): Promise<StoreLoad> {
  const writer = new Writer(urls, LIST);
  for (let version = 0; version < LIST.versions; version++) await writer.putAll();
  const revision = writer.revision as Revision;
  await writer.update().finally(() => writer.close());
  const client = new EtcdClient(urls);
  const range = {
    key: PREFIX,
    rangeEnd: prefixRangeEnd(PREFIX),
    revision,
  };
  return {
    request: async () => {
      const { kvs } = await client.ask(KV.range, range);
      const isWhole = kvs.every(
        ({ version, value }) => version === LIST.versions && value.length === LIST.valueBytes,
      );
      if (!isWhole || kvs.length !== LIST.keys) throw new Error('A list has wrong or missing keys');
    },
    close: () => client.close(),
  };
}

/**
 * New watches, each of which starts this many events ago. The events share few revisions: etcd
 * sends 1,000 revisions at a time, and more of them would measure its repeated passes.
 */
export function catchUps(events: number, { prevKv = false } = {}): PrepareLoad {
  return async (urls) => {
    const writer = new Writer(urls, CATCH_UP);
    await writer.putAll();
    const before = writer.revision;
    for (let i = 0; i < events / CATCH_UP.keys; i++) await writer.putAll();
    const expected = { events: TXN.keysMax, valueBytes: CATCH_UP.valueBytes, prevKv };
    return {
      request: async () => {
        const watch = await CheckedWatch.open(urls, PREFIX, before, expected);
        await watch.reach(writer.revision).finally(() => watch.close());
      },
      close: () => writer.close(),
    };
  };
}

/** Writes a fixed set of keys. Half of each value is random, so it compresses to about half. */
class Writer {
  /** The revision of the latest write. */
  revision = 0;
  readonly #client;
  readonly #valueBytes: number;
  /** Random and constant runs alternate, so each value is a view and needs no copy. */
  readonly #noise = randomBytes(NOISE_BYTES);
  /** The keys without an update in flight, whose compares must therefore succeed. */
  readonly #idle: { readonly key: Uint8Array; modRevision: number }[];

  constructor(urls: readonly string[], { keys, valueBytes }: typeof CATCH_UP) {
    this.#client = new EtcdClient(urls);
    this.#valueBytes = valueBytes;
    for (let at = 0; at + valueBytes <= NOISE_BYTES; at += valueBytes) {
      this.#noise.fill('x', at, at + valueBytes / 2);
    }
    this.#idle = Array.from({ length: keys }, (_, i) => {
      return { key: groupKey(GROUP, i), modRevision: 0 };
    });
  }

  async putAll(): Promise<void> {
    const step = Math.min(TXN.keysMax, Math.ceil(TXN.bytesMax / this.#valueBytes));
    for (let at = 0; at < this.#idle.length; at += step) {
      const some = this.#idle.slice(at, at + step);
      const success = some.map(({ key }) => ({ requestPut: { key, value: this.#newValue() } }));
      this.revision = (await this.#client.ask(KV.txn, { success })).header?.revision ?? 0;
      for (const each of some) each.modRevision = this.revision;
    }
  }

  async update(): Promise<void> {
    const [taken] = this.#idle.splice(randomInt(this.#idle.length || 1), 1);
    if (taken === undefined) throw new Error('More updates are in flight than there are keys');
    const { key, modRevision } = taken;
    const { succeeded, header } = await this.#client.ask(KV.txn, {
      compare: [{ key, target: COMPARE_TARGETS.MOD, modRevision }],
      success: [{ requestPut: { key, value: this.#newValue() } }],
      failure: [{ requestRange: { key } }],
    });
    if (!succeeded) throw new Error(`The compare of ${key.toString()} failed`);
    taken.modRevision = header?.revision ?? 0;
    this.revision = Math.max(this.revision, taken.modRevision);
    this.#idle.push(taken);
  }

  close(): void {
    this.#client.close();
  }

  #newValue(): Buffer {
    const start = randomInt(NOISE_BYTES - this.#valueBytes);
    return this.#noise.subarray(start, start + this.#valueBytes);
  }
}
