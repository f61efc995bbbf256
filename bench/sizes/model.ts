/** The contents of a large store. */
import { createCipheriv } from 'node:crypto';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { KV } from '../../store/etcd/proto';
import type { EtcdClient } from '../clients/etcd-client';
import { groupKey } from '../harness/keys';
import { runLoad } from '../harness/workload';
import { VALUE_BYTES } from '../maintenance/data';

const PAIRS_PER_TXN = 100;
const SMALL_BYTES = 100;
/** Far larger than a compressor's window, so that the values are incompressible. */
const NOISE_BYTES = 32 * 1024 * 1024;
const PREFIX = Buffer.from('/bench/large/');
/** The range of all its keys. */
export const ALL_KEYS = { key: PREFIX, rangeEnd: prefixRangeEnd(PREFIX) as Uint8Array } as const;

let noise: Buffer | undefined;

export function keyOf(number: number): Uint8Array {
  return groupKey('large', number);
}

/** A key's value after so many updates. It begins with both numbers. */
export function valueOf(number: number, updates: number, bytes = VALUE_BYTES): Buffer {
  const zeros = Buffer.alloc(16);
  noise ??= createCipheriv('aes-128-ctr', zeros, zeros).update(Buffer.alloc(NOISE_BYTES));
  const hash = (Math.imul(number, 2_654_435_761) + Math.imul(updates, 40_503)) >>> 0;
  const start = hash % (NOISE_BYTES - VALUE_BYTES);
  const value = Buffer.from(noise.subarray(start, start + bytes));
  value.writeUInt32BE(number, 0);
  value.writeUInt32BE(updates, 4);
  return value;
}

/** How many keys a store of this size has. */
export function keysOf(bytes: number): number {
  return Math.ceil(bytes / VALUE_BYTES / PAIRS_PER_TXN) * PAIRS_PER_TXN;
}

/** Writes the keys in order, unless an earlier run has. */
export async function fill(client: EtcdClient, keys: number, isSmall = false): Promise<void> {
  const last = await client.ask(KV.range, { key: keyOf(keys - 1) });
  if (keys === 0 || last.kvs.length > 0) return;
  await putMany(client, keys, isSmall, (at) => at);
}

/** Writes `count` keys in transactions, four at a time. `numberOf` names the key of each write. */
export async function putMany(
  client: EtcdClient,
  count: number,
  isSmall: boolean,
  numberOf: (at: number) => number,
): Promise<void> {
  const put = (txn: number): Promise<void> => {
    const length = Math.min(PAIRS_PER_TXN, count - txn * PAIRS_PER_TXN);
    const pairs = Array.from({ length }, (_, i) => {
      const number = numberOf(txn * PAIRS_PER_TXN + i);
      return [keyOf(number), valueOf(number, 0, isSmall ? SMALL_BYTES : VALUE_BYTES)] as const;
    });
    return waitFor('the store accepts a transaction', () => client.putAll(pairs));
  };
  await runLoad(put, { inFlight: 4, requests: Math.ceil(count / PAIRS_PER_TXN) });
}
