/** Builds the index at a start: it loads the stored one, and replays the changes since (S76). */
import { hash128ToHex } from '../../base/encoding/hash128';
import { mark } from '../../base/mark';
import { chunksOf, type KvEngine } from '../engine';
import { isCorruption } from '../errors';
import { changeBounds, ChangeCursor, decodeIndexPart, decodeIndexRecord } from '../mvcc';
import { ChangeSequence, checkedBody, indexPartKey, KeyIndex, META_KEYS, Replay } from '../mvcc';
import type { HistoryStart, IndexItems, IndexRecord } from '../mvcc';
import type { StoreTuning } from '../tuning';

/** The position of the state whose index is opened. */
export interface IndexedState extends HistoryStart {
  readonly revision: number;
}

/** An index at the state's revision. */
export interface OpenedIndex {
  readonly index: KeyIndex;
  /** The stored index that it came from. */
  readonly stored: IndexRecord | undefined;
  /** What was replayed, in the measure of `tuning.storedIndex`. */
  readonly replayedBytes: number;
}

/** How an index is built. */
export interface IndexOptions {
  readonly tuning: StoreTuning;
  /** Called after each chunk of changes, with their number so far. It may throw to give up. */
  readonly onGrown?: ((index: KeyIndex, changes: number) => void) | undefined;
}

/** Throws `STORE_CORRUPT` at a missing change. The caller compares the hash. */
export async function openIndex(
  engine: KvEngine,
  state: IndexedState,
  { tuning, onGrown }: IndexOptions,
): Promise<OpenedIndex> {
  const { location } = engine;
  const loaded = await load(engine, state, tuning).catch((error: unknown) => {
    // Damage here costs only time. The checks of the tables report it.
    if (!isCorruption(error)) throw error;
  });
  mark(loaded ? 'stored index loaded' : 'index rebuilt from the records');
  const revision = loaded?.stored.revision ?? 0;
  const index = loaded?.index ?? new KeyIndex(tuning.index);
  const replay = new Replay({ ...state, location, revision }, index);
  let replayedBytes = 0;
  let changes = 0;
  const record = new ChangeCursor();
  const iterator = engine.iterate(changeBounds(revision + 1));
  for await (const chunk of chunksOf(iterator, tuning.changeChunk.records)) {
    for (const { key, value } of chunk) {
      replay.add(record.check(location, key, value).lend(), record.recordBytes);
      replayedBytes += value.length + tuning.storedIndex.changeBytes;
    }
    changes += chunk.length;
    onGrown?.(index, changes);
  }
  replay.end(state.revision);
  return { index, stored: loaded?.stored, replayedBytes };
}

/** Whether a stored index, and each change from there through `revision`, can be read. */
export async function isIndexLoadable(
  engine: KvEngine,
  stored: IndexRecord | undefined,
  revision: number,
): Promise<boolean> {
  if (stored === undefined) return false;
  const { location } = engine;
  try {
    // The engine rejects a scan of the parts if any change is damaged.
    for (let part = 0; part < stored.parts; part++) {
      const key = indexPartKey(stored.generation, part);
      const [value] = await engine.getMany([key]);
      if (value === undefined) return false;
      checkedBody(location, key, value);
    }
    const record = new ChangeCursor();
    const sequence = new ChangeSequence(location, stored.revision + 1);
    for await (const chunk of chunksOf(engine.iterate(changeBounds(stored.revision + 1)))) {
      for (const { key, value } of chunk) sequence.add(record.check(location, key, value));
    }
    sequence.end(revision);
    return true;
  } catch (error) {
    if (!isCorruption(error)) throw error;
    return false;
  }
}

async function load(
  engine: KvEngine,
  { revision, compactDone }: IndexedState,
  tuning: StoreTuning,
): Promise<{ readonly index: KeyIndex; readonly stored: IndexRecord } | undefined> {
  const { location } = engine;
  const value = engine.getSync(META_KEYS.index);
  const stored = value && decodeIndexRecord(location, value);
  if (stored === undefined) return undefined;
  if (stored.revision > revision || stored.revision + 1 < compactDone) return undefined;
  const { generation, parts, largestBytes } = stored;
  const items: IndexItems = { pages: [], chunks: [], leaseIds: [] };
  let found = 0;
  const bounds = { start: indexPartKey(generation, 0), end: indexPartKey(generation, parts) };
  for await (const chunk of chunksOf(engine.iterate(bounds))) {
    for (const part of chunk) decodeIndexPart(location, part.key, part.value, items);
    found += chunk.length;
  }
  if (found !== parts) return undefined;
  const image = { ...items, history: { ...stored.history, chunks: items.chunks }, largestBytes };
  const index = new KeyIndex(tuning.index, { image, revision: stored.revision });
  if (hash128ToHex(index.hash) !== hash128ToHex(stored.hash)) return undefined;
  // Removal has gone on since, in order. It may have left a part of its last revision.
  const { history } = index;
  if (compactDone > stored.compactDone) {
    history.shift(history.length - history.countFrom(compactDone - 1));
  }
  return { index, stored };
}
