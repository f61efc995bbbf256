/** The keys and values that the store is measured with. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { EtcdClient, Pair } from '../clients/etcd-client';
import { runLoad } from './workload';

/** 256 bytes. */
export const VALUE: Uint8Array = new Uint8Array(256).fill(0x61);

const PAIRS_PER_TXN = 100;
const TXNS_IN_FLIGHT = 4;

/** The beginning of all keys of a group. */
export function groupPrefix(group: string): Uint8Array {
  return Buffer.from(`/bench/${group}/`);
}

/** The key of a group with this number. */
export function groupKey(group: string, number: number): Uint8Array {
  return Buffer.from(`/bench/${group}/${String(number).padStart(10, '0')}`);
}

/** Writes `count` pairs in bulk, and repeats a rejected transaction. Returns the pairs a second. */
export async function putMany(
  client: EtcdClient,
  count: number,
  pairAt: (at: number) => Pair,
): Promise<number> {
  const put = (txn: number): Promise<void> => {
    const first = txn * PAIRS_PER_TXN;
    const length = Math.min(PAIRS_PER_TXN, count - first);
    const pairs = Array.from({ length }, (_, i) => pairAt(first + i));
    return waitFor('the store accepts a transaction', () => client.putAll(pairs));
  };
  const requests = Math.ceil(count / PAIRS_PER_TXN);
  const { seconds } = await runLoad(put, { inFlight: TXNS_IN_FLIGHT, requests });
  return count / seconds;
}
