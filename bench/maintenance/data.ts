/** The keys and values of a large store. */
import { randomBytes, randomInt } from 'node:crypto';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { EtcdClient } from '../clients/etcd-client';
import { groupKey } from '../harness/keys';
import type { Pair } from '../harness/peer';
import { runLoad } from '../harness/workload';

/** With its key, a value nearly fills two of bbolt's pages. */
export const VALUE_BYTES = 8_000;

const PAIRS_PER_TXN = 100;
/** Far larger than a compressor's window, so that the values are incompressible. */
const NOISE_BYTES = 32 * 1024 * 1024;

let noise: Buffer | undefined;

/** The key with this number, and a new value. */
export function pairOf(number: number): Pair {
  return sizedPair(number, VALUE_BYTES);
}

function sizedPair(number: number, valueBytes: number): Pair {
  noise ??= randomBytes(NOISE_BYTES);
  const start = randomInt(NOISE_BYTES - valueBytes);
  return [groupKey('large', number), noise.subarray(start, start + valueBytes)];
}

/** Writes `bytes` of values in key order, and returns the number of keys. */
export async function fill(
  client: EtcdClient,
  bytes: number,
  valueBytes = VALUE_BYTES,
): Promise<number> {
  const requests = Math.ceil(bytes / valueBytes / PAIRS_PER_TXN);
  const put = (txn: number): Promise<void> => {
    const pairs = Array.from({ length: PAIRS_PER_TXN }, (_, i) =>
      sizedPair(txn * PAIRS_PER_TXN + i, valueBytes),
    );
    return waitFor('the store accepts a transaction', () => client.putAll(pairs));
  };
  await runLoad(put, { inFlight: 4, requests });
  return requests * PAIRS_PER_TXN;
}
