/**
 * Compresses large GET and LIST responses for clients that accept gzip (K38). Compression runs on
 * Node's thread pool, chunk by chunk, and only as fast as the socket accepts the output.
 */
import { pipeline } from 'node:stream';
import { createGzip, type Gzip } from 'node:zlib';
import type { ApiRequest, ApiResponse } from '../../machinery/api-handler';

/** k8s: compressing a smaller response costs more time than it saves. */
export const GZIP_BYTES_MIN = 128 * 1024;

/** zlib's state at the default settings, and the start of the body that was read ahead. */
const GZIP_HELD_BYTES = 256 * 1024 + GZIP_BYTES_MIN;

/** Whether the client's Accept-Encoding includes gzip. */
export function acceptsGzip({ headers }: ApiRequest): boolean {
  const encodings = headers['accept-encoding'];
  return encodings?.split(',').some((each) => each.trim() === 'gzip') === true;
}

/** Compresses a 200 response if it is large enough. */
export async function compressed(answer: ApiResponse): Promise<ApiResponse> {
  if (answer.isProxied === true) return answer;
  if (answer.status !== 200 || answer.hasMessages === true) return answer;
  const body = await wholeIfShort(answer.body, GZIP_BYTES_MIN);
  if (body instanceof Uint8Array && body.length <= GZIP_BYTES_MIN) return { ...answer, body };
  const gzip = createGzip({ level: 1 });
  // An error in the source reaches the consumer, and a consumer that stops closes the source.
  pipeline(body instanceof Uint8Array ? [body] : body, gzip, () => undefined);
  // Discovery already varies by Accept, and caches must keep distinguishing its forms (K57).
  const vary = [answer.headers['vary'] ?? [], 'Accept-Encoding'].flat().join(', ');
  const headers = { ...answer.headers, 'content-encoding': 'gzip', vary };
  const sourceBytes = body instanceof Uint8Array ? body.length : (answer.heldBytes ?? 0);
  return { ...answer, headers, body: endable(gzip), heldBytes: sourceBytes + GZIP_HELD_BYTES };
}

/**
 * Destroys the stream when its consumer stops. A stream's own iterator does not do so before the
 * first read, which would leave the source waiting forever.
 */
function endable(stream: Gzip): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]: () => {
      const chunks = (stream as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
      const end = (): Promise<IteratorResult<Uint8Array>> => {
        stream.destroy();
        return Promise.resolve({ value: undefined, done: true });
      };
      return { next: () => chunks.next(), return: end };
    },
  };
}

/** Buffers a stream up to `bytesMax`. Returns the bytes if it ends, else a stream. */
export async function wholeIfShort(
  stream: Uint8Array | AsyncIterable<Uint8Array>,
  bytesMax: number,
): Promise<Uint8Array | AsyncIterable<Uint8Array>> {
  if (stream instanceof Uint8Array) return stream;
  const chunks = stream[Symbol.asyncIterator]();
  const first: Uint8Array[] = [];
  for (let bytes = 0; bytes <= bytesMax;) {
    const next = await chunks.next();
    if (next.done === true) return Buffer.concat(first);
    first.push(next.value);
    bytes += next.value.length;
  }
  return continued(first, chunks);
}

async function* continued(
  first: readonly Uint8Array[],
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* first;
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) {
      yield next.value;
    }
  } finally {
    await rest.return?.();
  }
}
