/**
 * Large answers to GET and LIST are compressed for clients that take gzip (K38). The work is done
 * by node's threads, piece by piece and only as fast as the socket takes the result.
 */
import { pipeline } from 'node:stream';
import { createGzip, type Gzip } from 'node:zlib';
import type { ApiRequest, ApiResponse } from '../../machinery/api-handler';

/** k8s: what is shorter costs more time than it saves. */
export const GZIP_BYTES_MIN = 128 * 1024;

/** zlib's state at the default settings, and the start of the body that was read ahead. */
const GZIP_HELD_BYTES = 256 * 1024 + GZIP_BYTES_MIN;

/** Whether a client can read what is compressed. */
export function acceptsGzip({ headers }: ApiRequest): boolean {
  const encodings = headers['accept-encoding'];
  return encodings?.split(',').some((each) => each.trim() === 'gzip') === true;
}

/** The answer, compressed if that is worth it. */
export async function compressed(answer: ApiResponse): Promise<ApiResponse> {
  if (answer.isProxied === true) return answer;
  if (answer.status !== 200 || answer.hasMessages === true) return answer;
  const body = answer.body instanceof Uint8Array ? answer.body : await wholeIfShort(answer.body);
  if (body instanceof Uint8Array && body.length <= GZIP_BYTES_MIN) return { ...answer, body };
  const gzip = createGzip({ level: 1 });
  // A failure of the source ends the reader of the result; one that stops reading ends the source.
  pipeline(body instanceof Uint8Array ? [body] : body, gzip, () => undefined);
  // Discovery varies by the wanted form already, and caches must go on telling those apart (K57).
  const vary = [answer.headers['vary'] ?? [], 'Accept-Encoding'].flat().join(', ');
  const headers = { ...answer.headers, 'content-encoding': 'gzip', vary };
  const sourceBytes = body instanceof Uint8Array ? body.length : (answer.heldBytes ?? 0);
  return { ...answer, headers, body: endable(gzip), heldBytes: sourceBytes + GZIP_HELD_BYTES };
}

/**
 * The stream, ended when its reader lets go of it. A stream's own iterator does not end it before
 * the first byte was read, and its source would wait for ever.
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

/** Reads a stream until it is known to be long; returns all of it if it is not. */
async function wholeIfShort(
  stream: AsyncIterable<Uint8Array>,
): Promise<Uint8Array | AsyncIterable<Uint8Array>> {
  const chunks = stream[Symbol.asyncIterator]();
  const first: Uint8Array[] = [];
  for (let bytes = 0; bytes <= GZIP_BYTES_MIN;) {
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
