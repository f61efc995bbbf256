/**
 * Encodes large responses in pieces, to bound the memory that they take. Protobuf decodes
 * concatenated messages as one, so each piece is a message with some of the fields.
 */
import { copyBytes } from '../../../base/encoding/bytes';
import type { Given, MessageType, Of } from '../../../base/protobuf';
import { RangeResponse, WatchResponse, type KeyValue } from './generated/etcd';

const PIECE_BYTES = 64 * 1024;

/** All watches of a range get the same list of events, and share one copy of its bytes. */
const encodedEvents = new WeakMap<object, Uint8Array>();

/** The pieces of lists from {@link withSharedEncoding}. */
const encodedPairs = new WeakMap<object, readonly Uint8Array[]>();

/** Encodes pairs once for all responses that get the result. Its bytes are views on that. */
export function withSharedEncoding(
  kvs: readonly Of<typeof KeyValue>[],
): readonly Of<typeof KeyValue>[] {
  const pieces = inPieces(kvs).map((part) => copyBytes(RangeResponse.encodePooled({ kvs: part })));
  const shared = pieces.flatMap((piece) => RangeResponse.decode(piece).kvs);
  encodedPairs.set(shared, pieces);
  return shared;
}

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
  if (kvs.length <= 1) return [RangeResponse.encodePooled(response, headroom)];
  const { header, more, count } = response;
  const pairs =
    encodedPairs.get(kvs) ?? inPieces(kvs).map((part) => RangeResponse.encodePooled({ kvs: part }));
  const first = RangeResponse.encodePooled({ header }, headroom);
  return [first, ...pairs, RangeResponse.encodePooled({ more, count })];
}

function inPieces<Pair extends Given<KeyValue>>(kvs: readonly Pair[]): readonly Pair[][] {
  const parts: Pair[][] = [];
  let start = 0;
  let bytes = 0;
  kvs.forEach(({ key, value }, at) => {
    if (bytes >= PIECE_BYTES) {
      parts.push(kvs.slice(start, at));
      start = at;
      bytes = 0;
    }
    bytes += (key?.length ?? 0) + (value?.length ?? 0);
  });
  return [...parts, kvs.slice(start)];
}
