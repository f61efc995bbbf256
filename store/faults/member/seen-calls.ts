/** Describes each call of a store, and its result, as the hub sees them. */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { optimisticDeleteTxn, optimisticPutTxn } from '../../command';
import type { RangeOrKey } from '../../key-range';
import type {
  KeyValue,
  ListOptions,
  ListResult,
  Operation,
  OperationResult,
  OptimisticResult,
  Revision,
} from '../../kv';
import type { UserStore } from '../../wire';
import type { WriteAttempt } from '../../write-id';
import type { SeenCall, SeenResult } from '../sighting';

type RangeOperation = Extract<Operation, { readonly kind: 'range' }>;

/** A call, and how to describe its result. */
export interface Described<Result> {
  readonly call: SeenCall;
  readonly attempt?: WriteAttempt | undefined;
  readonly seen: (result: Result) => SeenResult;
}

type Seen =
  | ('get' | 'list' | 'count' | 'optimisticPut' | 'optimisticDelete' | 'txn')
  | ('grantLease' | 'revokeLease' | 'keepAliveLease');

/** The pairs of a longer read are left out. */
const PAIRS_MAX = 100;

/** The methods that are seen. */
export const SEEN_CALLS: {
  readonly [Name in Seen]: (
    ...args: Parameters<UserStore[Name]>
  ) => Described<Awaited<ReturnType<UserStore[Name]>>>;
} = {
  get: (key, options) => {
    const { call, seen } = describeRead(rangeOf({ key }, options));
    return {
      call,
      seen: ({ revision, keyValue }) => seen({ revision, keyValues: pairsOf(keyValue) }),
    };
  },
  list: (range, options) => describeRead(rangeOf(range, options)),
  count: (range, options) => describeRead({ ...rangeOf(range, options), countOnly: true }),
  optimisticPut: (key, value, expected, attempt) => ({
    call: { kind: 'keys', txn: optimisticPutTxn(key, value, expected, attempt?.leaseId) },
    attempt,
    seen: (result) => seenOptimistic(result, (previous) => ({ kind: 'put', previous })),
  }),
  optimisticDelete: (key, expected, attempt) => ({
    call: { kind: 'keys', txn: optimisticDeleteTxn(key, expected) },
    attempt,
    seen: (result) =>
      seenOptimistic(result, (pair) => {
        const previous = pairsOf(pair);
        return { kind: 'deleteRange', deleted: previous.length, previous };
      }),
  }),
  txn: (txn, attempt) => ({
    call: { kind: 'keys', txn },
    attempt,
    seen: (result) => ({ kind: 'keys', result }),
  }),
  grantLease: (asked, attempt) => ({
    call: { kind: 'grant', ttlSeconds: asked },
    attempt,
    seen: ({ leaseId, ttlSeconds }) => ({ kind: 'grant', leaseId, ttlSeconds }),
  }),
  revokeLease: (leaseId, attempt) => ({
    call: { kind: 'revoke', leaseId },
    attempt,
    seen: ({ revision }) => ({ kind: 'revoke', revision }),
  }),
  keepAliveLease: (leaseId) => ({
    call: { kind: 'keep-alive', leaseId },
    seen: ({ ttlSeconds }) => ({ kind: 'keep-alive', leaseId, ttlSeconds }),
  }),
};

/** A read whose result has an `offset` has sent the pairs before that in parts. */
export function describeRead(
  operation: RangeOperation,
): Described<Partial<ListResult> & { readonly offset?: number | undefined }> {
  return {
    call: { kind: 'keys', txn: { compare: [], success: [operation], failure: [] } },
    seen: ({ revision = 0 as Revision, keyValues: all = [], more = false, count, offset = 0 }) => {
      const isShown = offset === 0 && all.length <= PAIRS_MAX;
      const keyValues = isShown ? all.map((pair) => ({ ...pair, value: EMPTY_BYTES })) : [];
      const found = {
        kind: 'range',
        keyValues,
        more,
        count: count ?? offset + all.length,
      } as const;
      return { kind: 'keys', result: { revision, succeeded: true, results: [found] } };
    },
  };
}

function rangeOf(range: RangeOrKey, options: ListOptions = {}): RangeOperation {
  const { revision = 0 as Revision, limit = 0, keysOnly = false, selection } = options;
  const wanted = { range, revision, limit, keysOnly, countOnly: false };
  return { kind: 'range', ...wanted, ...(selection && { selection }) };
}

function seenOptimistic(
  result: OptimisticResult,
  written: (previous: KeyValue | undefined) => OperationResult,
): SeenResult {
  const { revision, succeeded } = result;
  const keyValues = result.succeeded ? [] : pairsOf(result.keyValue);
  const only: OperationResult = result.succeeded
    ? written(result.previous)
    : { kind: 'range', keyValues, more: false, count: keyValues.length };
  return { kind: 'keys', result: { revision, succeeded, results: [only] } };
}

function pairsOf(keyValue: KeyValue | undefined): KeyValue[] {
  return keyValue === undefined ? [] : [keyValue];
}
