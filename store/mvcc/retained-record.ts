/**
 * What one member retains below the compact revision (S71). Snapshots do not have this record.
 *
 *   key    00 retention
 *   body   varint revision · varint periods · each: varint revision · varint time · varint bytes
 *
 * A period's revision and time are the differences to those of the previous one.
 */
import type { Period, Timeline } from '../timeline';
import { corrupt } from '../errors';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import { NAMESPACE } from './keyspace';
import { META_KEYS } from './meta';

/** The stored part of a member's retained history. */
export interface RetainedRecord {
  /** The changes up to this revision may be removed once they are compacted. */
  readonly releasedRevision: number;
  readonly timeline: Timeline;
}

const ZERO: Period = { revision: 0, timeMs: 0, bytes: 0 };

/** Writes `retention`. */
export function putRetained(
  writer: RecordWriter,
  sink: RecordSink,
  { releasedRevision, timeline }: RetainedRecord,
): void {
  writer.key(NAMESPACE.meta).raw(META_KEYS.retention.subarray(1)).body();
  writer.varint(releasedRevision).varint(timeline.length);
  let previous = ZERO;
  for (const period of timeline) {
    writer.varint(period.revision - previous.revision).varint(period.timeMs - previous.timeMs);
    writer.varint(period.bytes);
    previous = period;
  }
  writer.putInto(sink);
}

/** Checks and reads `retention`. */
export function decodeRetained(location: string, value: Uint8Array): RetainedRecord {
  return decodeBody(location, META_KEYS.retention, value, (body) => {
    const releasedRevision = body.next();
    let previous = ZERO;
    const [first, ...rest] = Array.from({ length: body.next() }, () => {
      const revision = previous.revision + body.next();
      const timeMs = previous.timeMs + body.next();
      return (previous = { revision, timeMs, bytes: body.next() });
    });
    if (first === undefined) throw corrupt(location, 'meta record "retention" has no period');
    return { releasedRevision, timeline: [first, ...rest] };
  });
}
