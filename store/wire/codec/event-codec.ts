/**
 * Events of watches as bytes (`kv-wire.proto`, `Event`). An event is encoded once, however many
 * watches get it: the store hands all of them the same object, and its bytes are kept with it.
 */
import { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';
import type { KeyValue, WatchEvent } from '../../kv';
import { readKeyValue, writeKeyValue } from './value-codec';

const writer = new ProtoWriter();
/** They go when their event goes: nobody holds an event after it was written to a link. */
const encoded = new WeakMap<WatchEvent, Uint8Array>();

/** The bytes of an event, to be copied into frames. */
export function encodeEvent(event: WatchEvent): Uint8Array {
  const known = encoded.get(event);
  if (known !== undefined) return known;
  writer.flag(1, event.kind === 'delete');
  writeKeyValue(writer, 2, event.keyValue);
  writeKeyValue(writer, 3, event.previous);
  const bytes = writer.takePooled();
  encoded.set(event, bytes);
  return bytes;
}

/** Reads what {@link encodeEvent} wrote. */
export function readEvent(reader: ProtoReader): WatchEvent {
  let isDelete = false;
  let keyValue: KeyValue | undefined;
  let previous: KeyValue | undefined;
  while (reader.next()) {
    if (reader.field === 1) isDelete = reader.flag();
    else if (reader.field === 2) keyValue = readKeyValue(reader.message());
    else if (reader.field === 3) previous = readKeyValue(reader.message());
    else reader.skip();
  }
  if (keyValue === undefined) throw new RangeError('Cannot decode an event: received no key');
  return { kind: isDelete ? 'delete' : 'put', keyValue, previous };
}
