/** List responses: one buffer for a short list, otherwise a stream that the socket pulls. */
import type { ApiResponse } from '../../machinery/api-handler';
import { PROTOBUF_TYPE } from '../../schema';
import { EncodedObject, type StoredObject } from '../../storage';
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
/** One is read ahead, one is being written, and one waits in the socket's queue. */
const CHUNKS_HELD = 3;

/** Responds with a list in the negotiated media type. */
export function listResponse(
  context: RequestContext,
  representation: Representation,
  list: ListDocument,
): ApiResponse {
  const encoded = encode(context, representation, list);
  const body = wholeOrStream(inChunks(encoded, list.items));
  const response = { status: 200, headers: { 'content-type': representation.mediaType }, body };
  if (body instanceof Uint8Array) return response;
  const { total, largest } = sizesOf(list.items);
  // Objects of the watch cache are in memory anyway.
  const ownBytes = context.record.servedFrom === 'cache' ? 0 : total;
  const heldBytes = ownBytes + (encoded.bufferedBytes ?? 0) + CHUNKS_HELD * (CHUNK_BYTES + largest);
  return { ...response, heldBytes };
}

function encode(
  { request, types }: RequestContext,
  { mediaType, isIndented = false }: Representation,
  list: ListDocument,
): EncodedList {
  if (mediaType === PROTOBUF_TYPE) return protobufList(list, types);
  if (mediaType === 'application/yaml') return yamlList(list);
  const pretty = isIndented || isPretty(request.query, request.headers['user-agent']);
  return pretty ? prettyJsonList(list) : jsonList(list);
}

function sizesOf(items: readonly StoredObject[]): { total: number; largest: number } {
  let [total, largest] = [0, 0];
  for (const item of items) {
    const bytes = item instanceof EncodedObject ? item.jsonLength : item.json.length;
    total += bytes;
    largest = Math.max(largest, bytes);
  }
  return { total, largest };
}

function* inChunks(
  { start, separator, item, end }: EncodedList,
  items: readonly StoredObject[],
): Generator<Uint8Array, undefined> {
  let pending = [start];
  let pendingBytes = start.length;
  for (let index = 0; index < items.length; index++) {
    if (index > 0 && separator !== undefined) {
      pending.push(separator);
      pendingBytes += separator.length;
    }
    for (const piece of item(items[index] as StoredObject, index)) {
      pending.push(piece);
      pendingBytes += piece.length;
    }
    if (pendingBytes < CHUNK_BYTES) continue;
    yield Buffer.concat(pending, pendingBytes);
    pending = [];
    pendingBytes = 0;
  }
  if (pendingBytes + end.length > 0) yield Buffer.concat([...pending, end]);
  return undefined;
}

/** Returns a single chunk as a buffer, which gets a Content-Length, and more as a stream. */
function wholeOrStream(chunks: Generator<Uint8Array, undefined>): ApiResponse['body'] {
  const first = chunks.next();
  let next = chunks.next();
  if (first.done === true) return new Uint8Array();
  if (next.done === true) return first.value;
  let isFirst = true;
  return {
    [Symbol.asyncIterator]: () => ({
      next: () => {
        const result = isFirst ? first : next;
        if (!isFirst) next = chunks.next();
        isFirst = false;
        return Promise.resolve(result);
      },
      return: () => Promise.resolve({ value: undefined, done: true }),
    }),
  };
}
