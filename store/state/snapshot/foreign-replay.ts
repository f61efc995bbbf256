/**
 * Replays another store's changes into an empty engine: its current column, and from a given
 * revision on its revision log and history. Memory does not grow with the keys or with a revision.
 * The records have references in place of their values (`foreign-values.ts`).
 */
import { bytesId } from '../../../base/encoding/bytes';
import { crc32 } from '../../../base/encoding/crc32';
import { chunksOf, type KvEngine } from '../../engine';
import type { KeyValue, Revision } from '../../kv';
import {
  continueLogCrc,
  currentKey,
  CurrentRecordHasher,
  CurrentRecordMaker,
  decodeCurrent,
  decodeRevisionLog,
  loggedChange,
  NAMESPACE,
  namespaceBounds,
  putChange,
  putLogCrc,
  putSuperseded,
  RecordWriter,
  startLogCrc,
  type CurrentRecord,
  type RevisionLogRecord,
} from '../../mvcc';
import { DEFAULT_TUNING } from '../../tuning';
import type { BulkWriter } from './bulk-writer';
import { encodeReference } from './foreign-values';

/** A put, or without `pair` a deletion. */
export interface ForeignChange {
  readonly main: Revision;
  readonly key: Uint8Array;
  readonly pair: KeyValue | undefined;
  /** Where the value begins in the other store's file. */
  readonly offset: number;
}

/** The extent of a replay. A revision is 0 if there is no such change. */
export interface Replayed {
  readonly firstLogged: number;
  readonly lastRevision: number;
  readonly logCrc: number;
}

/** Writes `changes` through `bulk` to `engine`. Those from `logFrom` on must have no gaps. */
export async function replayChanges(
  changes: Iterable<ForeignChange>,
  logFrom: number,
  engine: KvEngine,
  bulk: BulkWriter,
): Promise<Replayed> {
  const writer = new RecordWriter();
  const maker = new CurrentRecordMaker();
  const hasher = new CurrentRecordHasher();
  const unwritten = new Map<string, CurrentRecord | undefined>();
  const find = (key: Uint8Array): CurrentRecord | undefined => {
    if (unwritten.has(bytesId(key))) return unwritten.get(bytesId(key));
    const value = engine.getSync(currentKey(key));
    return value && decodeCurrent(engine.location, currentKey(key), value);
  };
  const withReference = (
    pair: KeyValue,
    sub: number,
    offset: number,
    crc: number,
  ): CurrentRecord => {
    const hash = hasher.hash(pair, sub);
    const value = encodeReference({ offset, length: pair.value.length, crc, hash });
    return maker.make({ ...pair, value }, sub);
  };
  let firstLogged = 0;
  let lastRevision = 0;
  let count = 0;
  let readBytes = 0;
  /** The first change of a revision is written last, since it holds their count. */
  let head: ReturnType<typeof loggedChange> | undefined;
  for (const { main, key, pair, offset } of changes) {
    if (main !== lastRevision) {
      if (head !== undefined) putChange(writer, bulk, head, count);
      [lastRevision, count] = [main, 0];
    }
    const sub = count++;
    const valueCrc = pair === undefined ? 0 : crc32(pair.value);
    const record = pair && withReference(pair, sub, offset, valueCrc);
    if (main >= logFrom) {
      firstLogged ||= main;
      const previous = find(key);
      if (previous !== undefined) putSuperseded(writer, bulk, previous, main, sub);
      const change = { ...loggedChange({ main, sub, key, previous, record }), valueCrc };
      if (sub === 0) head = change;
      else putChange(writer, bulk, change, 0);
    }
    if (record === undefined) bulk.delete(currentKey(key));
    else bulk.put(record.engineKey, record.engineValue);
    unwritten.set(bytesId(key), record);
    readBytes += pair?.value.length ?? 0;
    // Reading blocks the event loop until the next write, and references alone fill a batch late.
    if (!bulk.isDue && readBytes < DEFAULT_TUNING.turnBytes) continue;
    readBytes = 0;
    await bulk.write();
    unwritten.clear();
  }
  if (head !== undefined) putChange(writer, bulk, head, count);
  await bulk.write();
  return { firstLogged, lastRevision, logCrc: await writeLogCrcs(engine, bulk) };
}

/** Completes the first record of each revision, and returns the last log CRC. */
async function writeLogCrcs(engine: KvEngine, bulk: BulkWriter): Promise<number> {
  const writer = new RecordWriter();
  let head: RevisionLogRecord | undefined;
  let logCrc = 0;
  for await (const chunk of chunksOf(engine.iterate(namespaceBounds(NAMESPACE.revisionLog)))) {
    for (const { key, value } of chunk) {
      const record = decodeRevisionLog(engine.location, key, value);
      if (record.sub === 0) {
        if (head !== undefined) putLogCrc(writer, bulk, head, logCrc);
        [head, logCrc] = [record, startLogCrc(logCrc)];
      }
      logCrc = continueLogCrc(logCrc, record.crcInput);
    }
    if (bulk.isDue) await bulk.startWrite();
  }
  if (head !== undefined) putLogCrc(writer, bulk, head, logCrc);
  return logCrc;
}
