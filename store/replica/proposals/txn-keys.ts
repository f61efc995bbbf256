/** How much of the state a transaction takes into memory, before it is proposed. */
import { hasCode } from '../../../base/error';
import { sessionExpired } from '../../command';
import { storeError } from '../../errors';
import type { CountResult, KeyRange, Revision, Txn } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { joinRanges, needsOfTxn } from '../../mvcc';
import type { WriteAttempt } from '../../write-id';

/** Counts the keys of a range at a revision; 0 is the latest. */
type CountKeys = (range: KeyRange, revision: Revision) => Promise<CountResult>;

/**
 * Rejects a transaction whose ranges cover too many keys, counting each revision separately. Every
 * member loads them all to apply it, and again on replay, so one that ran out of memory could never
 * restart. Keys added after the check do not count: it is a sanity limit, and not part of the
 * replicated state (S2).
 */
export async function requireFewKeys(
  txn: Txn,
  count: CountKeys,
  { isRepeat }: WriteAttempt = {},
): Promise<void> {
  const needs = new Map<Revision, KeyRange[]>();
  needsOfTxn(txn, ({ range, revision }) => {
    needs.set(revision, [...(needs.get(revision) ?? []), range]);
  });
  const { rangeKeysPerTxnMax: limit } = STORE_LIMITS;
  let keys = 0;
  for (const [revision, ranges] of needs) {
    for (const range of joinRanges(ranges)) {
      keys += await countAt(range, revision, count);
      if (keys <= limit) continue;
      const message = `Transaction ranges cover more than ${limit} keys: got ${keys}`;
      // The keys may have come after an earlier attempt was applied.
      throw isRepeat === true ? sessionExpired(message) : storeError('STORE_TOO_LARGE', message);
    }
  }
}

/** Counts as apply would read: nothing if compacted, and a future revision as the latest. */
async function countAt(range: KeyRange, revision: Revision, count: CountKeys): Promise<number> {
  try {
    return (await count(range, revision)).count;
  } catch (error) {
    if (hasCode(error, 'STORE_COMPACTED')) return 0;
    if (hasCode(error, 'STORE_FUTURE_REVISION')) return countAt(range, 0 as Revision, count);
    throw error;
  }
}
