/**
 * Copies the newest readable version of each record of a damaged state into an empty engine, and
 * notes where a newer one may be lost.
 */
import { bytesId, equalBytes, viewOf } from '../../base/encoding/bytes';
import type { EngineRange, KvEngine } from '../../store/engine';
import type {
  LevelChange,
  LevelLayer,
  LevelRemains,
} from '../../store/engine/level/recovery/remains';
import { isCorruption } from '../../store/errors';
import { asRange, isInRange } from '../../store/key-range';
import type { KeyRange, Revision } from '../../store/kv';
import {
  checkedBody,
  decodeApplied,
  decodeFlushed,
  decodeJournal,
  decodeMetaCounter,
  emptyApplied,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  SCHEMA_VERSION,
  TABLE_NAMESPACES,
  type AppliedRecord,
} from '../../store/mvcc';
import { BulkWriter } from '../../store/state';
import type { OnProgress } from '../file/progress';
import { RangeSet } from './range-set';

/** Keeps sequence numbers in the engine while the layers have no order. */
const SEQUENCES = Uint8Array.of(0xf0);
const { meta, journal, auth } = NAMESPACE;
const COPIED = new Set<unknown>([...TABLE_NAMESPACES, NAMESPACE.index, NAMESPACE.change]);

/** The parts of a state that are lost. Ranges are those of engine keys. */
export class Holes {
  /** There is damage whose extent is unknown. */
  isUnlocated = false;
  readonly #ranges: KeyRange[] = [];
  /** For each single record that was read, how many holes are in earlier layers. */
  readonly #hiddenHoles = new Map<string, number>();
  #earlier = 0;

  beginLayer(): void {
    this.#earlier = this.#ranges.length;
  }

  add({ start, end }: EngineRange): void {
    this.#ranges.push({ start, end });
  }

  /** Notes a change to a record, which makes the holes of earlier layers irrelevant for it. */
  cover(key: Uint8Array): void {
    this.#hiddenHoles.set(bytesId(key), this.#earlier);
  }

  /** Whether a newer version of a record may be lost. */
  hides(key: Uint8Array): boolean {
    const first = this.#hiddenHoles.get(bytesId(key)) ?? 0;
    return this.#ranges.slice(first).some((range) => isInRange(key, range));
  }

  /** Whether a part of one of the namespaces is lost. */
  hasAny(...namespaces: readonly number[]): boolean {
    const lost = this.all();
    return namespaces.some((namespace) => lost.overlaps(namespaceBounds(namespace)));
  }

  all(): RangeSet {
    return new RangeSet(this.#ranges);
  }
}

/** What was read besides the records in the engine. */
export interface Collected {
  readonly holes: Holes;
  /** The meta records, by {@link bytesId}. */
  readonly meta: ReadonlyMap<string, Uint8Array>;
  /** The newest readable position. Its state hash is valid only if `isApplied`. */
  readonly position: AppliedRecord;
  /** Whether the state is known to be at that position, and not further. */
  readonly isApplied: boolean;
}

/** What {@link collect} needs. */
export interface CollectOptions {
  readonly remains: LevelRemains;
  readonly engine: KvEngine;
  /** Whether the WAL has every entry after a position. */
  readonly isInWal: (position: AppliedRecord) => boolean;
  readonly onProgress: OnProgress | undefined;
}

/** Stops before a damaged table of level 0 if the WAL can replace it, and all that follows. */
export async function collect(options: CollectOptions): Promise<Collected> {
  const { remains, engine, isInWal, onProgress } = options;
  const merged = await remains.mergedDamage();
  const collector = new Collector(engine, new RangeSet(merged.ranges.map(toKeyRange)));
  const { holes } = collector;
  holes.isUnlocated = !remains.isOrdered;
  const layers = remains.layers();
  const afterMerges = layers.find(({ followsState }) => followsState);
  let bytes = 0;
  for (const layer of layers) {
    if (layer === afterMerges) for (const range of merged.ranges) holes.add(range);
    if (layer.followsState) {
      const { isApplied, position } = collector.result();
      if (isApplied && isInWal(position) && (await isDamaged(layer))) break;
    }
    if (remains.isOrdered) holes.beginLayer();
    for await (const { changes, range, misread } of layer.parts()) {
      if (changes === undefined) holes.add(range);
      for (const found of changes ?? misread?.().filter(isRescued) ?? []) {
        const change = merged.repairs.get(found.sequence) ?? found;
        bytes += change.key.length + (change.value?.length ?? 0);
        if (remains.isOrdered || collector.isNewest(change)) collector.add(change);
      }
      if (collector.bulk.isDue) await collector.bulk.startWrite();
      onProgress?.('reading', bytes);
    }
    await collector.bulk.write();
  }
  return collector.result();
}

/** The layout of the files, by the first record that tells. Older ones have other namespaces. */
export async function layoutOf(remains: LevelRemains): Promise<number> {
  for (const layer of remains.layers()) {
    for await (const { changes = [] } of layer.parts()) {
      for (const { key, value } of changes) {
        if (value === undefined || !isIntact(key, value)) continue;
        if (equalBytes(key, META_KEYS.schema)) return decodeMetaCounter('', key, value);
        const [namespace = meta] = key;
        if (namespace === NAMESPACE.change) return SCHEMA_VERSION;
        if (namespace > journal && namespace < NAMESPACE.lease) return SCHEMA_VERSION - 1;
      }
    }
  }
  return SCHEMA_VERSION;
}

/** The state before the first entry. */
export function nothingCollected(): Collected {
  return { holes: new Holes(), meta: new Map(), position: emptyApplied(), isApplied: true };
}

class Collector {
  readonly holes = new Holes();
  readonly bulk: BulkWriter;
  readonly #engine: KvEngine;
  readonly #merged: RangeSet;
  readonly #meta = new Map<string, Uint8Array>();
  #journaled = { index: 0, term: 0, revision: 0 as Revision };

  constructor(engine: KvEngine, merged: RangeSet) {
    this.#engine = engine;
    this.#merged = merged;
    this.bulk = new BulkWriter(engine);
  }

  /** Compares with earlier layers, and notes the change for later ones. */
  isNewest({ key, sequence }: LevelChange): boolean {
    if (key[0] !== meta && !COPIED.has(key[0])) return true;
    const sequenceKey = Buffer.concat([SEQUENCES, key]);
    const known = this.#engine.getSync(sequenceKey);
    if (known !== undefined && viewOf(known).getFloat64(0) > sequence) return false;
    const value = Buffer.alloc(8);
    value.writeDoubleBE(sequence);
    this.bulk.put(sequenceKey, value);
    return true;
  }

  add({ key, value }: LevelChange): void {
    const [namespace] = key;
    if (namespace !== meta && namespace !== journal && !COPIED.has(namespace)) return;
    if (value !== undefined && !isIntact(key, value)) {
      // A merge has given it a valid block. Its key may be wrong too.
      // A gap or the index shows where a change belongs.
      const isLocated = namespace === NAMESPACE.change || this.#merged.overlaps(asRange({ key }));
      this.holes.isUnlocated ||= !isLocated;
      this.holes.add(asRange({ key }));
      return;
    }
    if (namespace === meta || namespace === auth) this.holes.cover(key);
    if (namespace === journal) {
      const record = value && decodeJournal('', key, value);
      if (record === undefined || record.lastIndex < this.#journaled.index) return;
      const { lastIndex: index, lastTerm: term, revisionAfter: revision } = record;
      this.#journaled = { index, term, revision };
    } else if (namespace === meta) {
      if (value === undefined) this.#meta.delete(bytesId(key));
      else this.#meta.set(bytesId(key), Buffer.from(value));
    } else if (value === undefined) this.bulk.delete(key);
    else this.bulk.put(key, value);
  }

  result(): Collected {
    const { holes } = this;
    const applied = this.#meta.get(bytesId(META_KEYS.applied));
    const flushed = this.#meta.get(bytesId(META_KEYS.flushed));
    const stored = applied === undefined ? emptyApplied() : decodeApplied('', applied);
    const position = [this.#journaled, flushed && decodeFlushed('', flushed)].reduce<AppliedRecord>(
      (best, each) => (each && each.index > best.index ? { ...best, ...each } : best),
      stored,
    );
    const isApplied = applied !== undefined && position === stored;
    const isHidden = holes.hides(META_KEYS.applied);
    return { holes, meta: this.#meta, position, isApplied: isApplied && !isHidden };
  }
}

async function isDamaged(layer: LevelLayer): Promise<boolean> {
  for await (const { changes } of layer.parts()) if (changes === undefined) return true;
  return false;
}

/** A change is never rewritten, so its own checksum vouches for it even in a bad block. */
function isRescued({ key, value }: LevelChange, at: number, all: readonly LevelChange[]): boolean {
  const isRemoved = at > 0 && equalBytes(key, (all[at - 1] as LevelChange).key);
  return key[0] === NAMESPACE.change && value !== undefined && !isRemoved && isIntact(key, value);
}

function isIntact(key: Uint8Array, value: Uint8Array): boolean {
  try {
    checkedBody('', key, value);
    return true;
  } catch (error) {
    if (isCorruption(error)) return false;
    throw error;
  }
}

function toKeyRange({ start, end }: EngineRange): KeyRange {
  return { start, end };
}
