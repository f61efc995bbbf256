/** Converts the store's operations to etcd's messages, and etcd's responses to results. */
import { copyBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import type {
  Compare as StoreCompare,
  KeyRange,
  KeyValue as StoredPair,
  Operation,
  OperationResult,
  Revision,
  Selection,
  Txn,
  TxnResult,
  WatchEvent,
} from '../../kv';
import {
  COMPARE_RESULTS,
  COMPARE_TARGETS,
  EVENT_TYPES,
  SORT_ORDERS,
  SORT_TARGETS,
  type Compare,
  type Event,
  type Given,
  type KeyValue,
  type KV,
  type Of,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from '../proto';

type RangeOrKey = KeyRange | { readonly key: Uint8Array };
type RangeResponse = Of<(typeof KV.range)['response']>;

/** The lowest key. As a range end, it means the end of the keyspace. */
const ZERO = Uint8Array.of(0);
const ORDERS = { ascending: SORT_ORDERS.ASCEND, descending: SORT_ORDERS.DESCEND } as const;
const TARGETS = {
  key: SORT_TARGETS.KEY,
  version: SORT_TARGETS.VERSION,
  createRevision: SORT_TARGETS.CREATE,
  modRevision: SORT_TARGETS.MOD,
  value: SORT_TARGETS.VALUE,
} as const;
const COMPARED = {
  version: COMPARE_TARGETS.VERSION,
  createRevision: COMPARE_TARGETS.CREATE,
  modRevision: COMPARE_TARGETS.MOD,
  value: COMPARE_TARGETS.VALUE,
  leaseId: COMPARE_TARGETS.LEASE,
} as const;
const RESULTS = {
  equal: COMPARE_RESULTS.EQUAL,
  notEqual: COMPARE_RESULTS.NOT_EQUAL,
  greater: COMPARE_RESULTS.GREATER,
  less: COMPARE_RESULTS.LESS,
} as const;

/** Converts a key or range to etcd's `key` and `rangeEnd`. */
export function keysOf(range: RangeOrKey): { key: Uint8Array; rangeEnd?: Uint8Array } {
  if ('key' in range) return { key: range.key };
  const { start, end = ZERO } = range;
  return { key: start.length === 0 ? ZERO : start, rangeEnd: end };
}

/** Converts a selection to the sort and revision fields of a `RangeRequest`. */
export function selectionOf({ sortBy = 'key', order, ...bounds }: Selection = {}) {
  const sortOrder = order === undefined ? SORT_ORDERS.NONE : ORDERS[order];
  return { ...bounds, sortOrder, sortTarget: TARGETS[sortBy] };
}

/** Converts a transaction to a `TxnRequest`. */
export function txnRequest({ compare, success, failure }: Txn): Given<TxnRequest> {
  return {
    compare: compare.map(compareOf),
    success: success.map(requestOf),
    failure: failure.map(requestOf),
  };
}

function compareOf(compare: StoreCompare): Given<Of<typeof Compare>> {
  const { range, operator, target } = compare;
  const common = { ...keysOf(range), result: RESULTS[operator], target: COMPARED[target] };
  switch (compare.target) {
    case 'value':
      return { ...common, value: compare.value };
    case 'leaseId':
      return { ...common, leaseId: compare.leaseId };
    default:
      return { ...common, [compare.target]: compare.number };
  }
}

function requestOf(operation: Operation): Given<RequestOp> {
  switch (operation.kind) {
    case 'put': {
      const { key, value, leaseId, withPrevious, ignoreValue, ignoreLease } = operation;
      const put = { key, value, leaseId, prevKv: withPrevious, ignoreValue, ignoreLease };
      return { requestPut: put };
    }
    case 'deleteRange': {
      const { range, withPrevious } = operation;
      return { requestDeleteRange: { ...keysOf(range), prevKv: withPrevious } };
    }
    case 'range': {
      const { range, revision, limit, keysOnly, countOnly, selection } = operation;
      return {
        requestRange: {
          ...keysOf(range),
          revision,
          limit,
          keysOnly,
          countOnly,
          ...selectionOf(selection),
        },
      };
    }
    case 'txn':
      return { requestTxn: txnRequest(operation.txn) };
  }
}

/** Converts a `TxnResponse` to the store's result. */
export function txnResult({ header, succeeded, responses }: TxnResponse): TxnResult {
  return { revision: revisionOf(header), succeeded, results: responses.map(resultOf) };
}

function resultOf(response: ResponseOp): OperationResult {
  const { responsePut, responseDeleteRange, responseRange, responseTxn } = response;
  if (responsePut !== undefined) {
    return { kind: 'put', previous: optionalPair(responsePut.prevKv) };
  }
  if (responseDeleteRange !== undefined) {
    const { deleted, prevKvs } = responseDeleteRange;
    return { kind: 'deleteRange', deleted, previous: prevKvs.map(pairOf) };
  }
  if (responseRange !== undefined) return { kind: 'range', ...rangeResult(responseRange) };
  if (responseTxn !== undefined) return { kind: 'txn', result: txnResult(responseTxn) };
  throw new RangeError('Invalid etcd response: unknown operation type');
}

/** Converts a `RangeResponse` to the store's pairs, `more` and count. */
export function rangeResult({ kvs, more, count }: RangeResponse): {
  readonly keyValues: readonly StoredPair[];
  readonly more: boolean;
  readonly count: number;
} {
  return { keyValues: kvs.map(pairOf), more, count };
}

/** The store's current revision from a response header; 0 without one. */
export function revisionOf(header: Of<typeof ResponseHeader> | undefined): Revision {
  return header?.revision ?? (0 as Revision);
}

/** Converts an etcd watch event to the store's. */
export function eventOf({ type, kv, prevKv }: Of<typeof Event>): WatchEvent {
  if (kv === undefined) throw new RangeError('Invalid etcd watch event: no key');
  const kind = type === EVENT_TYPES.DELETE ? 'delete' : 'put';
  return { kind, keyValue: pairOf(kv), previous: optionalPair(prevKv) };
}

function optionalPair(pair: Of<typeof KeyValue> | undefined): StoredPair | undefined {
  return pair === undefined ? undefined : pairOf(pair);
}

/** Copies the bytes, so that a cached pair does not retain the whole response (R94). */
function pairOf(pair: Of<typeof KeyValue>): StoredPair {
  const { key, value } = pair;
  return {
    ...pair,
    key: copyBytes(key),
    value: value.length === 0 ? EMPTY_BYTES : copyBytes(value),
  };
}
