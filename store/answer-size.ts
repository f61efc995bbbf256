/** Estimates the size of a response before it is encoded, the same way for every protocol. */
import type { KeyValue, TxnResult } from './kv';

/** Allowance for a pair's revisions, lengths and framing. */
export const PAIR_OVERHEAD_BYTES = 64;

/** The estimated encoded size of a pair; 0 for undefined. */
export function pairBytes(pair: KeyValue | undefined): number {
  return pair === undefined ? 0 : pair.key.length + pair.value.length + PAIR_OVERHEAD_BYTES;
}

/**
 * The estimated size of a transaction's response. A pair that several operations return is in
 * memory once, but counts each time. Counting stops after the operation that exceeds `bytesMax`.
 */
export function txnAnswerBytes({ results }: Pick<TxnResult, 'results'>, bytesMax: number): number {
  let bytes = 0;
  for (const result of results) {
    if (bytes > bytesMax) return bytes;
    if (result.kind === 'txn') bytes += txnAnswerBytes(result.result, bytesMax - bytes);
    else if (result.kind === 'put') bytes += pairBytes(result.previous);
    else {
      const pairs = result.kind === 'range' ? result.keyValues : result.previous;
      for (const pair of pairs) bytes += pairBytes(pair);
    }
  }
  return bytes;
}
