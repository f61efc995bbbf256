/** List responses: one buffer for a short list, otherwise a stream that the socket pulls. */
import type { Eventual } from '../../../base/async/eventual';
import type { Flow, Work } from '../../../base/async/scheduler';
import type { ApiResponse } from '../../machinery/api-handler';
import { PROTOBUF_TYPE } from '../../schema';
import { jsonLengthOf, type StoredObject } from '../../storage';
import type { RequestContext } from '../request-context';
import {
  jsonList,
  prettyJsonList,
  protobufList,
  yamlList,
  type EncodedList,
  type ListDocument,
} from './list-encoders';
import { isPretty, type Representation } from './negotiate';

/** Approximate chunk size. Batching avoids one socket write per object. */
const CHUNK_BYTES = 64 * 1024;
/** Chunks in memory per stream: the first, the one being written, and one in the socket's queue. */
const CHUNKS_HELD = 3;
/** Objects measured between two yields. Measuring one costs less than reading the clock. */
const SIZES_PER_STEP = 1024;

/** Responds with a list in the negotiated media type. */
export function listResponse(
  context: RequestContext,
  representation: Representation,
  list: ListDocument,
): Eventual<ApiResponse> {
  return context.flow.run(respond(context, representation, list), context.signal);
}

/** A single chunk becomes a buffer, which gets a Content-Length, and more become a stream. */
function* respond(
  context: RequestContext,
  representation: Representation,
  list: ListDocument,
): Work<ApiResponse> {
  const encoded = yield* encode(context, representation, list);
  const chunks = new Chunks(encoded, list.items);
  const first = yield* chunks.next();
  const head = { status: 200, headers: { 'content-type': representation.mediaType } };
  if (chunks.isOver) return { ...head, body: first };
  const { total, largest } = yield* sizesOf(list.items);
  // Objects of the watch cache are in memory anyway.
  const ownBytes = context.record.servedFrom === 'cache' ? 0 : total;
  const heldBytes = ownBytes + (encoded.bufferedBytes ?? 0) + CHUNKS_HELD * (CHUNK_BYTES + largest);
  return { ...head, body: streamOf(first, chunks, context.flow), heldBytes };
}

function* encode(
  { request, types }: RequestContext,
  { mediaType, isIndented = false }: Representation,
  list: ListDocument,
): Work<EncodedList> {
  if (mediaType === PROTOBUF_TYPE) return yield* protobufList(list, types);
  if (mediaType === 'application/yaml') return yamlList(list);
  const pretty = isIndented || isPretty(request.query, request.headers['user-agent']);
  return pretty ? prettyJsonList(list) : jsonList(list);
}

function* sizesOf(items: readonly StoredObject[]): Work<{ total: number; largest: number }> {
  let total = 0;
  let largest = 0;
  let count = 0;
  for (const item of items) {
    const bytes = jsonLengthOf(item);
    total += bytes;
    largest = Math.max(largest, bytes);
    if (++count % SIZES_PER_STEP === 0) yield;
  }
  return { total, largest };
}

/** The bytes of a list, a chunk at a time. */
class Chunks {
  readonly #list: EncodedList;
  readonly #items: readonly StoredObject[];
  #index = 0;

  constructor(list: EncodedList, items: readonly StoredObject[]) {
    this.#list = list;
    this.#items = items;
  }

  /** Whether all items have been encoded. Meaningful only after the first chunk. */
  get isOver(): boolean {
    return this.#index === this.#items.length;
  }

  *next(): Work<Uint8Array> {
    const { start, separator, item, end } = this.#list;
    const pieces = this.#index === 0 ? [start] : [];
    for (let bytes = 0; bytes < CHUNK_BYTES && !this.isOver;) {
      const index = this.#index++;
      if (index > 0 && separator !== undefined) pieces.push(separator);
      for (const piece of item(this.#items[index] as StoredObject, index)) {
        pieces.push(piece);
        bytes += piece.length;
      }
      yield;
    }
    if (this.isOver) pieces.push(end);
    return Buffer.concat(pieces);
  }
}

/** Yields the chunks on demand. It needs no signal: a consumer that stops asks for no more. */
async function* streamOf(
  first: Uint8Array,
  chunks: Chunks,
  flow: Flow,
): AsyncGenerator<Uint8Array> {
  yield first;
  while (!chunks.isOver) yield await flow.run(chunks.next());
}
