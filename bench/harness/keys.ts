/** The keys and values that the store is measured with. */
import type { Pair, StorePeer } from './peer';
import { runLoad } from './workload';

/** 256 bytes. */
export const VALUE: Uint8Array = new Uint8Array(256).fill(0x61);

const PAIRS_PER_TXN = 100;

/** The beginning of all keys of a group. */
export function groupPrefix(group: string): Uint8Array {
  return Buffer.from(`/bench/${group}/`);
}

/** The key of a group with this number. */
export function groupKey(group: string, number: number): Uint8Array {
  return Buffer.from(`/bench/${group}/${String(number).padStart(10, '0')}`);
}

/** Puts `count` pairs, 100 a transaction; their keys are the first `keys` of the group, in turn. */
export async function fillGroup(
  peer: StorePeer,
  group: string,
  { count, keys = count, value = VALUE }: { count: number; keys?: number; value?: Uint8Array },
): Promise<number> {
  const txns = Math.ceil(count / PAIRS_PER_TXN);
  const put = (txn: number): Promise<void> => {
    const pair = (_: unknown, i: number): Pair => [
      groupKey(group, (txn * PAIRS_PER_TXN + i) % keys),
      value,
    ];
    return peer.putAll(Array.from({ length: PAIRS_PER_TXN }, pair));
  };
  await runLoad(put, { inFlight: 20, requests: txns });
  return txns * PAIRS_PER_TXN;
}
