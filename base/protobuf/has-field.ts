/** Looks into a message whose schema is not at hand. */
import { Reader } from 'protobufjs/minimal';

const LENGTH_DELIMITED = 2;

/** Whether the field numbers lead to a nested message that is not empty. Throws if malformed. */
export function hasField(message: Uint8Array, [number, ...rest]: readonly number[]): boolean {
  if (number === undefined) return message.length > 0;
  const reader = new Reader(message);
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ((number << 3) | LENGTH_DELIMITED)) return hasField(reader.bytes(), rest);
    reader.skipType(tag & 7);
  }
  return false;
}
