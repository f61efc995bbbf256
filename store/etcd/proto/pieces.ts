/**
 * Encodes large responses in pieces, to bound the memory that they take. Protobuf decodes
 * concatenated messages as one, so each piece is a message with some of the fields.
 */
import { derivedOnce } from '../../../base/collections/derived';
import type { Given, MessageType } from '../../../base/protobuf';
import type { EncodedPairs } from './encoded-pairs';
import { eventPieces } from './event-pieces';
import { RangeResponse, SnapshotResponse, WatchResponse } from './generated/etcd';
import type { Event, KeyValue } from './generated/etcd';
import { inParts } from './parts';
import { fieldBytes, writeField } from './record-pair';

const PIECE_BYTES = 64 * 1024;
/** The first byte of a `SnapshotResponse`'s field `blob`. */
const BLOB_TAG = 0x1a;

/** All watches of a range get the same list of events, and share one copy of its bytes. */
const encodedEvents = derivedOnce((events: readonly Given<Event>[]) =>
  inParts(events, eventBytes, PIECE_BYTES).flatMap((part) => eventPieces(part, PIECE_BYTES)),
);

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
  if (type === SnapshotResponse) return snapshotPieces(message, headroom);
  return [type.encodePooled(message, headroom)];
}

/** The last piece is the blob itself, which encoding would copy twice. */
function snapshotPieces(
  { blob, ...others }: Given<SnapshotResponse>,
  headroom: number,
): readonly Uint8Array[] {
  const first = SnapshotResponse.encodePooled(others, headroom);
  if (blob === undefined) return [first];
  const head = new Uint8Array(fieldBytes(blob.length) - blob.length);
  writeField(head, 0, BLOB_TAG, blob.length);
  return [first, head, blob];
}

function watchPieces(response: Given<WatchResponse>, headroom: number): readonly Uint8Array[] {
  const { events } = response;
  const first = WatchResponse.encodePooled({ ...response, events: undefined }, headroom);
  return events === undefined ? [first] : [first, ...encodedEvents(events)];
}

/** In one buffer, a list of many megabytes would be copied each time the buffer grows. */
function rangePieces(response: PairsResponse, headroom: number): readonly Uint8Array[] {
  if (response.encoded !== undefined) return around(response.encoded.pieces(), response, headroom);
  const { kvs = [] } = response;
  if (kvs.length <= 1) return [RangeResponse.encodePooled(response, headroom)];
  const pairs = inParts(kvs, pairBytes, PIECE_BYTES).map((part) =>
    RangeResponse.encodePooled({ kvs: part }),
  );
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

function pairBytes(pair: Given<KeyValue> | undefined): number {
  return (pair?.key?.length ?? 0) + (pair?.value?.length ?? 0);
}

function eventBytes({ kv, prevKv }: Given<Event>): number {
  return pairBytes(kv) + pairBytes(prevKv);
}
