/** Divides a stretch of the history whose keys are unknown, so that lanes can read it at once. */
import { compareBytes, keyAfter, prefixRangeEnd } from '../../../base/encoding/bytes';
import { historyBounds } from '../../mvcc';

/** A stretch of the history, in engine keys. */
export interface LanePlan {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** The last key in the stretch, if that is known. */
  readonly lastKey?: Uint8Array | undefined;
  /** The key after which an earlier stretch was divided. */
  readonly previousKey?: Uint8Array;
}

/** The engine key that follows all versions of `key`. */
export function afterVersions(key: Uint8Array): Uint8Array {
  return versionsStart(keyAfter(key));
}

/**
 * Adjacent stretches that cover `plan` after `key`. Later keys probably vary where `key` differs
 * from the previous key. After `a19` and `a20`, stretches therefore start at `a21`, `a3` and `b`.
 * Each is divided in turn, so the keys are found like the nodes of a trie, many in each trip.
 */
export function plansAfter(plan: LanePlan, key: Uint8Array): LanePlan[] {
  const { end, lastKey, previousKey = key } = plan;
  const starts = [afterVersions(key)];
  const differsAt = key.findIndex((byte, at) => byte !== previousKey[at]);
  for (const length of [differsAt + 1, differsAt]) {
    const next = length > 0 && length < key.length && prefixRangeEnd(key.subarray(0, length));
    if (next) starts.push(versionsStart(next));
  }
  return starts
    .filter((start) => compareBytes(start, end) < 0)
    .map((start, at, all) => {
      const next = all[at + 1];
      return { start, previousKey: key, ...(next ? { end: next } : { end, lastKey }) };
    });
}

function versionsStart(key: Uint8Array): Uint8Array {
  return historyBounds({ start: key, end: undefined }).start;
}
