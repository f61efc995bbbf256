/**
 * Rejects a writing transaction, before it is proposed, if applying it would hold or read too much.
 * Deletes need no check, since they read no values (S9). Keys written after the check do not
 * count: it is not part of the replicated state (S2).
 */
import { hasCode } from '../../../base/error';
import { PAIR_OVERHEAD_BYTES, pairBytes } from '../../answer-size';
import { sessionExpired } from '../../command';
import { storeError } from '../../errors';
import type { KeyRange, Operation, Revision, Txn } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { joinRanges, needsOfTxn, type KeyIndex, type TxnSource } from '../../mvcc';
import { verdictAt, type HistoricalState } from '../../state';
import type { WriteAttempt } from '../../write-id';
import { following, type ServedState } from '../replica-state';

/** The local state, which need not be current. */
export interface MeasuredState extends HistoricalState {
  readonly index: Pick<KeyIndex, 'largestBytes' | 'find'>;
  revision(): Revision;
}

const ADVICE =
  'Split it into smaller ones, or read the keys first. A delete without previous values has no limit';

/** Whether a transaction is within the limits at a glance, as it names only some single keys. */
export function isAlwaysBounded(txn: Txn, state: Pick<MeasuredState, 'index'>): boolean {
  let ranges = 0;
  needsOfTxn(txn, () => (ranges += 1));
  return ranges === 0 && mustFit(operationCount(txn), txn, state);
}

/** Whether so many pairs are within the byte limits, even if each is the largest or a new one. */
function mustFit(pairs: number, txn: Txn, { index }: Pick<MeasuredState, 'index'>): boolean {
  const pairBytesMax = PAIR_OVERHEAD_BYTES + Math.max(index.largestBytes, largestPut(txn));
  return pairs * pairBytesMax <= STORE_LIMITS.heldBytesPerTxnMax;
}

/** Rejects a transaction that would read or hold too much. */
export async function requireBoundedTxn(
  txn: Txn,
  state: MeasuredState,
  { isRepeat }: WriteAttempt = {},
): Promise<void> {
  const reject = (message: string): never => {
    // The keys may have come after an earlier attempt was applied.
    throw isRepeat === true ? sessionExpired(message) : storeError('STORE_TOO_LARGE', message);
  };
  const reads = withoutPlainDeletes(txn);
  const keys = await keysInRanges(reads, state);
  const { rangeKeysPerTxnMax: limit } = STORE_LIMITS;
  if (keys > limit) {
    reject(`Transaction ranges cover more than ${limit} keys: got ${keys}. ${ADVICE}`);
  }
  // Each range may cover all of the keys, and return them again.
  let pairs = operationCount(reads);
  needsOfTxn(reads, () => (pairs += keys));
  if (mustFit(pairs, txn, state)) return;
  const excess = await excessOf(txn, state).catch((error: unknown) => {
    if (hasCode(error, 'STORE_COMPACTED')) return undefined;
    throw error;
  });
  if (excess !== undefined) reject(`Transaction too large: ${excess}. ${ADVICE}`);
}

/** Runs {@link requireBoundedTxn}, unless the transaction has been applied before. */
export async function prepareTxn(
  txn: Txn,
  state: ServedState,
  attempt: WriteAttempt,
): Promise<void> {
  // The repeat is not evaluated, and its result comes from the history.
  if (attempt.writeId !== undefined && state.current.isDecided(attempt.writeId)) return;
  await requireBoundedTxn(txn, following(state), attempt);
}

function largestPut({ success, failure }: Txn): number {
  const larger = (bytes: number, operation: Operation): number => {
    if (operation.kind === 'txn') return Math.max(bytes, largestPut(operation.txn));
    if (operation.kind !== 'put') return bytes;
    return Math.max(bytes, operation.key.length + operation.value.length);
  };
  return success.reduce(larger, failure.reduce(larger, 0));
}

function withoutPlainDeletes({ compare, success, failure }: Txn): Txn {
  const keep = (operation: Operation): Operation[] => {
    if (operation.kind === 'txn') return [{ kind: 'txn', txn: withoutPlainDeletes(operation.txn) }];
    return operation.kind === 'deleteRange' && !operation.withPrevious ? [] : [operation];
  };
  return { compare, success: success.flatMap(keep), failure: failure.flatMap(keep) };
}

function operationCount({ success, failure }: Txn): number {
  const add = (count: number, operation: Operation): number =>
    count + (operation.kind === 'txn' ? operationCount(operation.txn) : 1);
  return success.reduce(add, failure.reduce(add, 0));
}

/** Counts each revision separately, and stops above the limit. */
async function keysInRanges(txn: Txn, state: MeasuredState): Promise<number> {
  const needs = new Map<Revision, KeyRange[]>();
  needsOfTxn(txn, ({ range, revision }) => {
    if (!needs.has(revision)) needs.set(revision, []);
    needs.get(revision)?.push(range);
  });
  let keys = 0;
  for (const [revision, ranges] of needs) {
    for (const range of joinRanges(ranges)) {
      keys += await countAt(range, revision, state);
      if (keys > STORE_LIMITS.rangeKeysPerTxnMax) return keys;
    }
  }
  return keys;
}

/** Counts as apply would read: nothing if compacted, and a future revision as the latest. */
async function countAt(range: KeyRange, revision: Revision, state: MeasuredState): Promise<number> {
  try {
    return (await state.ranges.count(range, revision)).count;
  } catch (error) {
    if (hasCode(error, 'STORE_COMPACTED')) return 0;
    if (hasCode(error, 'STORE_FUTURE_REVISION')) return countAt(range, 0 as Revision, state);
    throw error;
  }
}

/** Evaluates the transaction without effect, and names the limit that it exceeds. */
async function excessOf(txn: Txn, state: MeasuredState): Promise<string | undefined> {
  const { heldBytesPerTxnMax, readBytesPerTxnMax } = STORE_LIMITS;
  const { ranges } = state;
  let readBytes = 0;
  const metered: TxnSource['ranges'] = {
    count: (range, revision) => ranges.count(range, revision),
    walk: (range, revision, take, _keysOnly, candidates) =>
      ranges.walk(
        range,
        revision,
        (keyValue) => {
          readBytes += pairBytes(keyValue);
          return readBytes <= readBytesPerTxnMax && take(keyValue);
        },
        false,
        candidates,
      ),
  };
  const verdict = await verdictAt(txn, state.revision(), state, heldBytesPerTxnMax, metered);
  if (readBytes > readBytesPerTxnMax) return `it reads more than ${readBytesPerTxnMax} bytes`;
  if ('failure' in verdict) return undefined;
  if (verdict.result === undefined) return `it returns more than ${heldBytesPerTxnMax} bytes`;
  let replacedBytes = 0;
  for (const change of verdict.changes) {
    if (change.kind !== 'put') continue;
    replacedBytes += state.index.find(change.key, state.revision())?.bytes ?? 0;
    if (replacedBytes > heldBytesPerTxnMax)
      return `it overwrites more than ${heldBytesPerTxnMax} bytes`;
  }
  return undefined;
}
