/**
 * Finds the live keys of a collected state, and the changes that it lacks. A stored index knows the
 * keys up to its revision even where their records are lost. After it, the gaps show what is.
 */
import { bytesId, EMPTY_BYTES, keyAfter } from '../../base/encoding/bytes';
import { readAll, recordsOf, type EngineRange, type KvEngine } from '../../store/engine';
import type { KeyValue } from '../../store/kv';
import {
  changeBounds,
  changeKey,
  cutOf,
  decodeChange,
  decodeIndexPart,
  decodeIndexRecord,
  decodeMetaCounter,
  FIRST_REVISION,
  indexPartKey,
  KeyIndex,
  META_KEYS,
  subsOf,
  type IndexItems,
  type StoredChange,
  type StoredPut,
} from '../../store/mvcc';
import type { Collected } from './collect';

const PAGE = { limit: 1_000, bytesMax: 8 * 1024 * 1024 };

/** Consecutive changes that are lost. */
export interface Gap {
  readonly firstRevision: number;
  readonly firstSub: number;
  readonly lastRevision: number;
  /** A revision that is lost up to its end may have had more. */
  readonly countMin: number;
}

/** The keys that the readable records give. */
export interface Rebuilt {
  readonly index: KeyIndex;
  /** The collected position's, or that of a later change. */
  readonly revision: number;
  /** Up to this revision records are sparse, so a lost one leaves no gap. 0 with a stored index. */
  readonly sparseUntil: number;
  readonly gaps: readonly Gap[];
}

/** A live version whose record is lost. */
export interface LostVersion {
  /** With an empty value. */
  readonly pair: KeyValue;
  readonly sub: number;
  /** The newest readable version since the key was created. */
  older?: StoredPut;
}

/** Replays the changes in `engine`, onto the stored index if that is whole. */
export async function rebuildIndex(engine: KvEngine, collected: Collected): Promise<Rebuilt> {
  const { location } = engine;
  const { index, cut, revision: stored } = await startIndex(engine, collected);
  const gaps: Gap[] = [];
  let next = { main: (stored ?? cut) + 1, sub: 0 };
  const skipTo = (main: number, sub: number): void => {
    const countMin = main === next.main ? sub - next.sub : main - next.main + sub;
    const lastRevision = sub === 0 ? main - 1 : main;
    if (countMin > 0)
      gaps.push({ firstRevision: next.main, firstSub: next.sub, lastRevision, countMin });
  };
  const bounds = changeBounds(stored === undefined ? 0 : next.main);
  for await (const { key, value } of recordsOf(engine, bounds)) {
    const change = decodeChange(location, key, value);
    addChange(index, change, key.length + value.length);
    const { main, sub, isLast } = change;
    if (main < next.main) continue;
    skipTo(main, sub);
    next = isLast ? { main: main + 1, sub: 0 } : { main, sub: sub + subsOf(change) };
  }
  const revision = Math.max(collected.position.revision, next.main - (next.sub === 0 ? 1 : 0));
  skipTo(revision + 1, 0);
  const sparseUntil = stored === undefined && cut > FIRST_REVISION ? cut : 0;
  return { index, revision, sparseUntil, gaps };
}

/** The stored index with its revision, or else an empty one. */
export async function startIndex(
  engine: KvEngine,
  collected: Collected,
): Promise<{ readonly index: KeyIndex; readonly cut: number; readonly revision?: number }> {
  const counter = (key: Uint8Array): number => {
    const value = collected.meta.get(bytesId(key));
    return value === undefined ? FIRST_REVISION : decodeMetaCounter(engine.location, key, value);
  };
  const compactDone = counter(META_KEYS.compactDone);
  const cut = cutOf({ compactDone, baseRevision: counter(META_KEYS.baseRevision) });
  return { cut, ...((await loadIndex(engine, collected, cut)) ?? { index: new KeyIndex() }) };
}

/** Adds the readable changes of a range to an index. */
export async function addChanges(
  engine: KvEngine,
  index: KeyIndex,
  bounds: EngineRange,
): Promise<void> {
  for await (const { key, value } of recordsOf(engine, bounds)) {
    addChange(index, decodeChange(engine.location, key, value), key.length + value.length);
  }
}

/** The live versions of `index` that `engine` lacks, by the {@link bytesId} of their keys. */
export async function findLostVersions(
  engine: KvEngine,
  index: KeyIndex,
): Promise<Map<string, LostVersion>> {
  const lost = new Map<string, LostVersion>();
  for (let start: Uint8Array | undefined = EMPTY_BYTES; start !== undefined;) {
    const versions = index.versions({ start, end: undefined }, Infinity, PAGE);
    const records = await engine.getMany(versions.map(({ main, sub }) => changeKey(main, sub)));
    for (const [at, { key, sub, pair }] of versions.entries()) {
      if (records[at] === undefined) lost.set(bytesId(key), { pair: pair as KeyValue, sub });
    }
    const last: Uint8Array | undefined = versions.at(-1)?.key;
    start = last && keyAfter(last);
  }
  if (lost.size === 0) return lost;
  for await (const { key, value } of recordsOf(engine, changeBounds(0))) {
    const change = decodeChange(engine.location, key, value);
    if (change.kind !== 'put') continue;
    const version = lost.get(bytesId(change.keyValue.key));
    if (version?.pair.createRevision === change.keyValue.createRevision) version.older = change;
  }
  return lost;
}

/** Unlike `Replay`, it accepts a change that does not find what it replaced. */
function addChange(index: KeyIndex, change: StoredChange, bytes: number): void {
  if (change.kind === 'put') index.put(change.keyValue, change.sub, bytes);
  else if (change.kind === 'delete') index.delete(change.key, change, bytes);
  else Array.from(index.deleteRange(change, bytes));
}

/** An index below the cut is one that a lost block has replaced. */
async function loadIndex(
  engine: KvEngine,
  { meta }: Collected,
  cut: number,
): Promise<{ readonly index: KeyIndex; readonly revision: number } | undefined> {
  const value = meta.get(bytesId(META_KEYS.index));
  if (value === undefined) return undefined;
  const { generation, revision, ...record } = decodeIndexRecord(engine.location, value);
  const bounds = {
    start: indexPartKey(generation, 0),
    end: indexPartKey(generation, record.parts),
  };
  const parts = await readAll(engine, bounds);
  if (parts.length !== record.parts || revision < cut) return undefined;
  const items: IndexItems = { pages: [], chunks: [], leaseIds: [] };
  for (const part of parts) decodeIndexPart(engine.location, part.key, part.value, items);
  const image = { ...record, ...items, history: { ...record.history, chunks: items.chunks } };
  return { index: new KeyIndex(undefined, { image, revision }), revision };
}
