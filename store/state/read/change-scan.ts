/**
 * Reads changes in the order of revisions, and notices a missing one (S7). A scan passes each
 * record to a function, and yields after each chunk.
 */
import { mark } from '../../../base/mark';
import { chunksOf, type KvEngine } from '../../engine';
import { ALL_KEYS } from '../../key-range';
import { changeBounds, ChangeCursor, changeKey, ChangeSequence, corrupt } from '../../mvcc';
import { encodeChange, RecordWriter } from '../../mvcc';
import type { IndexReader, RecordCache, RecordName } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { RecordReader, type TakeRecord } from './record-reader';

/** What a scan reads from. Removal must leave the scanned revisions alone. */
export interface ScanSource {
  readonly engine: KvEngine;
  readonly cache: RecordCache | undefined;
  readonly index: IndexReader;
  readonly records: RecordReader;
  readonly tuning: StoreTuning;
}

/** The changes from a position, through all those of a revision. */
export interface ChangeSpan {
  readonly main: number;
  readonly sub: number;
  readonly through: number;
  /** Whether a range delete comes as a delete for each of its keys. */
  readonly isByKey?: boolean;
}

/** For a reader that must see what the disk holds, and leave the cache as it is (S56). */
export function withoutCache({ engine, index, tuning }: ScanSource): ScanSource {
  return { engine, cache: undefined, index, tuning, records: new RecordReader({ engine, tuning }) };
}

/** Runs a scan to its end, and calls `afterChunk` on the way. */
export async function finishScan(scan: AsyncGenerator, afterChunk?: () => void): Promise<void> {
  try {
    while ((await scan.next()).done !== true) afterChunk?.();
  } finally {
    await scan.return(undefined);
  }
}

/** Reads from the cache as far as that has the changes, and then from the engine. */
export async function* scanChanges(
  source: ScanSource,
  span: ChangeSpan,
  take: TakeRecord,
): AsyncGenerator<void> {
  const { engine, cache, records, tuning } = source;
  const { through, isByKey = false } = span;
  if (span.main > through) return;
  const sequence = new ChangeSequence(engine.location, span.main, span.sub);
  const record = new ChangeCursor();
  if (records.isPauseDue) await records.pause();
  while (cache?.read(sequence.main, sequence.sub, record, 0) === true) {
    sequence.add(record);
    if (!take(record) || sequence.main > through) return;
  }
  if (sequence.main > span.main) mark('scan left the cache');
  const start = changeKey(sequence.main, sequence.sub);
  const iterator = engine.iterate({ start, end: changeKey(through + 1, 0) });
  const { first, records: count } = tuning.changeChunk;
  for await (const chunk of chunksOf(iterator, count, first)) {
    for (const { key, value } of chunk) {
      const { sub } = sequence;
      sequence.add(record.check(engine.location, key, value));
      cache?.addRead(record, 0);
      const isExpanded = isByKey && record.kind === 'deleteRange';
      if (!(isExpanded ? yield* expandDelete(source, record, sub, take) : take(record))) return;
    }
    yield;
  }
  sequence.end(through);
}

/** The puts that are visible at `cut`, from the engine. `skipped` is told of the others' sizes. */
export async function* scanVisible(
  { engine, index, tuning }: ScanSource,
  cut: number,
  take: (record: ChangeCursor) => void,
  skipped?: (bytes: number) => void,
): AsyncGenerator<void> {
  const { location } = engine;
  let missing = index.count(ALL_KEYS, cut);
  if (missing === 0) return;
  const record = new ChangeCursor();
  const iterator = engine.iterate(changeBounds(0, cut + 1));
  for await (const chunk of chunksOf(iterator, tuning.changeChunk.records)) {
    for (const { key, value } of chunk) {
      if (isVisible(index, record.check(location, key, value), cut)) {
        missing -= 1;
        take(record);
      } else skipped?.(value.length);
    }
    yield;
    if (missing === 0) return;
  }
  throw corrupt(location, `${missing} of the keys at revision ${cut} are missing`);
}

/** Whether a record is its key's version at `revision`, which must not be below its own. */
export function isVisible(index: IndexReader, record: ChangeCursor, revision: number): boolean {
  return record.kind === 'put' && index.endOf(record.lendKey(), record.main, revision) !== 0;
}

/** The index names the deleted versions, and their records have the keys. */
async function* expandDelete(
  { engine, index, records, tuning }: ScanSource,
  { main, sub: firstSub, count, isLast }: ChangeCursor,
  fromSub: number,
  take: TakeRecord,
): AsyncGenerator<void, boolean> {
  const end = firstSub + count;
  const writer = new RecordWriter();
  const record = new ChangeCursor();
  for (let sub = fromSub; sub < end;) {
    const names: RecordName[] = [];
    const left = { ...tuning.rangeChunk };
    while (sub + names.length < end && left.records-- > 0 && left.bytes > 0) {
      const name = index.history.endedBy(main, sub + names.length);
      if (name === undefined)
        throw corrupt(engine.location, `a delete of revision ${main} is lost`);
      names.push(name);
      left.bytes -= name.bytes;
    }
    for (const { key } of await records.read(names)) {
      const change = { kind: 'delete', main, sub, isLast: ++sub === end && isLast, key } as const;
      const encoded = encodeChange(writer, change);
      if (!take(record.check(engine.location, encoded.key, encoded.value))) return false;
    }
    yield;
  }
  return true;
}
