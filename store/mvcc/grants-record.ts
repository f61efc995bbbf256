/**
 * Since when the users of one member's state have had their permissions (S71). Snapshots do not
 * have this record.
 *
 *   key    00 grants
 *   body   varint authRevision · varint otherRevision · varint grants
 *          · each: text id · varint revision
 */
import { utf8 } from '../../base/encoding/bytes';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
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

/** Writes `grants`. */
export function putGrants(writer: RecordWriter, sink: RecordSink, record: GrantsRecord): void {
  writer.key(NAMESPACE.meta).raw(META_KEYS.grants.subarray(1)).body();
  writer.varint(record.authRevision).varint(record.otherRevision).varint(record.revisions.size);
  for (const [id, revision] of record.revisions) writer.lengthAndRaw(utf8(id)).varint(revision);
  writer.putInto(sink);
}

/** Checks and reads `grants`. */
export function decodeGrants(location: string, value: Uint8Array): GrantsRecord {
  return decodeBody(location, META_KEYS.grants, value, (body) => {
    const authRevision = body.next();
    const otherRevision = body.next();
    const entries = Array.from({ length: body.next() }, (): [string, number] => [
      Buffer.from(body.raw(body.next())).toString(),
      body.next(),
    ]);
    return { authRevision, otherRevision, revisions: new Map(entries) };
  });
}
