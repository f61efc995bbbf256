/** A part of a snapshot as it travels (`kv-wire.proto`, `SnapshotPart`). */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';
import type { Revision } from '../../kv';
import type { ServerBody } from '../messages';

type SnapshotPart = Extract<ServerBody, { readonly kind: 'snapshot' }>;

/** Writes the fields of a part. */
export function writeSnapshotPart(writer: ProtoWriter, { revision, bytes }: SnapshotPart): void {
  writer.counter(1, revision).bytes(2, bytes);
}

/** Reads what {@link writeSnapshotPart} wrote. */
export function readSnapshotPart(reader: ProtoReader): SnapshotPart {
  let revision = 0 as Revision;
  let bytes: Uint8Array = EMPTY_BYTES;
  while (reader.next()) {
    if (reader.field === 1) revision = reader.counter() as Revision;
    else if (reader.field === 2) bytes = reader.bytes();
    else reader.skip();
  }
  return { kind: 'snapshot', revision, bytes };
}
