/** The request for a watch as bytes (`kv-wire.proto`, `Watch`). */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';
import type { KeyRange, Revision } from '../../kv';
import type { ClientBody } from '../messages';
import { readRange, writeRange } from './value-codec';

type WatchBody = Extract<ClientBody, { readonly kind: 'watch' }>;

/** Writes the fields of a request for a watch. */
export function writeWatch(writer: ProtoWriter, body: WatchBody): void {
  const { range, startRevision, filter, fragments } = body;
  writeRange(writer, 1, range);
  writer.counter(2, startRevision);
  writer.flag(50, filter.noPuts).flag(51, filter.noDeletes).flag(52, filter.noPrevious);
  writer.flag(53, fragments);
}

/** Reads them. */
export function readWatch(reader: ProtoReader): WatchBody {
  let range: KeyRange = { start: EMPTY_BYTES, end: undefined };
  let startRevision = 0;
  let fragments = false;
  const filter = { noPuts: false, noDeletes: false, noPrevious: false };
  while (reader.next()) {
    if (reader.field === 1) range = readRange(reader.message());
    else if (reader.field === 2) startRevision = reader.counter();
    else if (reader.field === 50) filter.noPuts = reader.flag();
    else if (reader.field === 51) filter.noDeletes = reader.flag();
    else if (reader.field === 52) filter.noPrevious = reader.flag();
    else if (reader.field === 53) fragments = reader.flag();
    else reader.skip();
  }
  return { kind: 'watch', range, startRevision: startRevision as Revision, filter, fragments };
}
