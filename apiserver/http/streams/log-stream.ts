/** A log over a WebSocket: its bytes in messages, after an empty one. */
import { pipeline } from 'node:stream/promises';
import type { ApiResponse } from '../../machinery/api-handler';
import type { StreamService } from './negotiate';

/** Sends the body of a log's response. */
export function logStream(body: ApiResponse['body']): StreamService {
  async function* messages(isBase64: boolean): AsyncGenerator<Uint8Array | string> {
    yield '';
    for await (const chunk of body instanceof Uint8Array ? [body] : body) {
      if (chunk.length > 0) yield isBase64 ? Buffer.from(chunk).toString('base64') : chunk;
    }
  }
  return {
    websocket: ['binary.k8s.io', 'base64.binary.k8s.io', ''],
    spdy: [],
    serve: ({ connection, protocol }) =>
      pipeline(messages(protocol.startsWith('base64')), connection.resume()),
  };
}
