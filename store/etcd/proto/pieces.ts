/**
 * Encodes large responses in pieces, to bound the memory that they take. Protobuf decodes
 * concatenated messages as one, so each piece is a message with some of the fields.
 */
import type { Given, MessageType } from '../../../base/protobuf';
import type { EncodedPairs } from './encoded-pairs';
import { RangeResponse, WatchResponse, type KeyValue } from './generated/etcd';

const PIECE_BYTES = 64 * 1024;

/** All watches of a range get the same list of events, and share one copy of its bytes. */
const encodedEvents = new WeakMap<object, Uint8Array>();

type PairsResponse = Given<RangeResponse> & { readonly encoded?: EncodedPairs };

/** A response with these pairs. Only the JSON gateway reads `kvs`, which decodes them again. */
export function withEncodedPairs(
  { header, more, count }: Given<RangeResponse>,
  encoded: EncodedPairs,
): PairsResponse {
  return {
    header,
    more,
    count,
    encoded,
    get kvs() {
      return encoded.decode();
    },
  };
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
function rangePieces(response: PairsResponse, headroom: number): readonly Uint8Array[] {
  if (response.encoded !== undefined) return around(response.encoded.pieces(), response, headroom);
  const { kvs = [] } = response;
  if (kvs.length <= 1) return [RangeResponse.encodePooled(response, headroom)];
  const pairs = inPieces(kvs).map((part) => RangeResponse.encodePooled({ kvs: part }));
  return around(pairs, response, headroom);
}

/** Adds the other fields of a response to its encoded pairs. */
function around(
  pairs: readonly Uint8Array[],
  { header, more, count }: Given<RangeResponse>,
  headroom: number,
): readonly Uint8Array[] {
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
