/**
 * Finds a range's versions at an older revision in the revision log: a key's first change after the
 * revision points to its version. Costs are in reads of one small record.
 */
import { assert } from '../../../base/assert';
import { bytesId } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import { chunksOf, type Chunks } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyValue, Revision } from '../../kv';
import { decodeRevisionLog, historyKey, NAMESPACE, revisionBounds } from '../../mvcc';
import type { PastState } from './history-lane';
import type { PastRange } from './history-scan';

const CHUNK = { first: 16, max: 1024 } as const;

/** The sorted engine keys of the visible versions, or else the expected cost of finding them. */
export type LogResult = { readonly keys: readonly Uint8Array[] } | { readonly cost: number };

/** Reads the log to its end, since any of its records may be the only change of a deleted key. */
export async function readWholeLog(read: PastRange, budget: number): Promise<LogResult> {
  const { engine, view, range, revision } = read;
  const { logMax, perByte } = view.tuning.pastCost;
  assert(budget <= 2 * logMax, 'the keys from the log are bounded', { budget });
  const keys: Uint8Array[] = [];
  let cost = 0;
  let revisionsLeft = view.revision - revision;
  let changesLeft = 0;
  for await (const chunk of logAfter(read, CHUNK.first)) {
    for (const entry of chunk) {
      const change = decodeRevisionLog(engine.location, entry.key, entry.value);
      const { key, head, previousMain, previousSub } = change;
      const changeCount = head?.changeCount ?? 0;
      if (head !== undefined) revisionsLeft -= 1;
      changesLeft += changeCount - 1;
      cost += changeCount + key.length * perByte;
      const expected = cost + (cost / (change.main - revision)) * revisionsLeft;
      if (expected > budget) return { cost: expected };
      if (previousMain !== 0 && previousMain <= revision && isInRange(key, range)) {
        keys.push(historyKey(key, previousMain, previousSub));
      }
    }
  }
  // A log that has lost a record would hide a deleted key, which the scan still finds.
  return revisionsLeft === 0 && changesLeft === 0 ? sorted(keys) : { cost: Infinity };
}

/** Reads the log only until it has the version of each pair. All must have been replaced since. */
export async function readLogUntil(
  state: PastState,
  pairs: readonly KeyValue[],
  budget: number,
): Promise<LogResult> {
  const { perByte } = state.view.tuning.pastCost;
  const missing = new Set(pairs.map(({ key }) => bytesId(key)));
  const keys: Uint8Array[] = [];
  let cost = 0;
  for await (const chunk of logAfter(state, pairs.length)) {
    for (const entry of chunk) {
      const change = decodeRevisionLog(state.engine.location, entry.key, entry.value);
      const { key, previousMain, previousSub } = change;
      if (previousMain !== 0 && previousMain <= state.revision && missing.delete(bytesId(key))) {
        keys.push(historyKey(key, previousMain, previousSub));
      }
      if (missing.size === 0) {
        mark('revision log read in part');
        return sorted(keys);
      }
      cost += 1 + key.length * perByte;
      if (cost > budget) return { cost: Infinity };
    }
  }
  return { cost: Infinity };
}

/** About how many revisions {@link readLogUntil} needs, if keys change at their mean interval. */
export function revisionsUntilChanged(pairs: readonly KeyValue[], revision: Revision): number {
  return pairs.reduce((longest, { createRevision, modRevision, version }) => {
    const interval = (modRevision - createRevision) / (version - 1);
    return Math.max(longest, Math.min(interval, modRevision - revision));
  }, 0);
}

function logAfter({ engine, view, revision }: PastState, firstCount: number): Chunks {
  const bounds = revisionBounds(NAMESPACE.revisionLog, revision + 1, view.revision + 1);
  return chunksOf(engine.iterate(bounds, { snapshot: view.snapshot }), CHUNK.max, firstCount);
}

/** Compares natively, since long keys can share most of their bytes. */
function sorted(keys: Uint8Array[]): LogResult {
  return { keys: keys.sort((a, b) => Buffer.compare(a, b)) };
}
