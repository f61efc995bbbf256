/**
 * Splits a large result of a transaction, or the keys of a lease, into parts, and joins them again.
 * The parts carry the pairs or keys. The response follows them, and has everything else.
 */
import { pairBytes, txnAnswerBytes } from '../answer-size';
import type { KeyValue, OperationResult, TxnResult } from '../kv';
import { listedBytes } from '../lease';
import type { ServerBody } from './messages';

/** A larger result is split. One pair may exceed it. */
export const PART_BYTES = 512 * 1024;

/** One part, as a message. */
export type ResultPart = Extract<ServerBody, { readonly kind: 'resultPart' }>;

/** A response as it is sent. Its parts share their pairs and keys with the result. */
export interface SplitResult {
  readonly parts: readonly { readonly part: ResultPart; readonly bytes: number }[];
  readonly response: ServerBody;
}

/** The result of an operation that is not a transaction. */
type Leaf = Exclude<OperationResult, { readonly kind: 'txn' }>;

const EMPTY_PART: ResultPart = { kind: 'resultPart', operation: 0, keyValues: [], keys: [] };

/** Undefined for a response that is sent whole. */
export function splitResult(body: ServerBody): SplitResult | undefined {
  if (body.kind === 'leaseTimeToLive') {
    const runs = runsOf(body.lease.keys, listedBytes);
    if (runs.length <= 1) return undefined;
    const parts = runs.map(({ items, bytes }) => ({ part: { ...EMPTY_PART, keys: items }, bytes }));
    return { parts, response: { ...body, lease: { ...body.lease, keys: [] } } };
  }
  if (body.kind !== 'txn' || txnAnswerBytes(body.result, PART_BYTES) <= PART_BYTES)
    return undefined;
  const parts: SplitResult['parts'][number][] = [];
  const result = mapLeaves(body.result, (leaf, operation) => {
    for (const { items, bytes } of runsOf(pairsOf(leaf), pairBytes)) {
      parts.push({ part: { ...EMPTY_PART, operation, keyValues: items }, bytes });
    }
    return withPairs(leaf, []);
  });
  return { parts, response: { ...body, result } };
}

/** The inverse of {@link splitResult}. Throws a `RangeError` if the parts are of another result. */
export function joinResult(parts: readonly ResultPart[], response: ServerBody): ServerBody {
  if (response.kind === 'leaseTimeToLive') {
    return { ...response, lease: { ...response.lease, keys: parts.flatMap(({ keys }) => keys) } };
  }
  if (response.kind !== 'txn') throw new RangeError(`a ${response.kind} response has parts`);
  let next = 0;
  const result = mapLeaves(response.result, (leaf, operation) => {
    const first = next;
    while (parts[next]?.operation === operation) next += 1;
    const pairs = parts.slice(first, next).flatMap(({ keyValues }) => keyValues);
    return withPairs(leaf, pairs);
  });
  if (next < parts.length) throw new RangeError('a part of a result belongs to no operation');
  return { ...response, result };
}

/** Cuts a list into runs of at most {@link PART_BYTES}, or of one item. */
function runsOf<Item>(
  all: readonly Item[],
  bytesOf: (item: Item) => number,
): { items: Item[]; bytes: number }[] {
  const runs: { items: Item[]; bytes: number }[] = [];
  for (const item of all) {
    const bytes = bytesOf(item);
    const last = runs.at(-1);
    if (last === undefined || last.bytes + bytes > PART_BYTES) runs.push({ items: [item], bytes });
    else {
      last.items.push(item);
      last.bytes += bytes;
    }
  }
  return runs;
}

/** Replaces each leaf. Leaves are numbered from 0, in the order in which their operations ran. */
function mapLeaves(whole: TxnResult, replace: (leaf: Leaf, operation: number) => Leaf): TxnResult {
  let leaves = 0;
  const map = (txn: TxnResult): TxnResult => ({
    ...txn,
    results: txn.results.map((each) =>
      each.kind === 'txn' ? { ...each, result: map(each.result) } : replace(each, leaves++),
    ),
  });
  return map(whole);
}

function pairsOf(leaf: Leaf): readonly KeyValue[] {
  if (leaf.kind === 'put') return leaf.previous === undefined ? [] : [leaf.previous];
  return leaf.kind === 'range' ? leaf.keyValues : leaf.previous;
}

function withPairs(leaf: Leaf, pairs: readonly KeyValue[]): Leaf {
  if (leaf.kind === 'put') return { ...leaf, previous: pairs[0] };
  return leaf.kind === 'range' ? { ...leaf, keyValues: pairs } : { ...leaf, previous: pairs };
}
