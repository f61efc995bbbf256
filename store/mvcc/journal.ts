/**
 * The journal: one record per applied batch, each linked to the one before by a checksum. LevelDB
 * can lose batches from the middle of its own log without an error; the links reveal the gap at the
 * next start.
 *
 *   key    01 ‖ u64(lastIndex)
 *   body   varint firstIndex · varint lastTerm · varint revisionAfter · varint changeCount ·
 *          u32 prevLink · u32 link
 *
 * link = crc32 over prevLink and all preceding fields, key included.
 */
import { crc32 } from '../../base/encoding/crc32';
import { readU64 } from '../../base/encoding/safe-integer';
import type { Revision } from '../kv';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import { NAMESPACE } from './keyspace';

/** One applied batch: whole entries [firstIndex, lastIndex]. */
export interface JournalRecord {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly revisionAfter: Revision;
  /** The batch's engine changes before this record. Only for diagnosing corruption. */
  readonly changeCount: number;
  readonly previousLink: number;
  readonly link: number;
}

const LINK_BYTES = 4;

/** Writes a record; returns its link. */
export function putJournal(
  writer: RecordWriter,
  sink: RecordSink,
  record: Omit<JournalRecord, 'link'>,
): number {
  writer.key(NAMESPACE.journal).u64(record.lastIndex).body();
  writer.varint(record.firstIndex).varint(record.lastTerm).varint(record.revisionAfter);
  writer.varint(record.changeCount).u32(record.previousLink);
  const link = crc32(writer.bodySoFar(), record.lastIndex % 2 ** 32);
  writer.u32(link).putInto(sink);
  return link;
}

/**
 * Starts the journal of a received or restored state with one record for all earlier entries. The
 * record of the last flush therefore always exists, and its absence means that the flush was lost.
 * Returns the state's new link.
 */
export function beginJournal(
  writer: RecordWriter,
  sink: RecordSink,
  applied: {
    readonly index: number;
    readonly term: number;
    readonly revision: Revision;
    readonly link: number;
  },
): number {
  return putJournal(writer, sink, {
    firstIndex: applied.index,
    lastIndex: applied.index,
    lastTerm: applied.term,
    revisionAfter: applied.revision,
    changeCount: 0,
    previousLink: applied.link,
  });
}

/** Checks and reads a record, its own link included. */
export function decodeJournal(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): JournalRecord {
  const view = new DataView(engineKey.buffer, engineKey.byteOffset, engineKey.byteLength);
  const lastIndex = readU64(view, 1);
  return decodeBody(location, engineKey, engineValue, (body) => {
    const firstIndex = body.next();
    const lastTerm = body.next();
    const revisionAfter = body.next() as Revision;
    const changeCount = body.next();
    const previousLink = body.u32();
    const link = body.u32();
    const linked = body.bytes.subarray(0, body.offset - LINK_BYTES);
    if (crc32(linked, lastIndex % 2 ** 32) !== link) throw new RangeError('invalid journal link');
    return { firstIndex, lastIndex, lastTerm, revisionAfter, changeCount, previousLink, link };
  });
}
