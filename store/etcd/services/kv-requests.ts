/** Requests of the service `KV` as operations of the store, with etcd's checks. */
import { NO_ID } from '../../../base/encoding/hex-id';
import type {
  Compare as StoreCompare,
  KeyRange,
  Operation,
  Revision,
  Selection,
  Txn,
} from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { checkTxn } from '../../mvcc';
import {
  COMPARE_RESULTS,
  COMPARE_TARGETS,
  SORT_ORDERS,
  SORT_TARGETS,
  type Compare,
  type DeleteRangeRequest,
  type Of,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '../proto';
import { refusal } from '../refusals';

type Range = Of<typeof RangeRequest>;
type Comparison = Of<typeof Compare>;
/** A read of a range, as a transaction has it. */
export type RangeOperation = Extract<Operation, { readonly kind: 'range' }>;

const ORDERS = new Map<number, Selection['order']>([
  [SORT_ORDERS.NONE, undefined],
  [SORT_ORDERS.ASCEND, 'ascending'],
  [SORT_ORDERS.DESCEND, 'descending'],
]);
const TARGETS = new Map<number, NonNullable<Selection['sortBy']>>([
  [SORT_TARGETS.KEY, 'key'],
  [SORT_TARGETS.VERSION, 'version'],
  [SORT_TARGETS.CREATE, 'createRevision'],
  [SORT_TARGETS.MOD, 'modRevision'],
  [SORT_TARGETS.VALUE, 'value'],
]);
const OPERATORS = new Map<number, StoreCompare['operator']>([
  [COMPARE_RESULTS.EQUAL, 'equal'],
  [COMPARE_RESULTS.GREATER, 'greater'],
  [COMPARE_RESULTS.LESS, 'less'],
  [COMPARE_RESULTS.NOT_EQUAL, 'notEqual'],
]);
const NUMBERS = new Map<number, 'version' | 'createRevision' | 'modRevision'>([
  [COMPARE_TARGETS.VERSION, 'version'],
  [COMPARE_TARGETS.CREATE, 'createRevision'],
  [COMPARE_TARGETS.MOD, 'modRevision'],
]);
/** A revision below that of every pair, since the first write makes revision 2. */
const BEFORE_ALL = 1 as Revision;

/** Converts etcd's key and exclusive range end. A single zero byte means the end of all keys. */
export function toKeyRange(
  key: Uint8Array,
  rangeEnd: Uint8Array,
): KeyRange | { readonly key: Uint8Array } {
  if (rangeEnd.length === 0) return { key };
  return { start: key, end: isEndOfAll(rangeEnd) ? undefined : rangeEnd };
}

/** Validates a `RangeRequest` and converts it to a range operation. */
export function toRangeOperation(request: Range): RangeOperation {
  requireKey(request.key);
  const selection = toSelection(request);
  return {
    kind: 'range',
    range: toKeyRange(request.key, request.rangeEnd),
    revision: Math.max(0, request.revision) as Revision,
    limit: Math.max(0, request.limit),
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    ...(selection !== undefined && { selection }),
  };
}

/** Validates a `PutRequest` and converts it to a put operation. */
export function toPut(request: Of<typeof PutRequest>): Operation {
  const { key, value, leaseId, ignoreValue, ignoreLease } = request;
  requireKey(key);
  if (ignoreValue && value.length > 0) throw refusal('valueProvided');
  if (ignoreLease && leaseId !== NO_ID) throw refusal('leaseProvided');
  return {
    kind: 'put',
    key,
    value,
    leaseId,
    withPrevious: request.prevKv,
    ...(ignoreValue && { ignoreValue }),
    ...(ignoreLease && { ignoreLease }),
  };
}

/** Validates a `DeleteRangeRequest` and converts it to a delete operation. */
export function toDeletion({ key, rangeEnd, prevKv }: Of<typeof DeleteRangeRequest>): Operation {
  requireKey(key);
  return { kind: 'deleteRange', range: toKeyRange(key, rangeEnd), withPrevious: prevKv };
}

/**
 * Validates a `TxnRequest` and converts it to a transaction. The store checks it too, but only
 * after the permissions, and in another order than etcd, so it would report another of two faults.
 */
export function toValidTxn(
  request: TxnRequest,
  operationsMax: number = STORE_LIMITS.operationsPerTxnMax,
): Txn {
  const txn = toTxn(request, operationsMax);
  const invalid = checkTxn(txn, operationsMax);
  if (invalid !== undefined) throw invalid;
  return txn;
}

function toTxn({ compare, success, failure }: TxnRequest, operationsMax: number): Txn {
  const left = operationsMax - Math.max(compare.length, success.length, failure.length);
  if (left < 0) throw refusal('tooManyOperations');
  return {
    compare: compare.map(toCompare),
    success: success.map((each) => toOperation(each, left)),
    failure: failure.map((each) => toOperation(each, left)),
  };
}

/** Whether a transaction may be served from the local state: all it has are serializable ranges. */
export function isSerializable({ success, failure }: TxnRequest): boolean {
  const operations = [...success, ...failure];
  return operations.length > 0 && operations.every((each) => each.requestRange?.serializable);
}

function toOperation(request: RequestOp, operationsMax: number): Operation {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = request;
  if (requestRange !== undefined) return toRangeOperation(requestRange);
  if (requestPut !== undefined) return toPut(requestPut);
  if (requestDeleteRange !== undefined) return toDeletion(requestDeleteRange);
  if (requestTxn !== undefined) return { kind: 'txn', txn: toTxn(requestTxn, operationsMax) };
  throw refusal('keyNotFound');
}

function toSelection(request: Range): Selection | undefined {
  const sortBy = TARGETS.get(request.sortTarget);
  if (sortBy === undefined || !ORDERS.has(request.sortOrder)) throw refusal('invalidSortOption');
  const order = ORDERS.get(request.sortOrder);
  const selection = {
    ...(sortBy !== 'key' && { sortBy }),
    ...(order !== undefined && { order }),
    ...(request.minModRevision > 0 && { minModRevision: request.minModRevision }),
    ...(request.minCreateRevision > 0 && { minCreateRevision: request.minCreateRevision }),
    // A negative minimum admits every pair, but like any bound makes a sort consider all of them.
    ...(sortBy !== 'key' &&
      Math.min(request.minModRevision, request.minCreateRevision) < 0 && {
        order: order ?? 'ascending',
      }),
    ...(request.maxModRevision !== 0 && { maxModRevision: upperBound(request.maxModRevision) }),
    ...(request.maxCreateRevision !== 0 && {
      maxCreateRevision: upperBound(request.maxCreateRevision),
    }),
  };
  return Object.keys(selection).length === 0 ? undefined : selection;
}

function upperBound(revision: Revision): Revision {
  return revision < 0 ? BEFORE_ALL : revision;
}

/** As in etcd, an unknown operator holds for any operands, and an unknown target is equal. */
function toCompare(request: Comparison): StoreCompare {
  requireKey(request.key);
  const range = toKeyRange(request.key, request.rangeEnd);
  const operator = OPERATORS.get(request.result);
  if (request.target === COMPARE_TARGETS.VALUE) {
    // A missing key still fails every comparison of its value (S24).
    if (operator === undefined) return { range, operator: 'greater', target: 'version', number: 0 };
    return { range, operator, target: 'value', value: request.value ?? new Uint8Array(0) };
  }
  if (operator === undefined) return constantCompare(range, true);
  if (request.target === COMPARE_TARGETS.LEASE) {
    return { range, operator, target: 'leaseId', leaseId: request.leaseId ?? NO_ID };
  }
  const target = NUMBERS.get(request.target);
  if (target === undefined) return constantCompare(range, operator === 'equal');
  const number = request[target] ?? 0;
  if (number >= 0) return { range, operator, target, number };
  // The store takes no negative numbers, and has none.
  return constantCompare(range, operator === 'greater' || operator === 'notEqual');
}

/** A comparison with a fixed result. It keeps the range, which the user must be allowed to read. */
function constantCompare(range: StoreCompare['range'], holds: boolean): StoreCompare {
  return {
    range,
    operator: 'less',
    target: 'version',
    number: holds ? Number.MAX_SAFE_INTEGER : 0,
  };
}

/** Rejects an empty key with etcd's specific error. The store would report `STORE_INVALID`. */
export function requireKey(key: Uint8Array): void {
  if (key.length === 0) throw refusal('keyNotProvided');
}

function isEndOfAll(end: Uint8Array): boolean {
  return end.length === 1 && end[0] === 0;
}
