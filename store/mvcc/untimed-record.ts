/**
 * The revisions whose time one member does not know. Snapshots do not have this record.
 *
 *   key    00 untimed
 *   body   varint judgedRevision · varint currentMs · varint spans · each: varint from · varint to
 */
import type { RevisionSpan } from '../retained';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import { NAMESPACE } from './keyspace';
import { META_KEYS } from './meta';

/** The revisions that may have been written long before their time in the timeline. */
export interface UntimedRecord {
  /** `spans` is complete up to this revision. */
  readonly judgedRevision: number;
  /** When the member last had all of the cluster's writes, in milliseconds since 1970. */
  readonly currentMs: number;
  /** In order. */
  readonly spans: readonly RevisionSpan[];
}

/** Writes `untimed`. */
export function putUntimed(writer: RecordWriter, sink: RecordSink, record: UntimedRecord): void {
  writer.key(NAMESPACE.meta).raw(META_KEYS.untimed.subarray(1)).body();
  writer.varint(record.judgedRevision).varint(record.currentMs).varint(record.spans.length);
  for (const { from, to } of record.spans) writer.varint(from).varint(to);
  writer.putInto(sink);
}

/** Checks and reads `untimed`. */
export function decodeUntimed(location: string, value: Uint8Array): UntimedRecord {
  return decodeBody(location, META_KEYS.untimed, value, (body) => ({
    judgedRevision: body.next(),
    currentMs: body.next(),
    spans: Array.from({ length: body.next() }, () => ({ from: body.next(), to: body.next() })),
  }));
}
