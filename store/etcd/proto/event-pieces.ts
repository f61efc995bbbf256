/** Encodes a watch event around its values, so that large ones are sent without a copy. */
import { assert } from '../../../base/assert';
import { concatBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { varintLength, writeVarint } from '../../../base/encoding/varint';
import type { Given } from '../../../base/protobuf';
import { Event, KeyValue } from './generated/etcd';

/** The numbers of the fields that lead from a `WatchResponse` to a value. */
const FIELD = { events: 11, kv: 2, prevKv: 3, value: 5 } as const;
const LENGTH_DELIMITED = 2;

/** The bytes of a `WatchResponse` that has only this event. Some pieces are its values. */
export function eventPieces({ type, kv, prevKv }: Given<Event>): readonly Uint8Array[] {
  const [first, ...rest] = [...pairPieces(FIELD.kv, kv), ...pairPieces(FIELD.prevKv, prevKv)];
  return field(FIELD.events, [Event.encodePooled({ type }), first ?? EMPTY_BYTES], rest);
}

function pairPieces(number: number, pair: Given<KeyValue> | undefined): readonly Uint8Array[] {
  if (pair === undefined) return [];
  const { value = EMPTY_BYTES } = pair;
  const others = KeyValue.encodePooled({ ...pair, value: undefined });
  return field(number, [others, fieldHead(FIELD.value, value.length)], [value]);
}

/** A field whose content begins with `copied`, and goes on with `shared`. */
function field(
  number: number,
  copied: readonly Uint8Array[],
  shared: readonly Uint8Array[],
): readonly Uint8Array[] {
  const length = [...copied, ...shared].reduce((sum, piece) => sum + piece.length, 0);
  return [concatBytes(fieldHead(number, length), ...copied), ...shared];
}

/** The tag and the length of a field of bytes. */
export function fieldHead(number: number, length: number): Uint8Array {
  assert(number < 16, 'the tag of a field has one byte');
  const head = new Uint8Array(1 + varintLength(length));
  head[0] = (number << 3) | LENGTH_DELIMITED;
  writeVarint(head, 1, length);
  return head;
}
