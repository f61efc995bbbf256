/** Reads changes in the order of revisions, and notices a missing one (S7). */
import { chunksOf, type EngineEntry, type KvEngine } from '../../engine';
import { ALL_KEYS } from '../../key-range';
import type { KeyValue } from '../../kv';
import { changeBounds, changeKey, ChangeSequence, corrupt, decodeChange } from '../../mvcc';
import type { IndexReader, RecordName, StoredDelete, StoredPut } from '../../mvcc';
import type { StoredRangeDelete } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { RecordReader } from './record-reader';

/** What a scan reads from. Removal must leave the scanned revisions alone. */
export interface ScanSource {
  readonly engine: KvEngine;
  readonly index: IndexReader;
  readonly records: RecordReader;
  readonly tuning: StoreTuning;
}

/** The change of one key. */
export interface ScannedChange {
  readonly change: StoredPut | StoredDelete;
  /** Absent for a part of a range delete, which has `previous` instead. */
  readonly record?: EngineEntry;
  readonly previous?: KeyValue;
}

/** The changes from a position, through all those of a revision. */
export interface ChangeSpan {
  readonly main: number;
  readonly sub: number;
  readonly through: number;
}

/** Yields chunks. A range delete is a chunk of its own, which {@link expandDelete} takes. */
export async function* scanRecords(
  { engine, tuning }: ScanSource,
  { main, sub, through }: ChangeSpan,
): AsyncGenerator<readonly ScannedChange[] | StoredRangeDelete> {
  if (main > through) return;
  const { location } = engine;
  const { records, first } = tuning.changeChunk;
  const sequence = new ChangeSequence(location, main, sub);
  const iterator = engine.iterate({ start: changeKey(main, sub), end: changeKey(through + 1, 0) });
  for await (const chunk of chunksOf(iterator, records, first)) {
    const scanned: ScannedChange[] = [];
    for (const record of chunk) {
      const change = decodeChange(location, record.key, record.value);
      sequence.add(change);
      if (change.kind !== 'deleteRange') {
        scanned.push({ change, record });
        continue;
      }
      if (scanned.length > 0) yield scanned.splice(0);
      yield change;
    }
    if (scanned.length > 0) yield scanned;
  }
  sequence.end(through);
}

/** Like {@link scanRecords}, with a delete for each key of a range delete. */
export async function* scanChanges(
  source: ScanSource,
  span: ChangeSpan,
): AsyncGenerator<readonly ScannedChange[]> {
  for await (const item of scanRecords(source, span)) {
    if ('kind' in item) yield* expandDelete(source, item, item.main === span.main ? span.sub : 0);
    else yield item;
  }
}

/**
 * The puts that are visible at `cut`, in the order of revisions. A chunk is empty if it has passed
 * only others, and `skipped` is told of the size of those.
 */
export async function* scanVisible(
  { engine, index, tuning }: ScanSource,
  cut: number,
  skipped?: (bytes: number) => void,
): AsyncGenerator<readonly ScannedChange[]> {
  const { location } = engine;
  let missing = index.count(ALL_KEYS, cut);
  if (missing === 0) return;
  const iterator = engine.iterate(changeBounds(0, cut + 1));
  for await (const chunk of chunksOf(iterator, tuning.changeChunk.records)) {
    const visible: ScannedChange[] = [];
    for (const record of chunk) {
      const change = decodeChange(location, record.key, record.value);
      if (change.kind === 'put' && isVisible(index, change, cut)) visible.push({ change, record });
      else skipped?.(record.value.length);
    }
    missing -= visible.length;
    yield visible;
    if (missing === 0) return;
  }
  throw corrupt(location, `${missing} of the keys at revision ${cut} are missing`);
}

/** Whether a put is its key's version at `revision`. */
export function isVisible(index: IndexReader, put: StoredPut, revision: number): boolean {
  return index.find(put.keyValue.key, revision)?.main === put.main;
}

/** The index names the deleted versions, and their records have the keys. */
async function* expandDelete(
  { engine, index, records, tuning }: ScanSource,
  { main, sub: firstSub, count, isLast }: StoredRangeDelete,
  fromSub: number,
): AsyncGenerator<readonly ScannedChange[]> {
  const end = firstSub + count;
  for (let sub = Math.max(firstSub, fromSub); sub < end;) {
    const names: RecordName[] = [];
    const left = { ...tuning.rangeChunk };
    while (sub + names.length < end && left.records-- > 0 && left.bytes > 0) {
      const name = index.history.endedBy(main, sub + names.length);
      if (name === undefined)
        throw corrupt(engine.location, `a delete of revision ${main} is lost`);
      names.push(name);
      left.bytes -= name.bytes;
    }
    yield (await records.read(names)).map((previous, at): ScannedChange => {
      const own = sub + at;
      const position = { main, sub: own, isLast: isLast && own === end - 1 };
      return { change: { kind: 'delete', ...position, key: previous.key }, previous };
    });
    sub += names.length;
  }
}
