/**
 * Since when the users of one member's state have had their permissions (S71). Snapshots do not
 * have these records. Most changes rewrite only the second, which is short.
 *
 *   key    00 grants
 *   body   varint authRevision · varint otherRevision · varint grants
 *          · each: text id · varint revision
 *
 *   key    00 newGrants
 *   body   varint authRevision · varint baseAuthRevision · the grants as above
 */
import { utf8 } from '../../base/encoding/bytes';
import { decodeBody, type BodyReader, type RecordSink, type RecordWriter } from './checked-record';
import { NAMESPACE } from './keyspace';
import { META_KEYS } from './meta';

/** The store's revision at each grant of a role or a permission. */
export interface GrantsRecord {
  /** The revision of the auth table that it describes. */
  readonly authRevision: number;
  /** The grants that are not listed were made by this revision. */
  readonly otherRevision: number;
  /** Oldest first. */
  readonly revisions: ReadonlyMap<string, number>;
}

/** The grants since `grants` was written. */
export interface NewGrantsRecord extends Omit<GrantsRecord, 'otherRevision'> {
  /** The `authRevision` of the record that it continues. */
  readonly baseAuthRevision: number;
}

/** Writes `grants`. */
export function putGrants(writer: RecordWriter, sink: RecordSink, record: GrantsRecord): void {
  writer.key(NAMESPACE.meta).raw(META_KEYS.grants.subarray(1)).body();
  writer.varint(record.authRevision).varint(record.otherRevision);
  writeRevisions(writer, record.revisions).putInto(sink);
}

/** Writes `newGrants`. */
export function putNewGrants(
  writer: RecordWriter,
  sink: RecordSink,
  record: NewGrantsRecord,
): void {
  writer.key(NAMESPACE.meta).raw(META_KEYS.newGrants.subarray(1)).body();
  writer.varint(record.authRevision).varint(record.baseAuthRevision);
  writeRevisions(writer, record.revisions).putInto(sink);
}

/** Checks and reads `grants`. */
export function decodeGrants(location: string, value: Uint8Array): GrantsRecord {
  return decodeBody(location, META_KEYS.grants, value, (body) => ({
    authRevision: body.next(),
    otherRevision: body.next(),
    revisions: readRevisions(body),
  }));
}

/** Checks and reads `newGrants`. */
export function decodeNewGrants(location: string, value: Uint8Array): NewGrantsRecord {
  return decodeBody(location, META_KEYS.newGrants, value, (body) => ({
    authRevision: body.next(),
    baseAuthRevision: body.next(),
    revisions: readRevisions(body),
  }));
}

function writeRevisions(writer: RecordWriter, revisions: GrantsRecord['revisions']): RecordWriter {
  writer.varint(revisions.size);
  for (const [id, revision] of revisions) writer.lengthAndRaw(utf8(id)).varint(revision);
  return writer;
}

function readRevisions(body: BodyReader): GrantsRecord['revisions'] {
  const entries = Array.from({ length: body.next() }, (): [string, number] => [
    Buffer.from(body.raw(body.next())).toString(),
    body.next(),
  ]);
  return new Map(entries);
}
