/**
 * The revision log: one record per change of the uncompacted window, in the order of revisions,
 * with a pointer to the version it replaced. It feeds watches that are behind. It never holds
 * values: the value is in the current column while it is current and in the history afterwards
 * (docs/internals/keyspace.md), and `valueCrc` ties it to this record.
 *
 *   key    20 ‖ u64(main) ‖ u32(sub)
 *   body   u8 type · [sub 0: varint changeCount] · varint keyLength · key · varint create ·
 *          varint version · lease · varint prevMain · varint prevSub · u32 valueCrc
 *          [sub 0: · u32 logCrc]
 *
 * logCrc(main) = crc32 over logCrc(main - 1) and, in order, the bodies of all changes of main, each
 * without its log CRC: equal on two members exactly if their logs are.
 */
import { assert } from '../../base/assert';
import { crc32 } from '../../base/encoding/crc32';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Revision } from '../kv';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import type { CurrentRecord } from './current-column';
import { NAMESPACE, revisionOfKey } from './keyspace';

/** One change as the log keeps it. */
export interface LoggedChange {
  readonly type: 'put' | 'delete';
  readonly main: Revision;
  readonly sub: number;
  readonly key: Uint8Array;
  readonly createRevision: Revision;
  readonly version: number;
  readonly leaseId: string;
  /** The version this change replaced; 0 for none. */
  readonly previousMain: Revision;
  readonly previousSub: number;
  readonly valueCrc: number;
}

export interface RevisionLogRecord extends LoggedChange {
  /** Sub 0 only: the number of changes in the revision, and the log CRC after all of them. */
  readonly head: { readonly changeCount: number; readonly logCrc: number } | undefined;
  /** What the log CRC covers; a view on the engine's value. */
  readonly crcInput: Uint8Array;
}

const NO_REVISION = 0 as Revision;
const TYPES = ['put', 'delete'] as const;
const crcSeed = new Uint8Array(4);
const crcSeedView = new DataView(crcSeed.buffer);

/** The log record of a change from `previous` to `record`. */
export function loggedChange(change: {
  readonly main: Revision;
  readonly sub: number;
  readonly key: Uint8Array;
  readonly previous: CurrentRecord | undefined;
  readonly record: CurrentRecord | undefined;
}): LoggedChange {
  const { main, sub, key, previous, record } = change;
  return {
    type: record === undefined ? 'delete' : 'put',
    main,
    sub,
    key,
    createRevision: record?.keyValue.createRevision ?? NO_REVISION,
    version: record?.keyValue.version ?? 0,
    leaseId: record?.keyValue.leaseId ?? NO_ID,
    previousMain: previous?.keyValue.modRevision ?? NO_REVISION,
    previousSub: previous?.modSub ?? 0,
    valueCrc: record === undefined ? 0 : crc32(record.keyValue.value),
  };
}

/** Starts the log CRC of a revision from the one before. */
export function startLogCrc(previousLogCrc: number): number {
  crcSeedView.setUint32(0, previousLogCrc);
  return crc32(crcSeed);
}

/** Continues a log CRC over one change. */
export function continueLogCrc(logCrc: number, crcInput: Uint8Array): number {
  return crc32(crcInput, logCrc);
}

/** Writes all changes of one revision; returns the new log CRC. */
export function putRevision(
  writer: RecordWriter,
  sink: RecordSink,
  changes: readonly LoggedChange[],
  previousLogCrc: number,
): number {
  assert(changes.length > 0, 'a revision has a change');
  let logCrc = startLogCrc(previousLogCrc);
  // Sub 0 holds the log CRC over all, so it is written last; its part of the CRC comes first.
  logCrc = continueLogCrc(logCrc, writeBody(writer, changes[0] as LoggedChange, changes.length));
  for (let i = 1; i < changes.length; i++) {
    logCrc = continueLogCrc(logCrc, writeBody(writer, changes[i] as LoggedChange, changes.length));
    writer.putInto(sink);
  }
  // Written again only where other records have used the buffer meanwhile.
  if (changes.length > 1) writeBody(writer, changes[0] as LoggedChange, changes.length);
  writer.u32(logCrc).putInto(sink);
  return logCrc;
}

/** Writes one change of a revision whose log CRC is not known yet; see {@link putLogCrc}. */
export function putChange(
  writer: RecordWriter,
  sink: RecordSink,
  change: LoggedChange,
  changeCount: number,
): void {
  writeBody(writer, change, changeCount);
  if (change.sub === 0) writer.u32(0);
  writer.putInto(sink);
}

/** Writes the first record of a revision again, with another log CRC. */
export function putLogCrc(
  writer: RecordWriter,
  sink: RecordSink,
  { main, crcInput }: RevisionLogRecord,
  logCrc: number,
): void {
  writer.key(NAMESPACE.revisionLog).u64(main).u32(0).body().raw(crcInput).u32(logCrc).putInto(sink);
}

function writeBody(writer: RecordWriter, change: LoggedChange, changeCount: number): Uint8Array {
  writer.key(NAMESPACE.revisionLog).u64(change.main).u32(change.sub).body();
  writer.u8(change.type === 'put' ? 0 : 1);
  if (change.sub === 0) writer.varint(changeCount);
  writer.lengthAndRaw(change.key).varint(change.createRevision).varint(change.version);
  writer.optionalId(change.leaseId);
  writer.varint(change.previousMain).varint(change.previousSub).u32(change.valueCrc);
  return writer.bodySoFar();
}

/** Checks and reads a record of the log. */
export function decodeRevisionLog(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): RevisionLogRecord {
  return decodeBody(location, engineKey, engineValue, (body) => {
    const { main, sub } = revisionOfKey(engineKey);
    const type = TYPES[body.u8()];
    if (type === undefined) throw new RangeError('Unknown change type in the revision log');
    const changeCount = sub === 0 ? body.next() : 0;
    const key = body.raw(body.next());
    const createRevision = body.next() as Revision;
    const version = body.next();
    const leaseId = body.optionalId();
    const previousMain = body.next() as Revision;
    const previousSub = body.next();
    const valueCrc = body.u32();
    const crcInput = body.bytes.subarray(0, body.offset);
    const head = sub === 0 ? { changeCount, logCrc: body.u32() } : undefined;
    return {
      previousMain,
      previousSub,
      valueCrc,
      head,
      crcInput,
      type,
      main,
      sub,
      key,
      createRevision,
      version,
      leaseId,
    };
  });
}
