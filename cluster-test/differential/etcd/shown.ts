/**
 * Formats responses as comparable text: only what both stores must agree on, without ids, members
 * or hashes. A rejection by either store is shown as etcd's code and message.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import {
  isStoreError,
  type KeyValue,
  type Operation,
  type OperationResult,
  type StoreErrorCode,
  type WatchEvent,
} from '../../../store';
import { EtcdRefusal } from './grpc-subject';
import type { Answered, LeaseLeft, WatchEnd } from './subject';

/** etcd's equivalents of the store's errors. `STORE_INVALID` has several, chosen by message. */
const REFUSALS: readonly (readonly [StoreErrorCode, RegExp, code: number, text: string])[] = [
  ['STORE_COMPACTED', /./, 11, 'mvcc: required revision has been compacted'],
  ['STORE_FUTURE_REVISION', /./, 11, 'mvcc: required revision is a future revision'],
  ['STORE_TOO_MANY_OPERATIONS', /./, 3, 'too many operations in txn request'],
  ['STORE_LEASE_NOT_FOUND', /./, 5, 'requested lease not found'],
  ['STORE_KEY_NOT_FOUND', /./, 3, 'key not found'],
  ['STORE_INVALID', /ignoreValue/, 3, 'value is provided'],
  ['STORE_INVALID', /ignoreLease/, 3, 'lease is provided'],
  ['STORE_INVALID', /Key must not be empty/, 3, 'key is not provided'],
  ['STORE_INVALID', /one key more than once/, 3, 'duplicate key given in txn request'],
  ['STORE_INVALID', /TTL/, 11, 'too large lease TTL'],
];

type ReadRange = Extract<Operation, { readonly kind: 'range' }>;
type RangeResult = Extract<OperationResult, { readonly kind: 'range' }>;

/** Formats a response or a rejection; rethrows an error that neither store should return. */
export async function shownOutcome(asked: Promise<Answered<unknown>>): Promise<string> {
  try {
    const { revision, result } = await asked;
    return `at ${revision}: ${JSON.stringify(result, undefined)}`;
  } catch (error) {
    return shownRefusal(error);
  }
}

/** The comparable form of an operation's result. */
export function shownResult(result: OperationResult, operation: Operation): unknown {
  switch (result.kind) {
    case 'put':
      return { previous: shownPair(result.previous) };
    case 'deleteRange':
      return { deleted: result.deleted, previous: result.previous.map(shownPair) };
    case 'range': {
      const { more, count } = result;
      return { count, more, pairs: shownPairs(result, operation as ReadRange) };
    }
    case 'txn': {
      // etcd omits the revision in nested responses; the outer one is compared above.
      const { succeeded, results } = result.result;
      const { success, failure } = (operation as Extract<Operation, { kind: 'txn' }>).txn;
      const taken = succeeded ? success : failure;
      return {
        succeeded,
        results: results.map((each, i) => shownResult(each, taken[i] as Operation)),
      };
    }
  }
}

/** A lease with its remaining time rounded, since the stores are queried at different times. */
export function shownLease({ ttlSeconds, remainingSeconds, keys }: LeaseLeft): unknown {
  const thousandsLeft = Math.floor(remainingSeconds / 1_000);
  return { ttlSeconds, thousandsLeft, keys: keys.map(shownBytes) };
}

/** Formats an event, or the end of a watch. */
export function shownEvent(event: WatchEvent | WatchEnd): string {
  if ('compactRevision' in event) return `compacted at ${event.compactRevision}`;
  const { kind, keyValue, previous } = event;
  return `${kind} ${shownPair(keyValue)} was ${shownPair(previous)}`;
}

/**
 * etcd orders pairs with equal sort values arbitrarily. So ties are shown in key order, and for the
 * last tie of a truncated list only the sort value is shown.
 */
function shownPairs({ keyValues, more }: RangeResult, { selection }: ReadRange): string[] {
  const { sortBy = 'key' } = selection ?? {};
  if (sortBy === 'key') return keyValues.map(shownPair);
  const rankOf = (pair: KeyValue): string =>
    sortBy === 'value' ? shownBytes(pair.value) : String(pair[sortBy]);
  const groups = new Map<string, KeyValue[]>();
  for (const pair of keyValues) {
    const rank = rankOf(pair);
    groups.getOrInsert(rank, []).push(pair);
  }
  const last = more ? keyValues.at(-1) : undefined;
  return [...groups].flatMap(([rank, pairs]) =>
    last !== undefined && rank === rankOf(last)
      ? [`${pairs.length} with ${sortBy} ${rank}`]
      : pairs.sort((a, b) => Buffer.compare(a.key, b.key)).map(shownPair),
  );
}

function shownBytes(bytes: Uint8Array): string {
  return JSON.stringify(Buffer.from(bytes).toString('latin1'));
}

function shownPair(pair: KeyValue | undefined): string {
  if (pair === undefined) return 'nothing';
  const { key, value, createRevision, modRevision, version, leaseId } = pair;
  const lease = leaseId === NO_ID ? '' : ` lease ${leaseId}`;
  const numbers = `created ${createRevision} changed ${modRevision} version ${version}`;
  return `${shownBytes(key)}=${shownBytes(value)} ${numbers}${lease}`;
}

function shownRefusal(error: unknown): string {
  if (error instanceof EtcdRefusal) return `refused ${error.code}: ${error.message}`;
  if (!isStoreError(error)) throw error;
  const row = REFUSALS.find(([code, text]) => code === error.code && text.test(error.message));
  if (row === undefined) return `refused: ${error.code} ${error.message}`;
  return `refused ${row[2]}: etcdserver: ${row[3]}`;
}
