/**
 * Finds a range's versions without the change index, by scanning the keys of its history. A key's
 * versions are adjacent, newest first: its run. The scan names the records on both sides of the
 * revision in each run, and seeks past the rest of a long one.
 *
 *   at revision 5    a9 a8 … a6 a4 … a1 │ b3 b2 │ c9 c7
 *   named                    a6 a4      │ b3    │    c7
 *
 * A seek takes a trip through the event loop, which is long on a busy member. So the range is cut
 * into stretches at its long runs, and each trip reads on in many stretches.
 */
import { inParallel } from '../../../../base/async/in-parallel';
import { bytesId, compareBytes, EMPTY_BYTES, equalBytes } from '../../../../base/encoding/bytes';
import { keyAfter, prefixRangeEnd } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import { chunksOf } from '../../../engine';
import { isEmptyRange } from '../../../key-range';
import type { KeyValue } from '../../../kv';
import { historyBounds, REVISION_BYTES } from '../../../mvcc';
import { versionsFromLog } from './log-shortcut';
import { isReplaced, versionsFrom, type PastRange } from './past-range';

/** Engine keys that are still to be scanned, of which the next trip reads `count`. */
interface Stretch {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly count: number;
  /** The long run after which it was cut off. */
  readonly previousRun?: Uint8Array;
}

/** A named engine key, or a stretch. */
type Item = Uint8Array | Stretch;

/** By how much each chunk of a stretch is longer than the one before. */
const GROWTH = 4;

/** Yields the named engine keys in order. `pairs` are the current ones of the range. */
export async function* scanHistory(
  read: PastRange,
  pairs: readonly KeyValue[],
): AsyncGenerator<readonly Uint8Array[], void> {
  const { snapshot, tuning } = read.view;
  const { stretches, records, heldMax } = tuning.historyScan;
  const named: Uint8Array[] = [];
  for (let items = await cutAtCurrentKeys(read, pairs); items.length > 0;) {
    // An iterator-backed snapshot serves one seek at a time.
    const width = snapshot.isIteratorBacked ? 1 : stretches;
    const due = items.slice(0, heldMax).filter(isStretch).slice(0, width);
    const results = new Map<Item, Item[]>();
    await inParallel(due, due.length, async (stretch) => {
      results.set(stretch, await advance(read, stretch, Math.ceil(records / due.length)));
    });
    items = items.flatMap((item) => results.get(item) ?? [item]);
    const unfinished = items.findIndex(isStretch);
    for (const key of items.splice(0, unfinished === -1 ? Infinity : unfinished)) {
      named.push(key as Uint8Array);
    }
    // Their lookups take a trip too.
    if (named.length >= width || items.length === 0) yield named.splice(0);
  }
}

/** A current key with a long run needs one seek at most. The gaps between them are scanned. */
async function cutAtCurrentKeys(read: PastRange, pairs: readonly KeyValue[]): Promise<Item[]> {
  const { range, revision, view, keySet } = read;
  const { runRecords, runBytes } = view.tuning.historyScan;
  // Where compaction has removed the history, each seek would step over the same tombstones.
  const hasLongRun = ({ value, version, createRevision, modRevision }: KeyValue): boolean =>
    (version > runRecords || (version - 1) * value.length > runBytes) &&
    createRevision <= revision &&
    modRevision > view.retainedRevision;
  const sought = pairs.filter((pair) => hasLongRun(pair) && isReplaced(pair, revision));
  const logged = await versionsFromLog(read, sought);
  const items: Item[] = [];
  let gap = { start: range.start, hasReplaced: false };
  const endGap = (end: Uint8Array | undefined): void => {
    const part = { start: gap.start, end };
    if (!gap.hasReplaced && !keySet.mayHaveDeleted(part, revision)) return;
    items.push({ ...historyBounds(part), count: runRecords });
  };
  for (const pair of pairs) {
    if (!hasLongRun(pair)) {
      gap.hasReplaced ||= isReplaced(pair, revision);
      continue;
    }
    mark('history cut at a current key');
    endGap(pair.key);
    gap = { start: keyAfter(pair.key), hasReplaced: false };
    if (!isReplaced(pair, revision)) continue;
    const start = versionsFrom(pair.key, revision);
    items.push(logged.get(bytesId(pair.key)) ?? { start, end: after(runOf(start)), count: 1 });
  }
  endGap(range.end);
  return items;
}

/** Reads a chunk of a stretch. Returns the keys that it names, and what remains of the stretch. */
async function advance(read: PastRange, stretch: Stretch, countMax: number): Promise<Item[]> {
  const { runRecords } = read.view.tuning.historyScan;
  const count = Math.min(stretch.count, Math.max(countMax, runRecords));
  const keys = await firstKeys(read, stretch, count);
  const bound = versionsFrom(EMPTY_BYTES, read.revision).subarray(-REVISION_BYTES);
  const isLater = keys.map((key) => compareBytes(key.subarray(-REVISION_BYTES), bound) < 0);
  const named = keys.filter((key, at) => {
    const neighbour = isLater[at] ? at + 1 : at - 1;
    return isLater[neighbour] !== isLater[at] || !isSameRun(key, keys[neighbour]);
  });
  const last = keys.at(-1);
  if (last === undefined || keys.length < count) return named;
  const run = runOf(last);
  const start = isLater.at(-1) ? Buffer.concat([run, bound]) : after(run);
  const rests = isSameRun(last, keys.at(-Math.min(count, runRecords)))
    ? [{ start, end: after(run), count: 1 }, ...cutAfter(stretch, run, runRecords)]
    : [{ ...stretch, start, count: GROWTH * count }];
  return [...named, ...rests.filter((rest) => !isEmptyRange(rest))];
}

/**
 * The stretches after the long run of a deleted key. The later keys are unknown, but probably vary
 * where this one differs from the previous. After `a19` and `a20`, stretches therefore start at
 * `a21`, `a3` and `b`. Each is cut in turn, so the keys are found like the nodes of a trie.
 */
function cutAfter(stretch: Stretch, run: Uint8Array, count: number): Stretch[] {
  const { end, previousRun = run } = stretch;
  const differsAt = run.findIndex((byte, at) => byte !== previousRun[at]);
  // A run ends with two bytes that follow the key.
  const lengths = [differsAt + 1, differsAt].filter((each) => each > 0 && each < run.length - 2);
  const starts = [run.length, ...lengths]
    .map((length) => after(run.subarray(0, length)))
    .filter((start) => compareBytes(start, end) < 0);
  return starts.map((start, at) => {
    mark('history cut at a long run');
    // The next key is probably like this one, which two records confirm.
    return { start, end: starts[at + 1] ?? end, count: at === 0 ? 2 : count, previousRun: run };
  });
}

/** At least `count` keys, or else all of the stretch. */
async function firstKeys(read: PastRange, stretch: Stretch, count: number): Promise<Uint8Array[]> {
  const iterator = read.engine.iterate(stretch, { snapshot: read.view.snapshot, keysOnly: true });
  const keys: Uint8Array[] = [];
  for await (const chunk of chunksOf(iterator, count)) {
    for (const { key } of chunk) keys.push(key);
    if (keys.length >= count) break;
  }
  return keys;
}

/** What the engine keys of a run begin with. */
function runOf(key: Uint8Array): Uint8Array {
  return key.subarray(0, -REVISION_BYTES);
}

/** The engine key that follows all with this prefix. */
function after(prefix: Uint8Array): Uint8Array {
  return prefixRangeEnd(prefix) as Uint8Array;
}

function isSameRun(key: Uint8Array, other: Uint8Array | undefined): boolean {
  return other !== undefined && equalBytes(runOf(key), runOf(other));
}

function isStretch(item: Item): item is Stretch {
  return 'count' in item;
}
