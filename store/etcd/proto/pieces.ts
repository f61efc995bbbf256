/**
 * Encodes large responses in pieces, to bound the memory that they take. Protobuf decodes
 * concatenated messages as one, so each piece is a message with some of the fields.
 */
import type { Given, MessageType } from '../../../base/protobuf';
import { RangeResponse, WatchResponse } from './generated/etcd';

const PIECE_BYTES = 64 * 1024;

/** All watches of a range get the same list of events, and share one copy of its bytes. */
const encodedEvents = new WeakMap<object, Uint8Array>();

/**
 * The first piece starts with `headroom` bytes that the caller must fill. The other pieces may be
 * shared, and must not be changed.
 */
export function encodePieces(
  type: MessageType<object>,
  message: object,
  headroom: number,
): readonly Uint8Array[] {
  if (type === WatchResponse) return watchPieces(message, headroom);
  if (type === RangeResponse) return rangePieces(message, headroom);
  return [type.encodePooled(message, headroom)];
}

function watchPieces(response: Given<WatchResponse>, headroom: number): readonly Uint8Array[] {
  const { events } = response;
  const first = WatchResponse.encodePooled({ ...response, events: undefined }, headroom);
  if (events === undefined) return [first];
  let shared = encodedEvents.get(events);
  if (shared === undefined) {
    shared = WatchResponse.encode({ events });
    encodedEvents.set(events, shared);
  }
  return [first, shared];
}

/** In one buffer, a list of many megabytes would be copied each time the buffer grows. */
function rangePieces(response: Given<RangeResponse>, headroom: number): readonly Uint8Array[] {
  const { kvs = [] } = response;
  let { header } = response;
  const parts: Given<RangeResponse>[] = [];
  let start = 0;
  let bytes = 0;
  kvs.forEach(({ key, value }, at) => {
    if (bytes >= PIECE_BYTES) {
      parts.push({ header, kvs: kvs.slice(start, at) });
      header = undefined;
      start = at;
      bytes = 0;
    }
    bytes += (key?.length ?? 0) + (value?.length ?? 0);
  });
  parts.push({ ...response, header, kvs: kvs.slice(start) });
  return parts.map((part, at) => RangeResponse.encodePooled(part, at === 0 ? headroom : 0));
}
