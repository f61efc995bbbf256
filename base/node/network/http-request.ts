/**
 * One HTTP/1.1 request, with Node's own trust rules and errors; `NodeHttpsClient` adds Go's. The
 * test kit imports this file, so it must stay quick to load.
 */
import {
  request as plainRequest,
  type Agent,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import { request as tlsRequest, type RequestOptions } from 'node:https';
import { onAbort } from '../../async/abortable';
import { HttpsError } from '../../ports/https-client';

/** Node's options of a request, and what {@link sendRequest} adds. */
export interface SendOptions extends Omit<RequestOptions, 'headers' | 'signal'> {
  readonly url?: string | URL;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Uint8Array | undefined;
  /** Fails the request, or the reading of its response, with its reason. */
  readonly signal?: AbortSignal | undefined;
  /** How long the server may stay silent; 0 for no limit. Fake timers cannot stop it. */
  readonly idleTimeoutMs?: number;
  /** Allows a second attempt if the server closes an idle connection just as it is reused. */
  readonly isIdempotent?: boolean | undefined;
}

const CLOSED_BY_PEER = ['ECONNRESET', 'EPIPE'];

/** Resolves when the headers have arrived, whatever the status. It follows no redirect. */
export function sendRequest(options: SendOptions): Promise<IncomingMessage> {
  const { url, body, signal, idleTimeoutMs, isIdempotent, ...rest } = options;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const headers = { ...rest.headers };
    // Node would send the body of a DELETE without any framing.
    if (body !== undefined && headers['transfer-encoding'] === undefined) {
      headers['content-length'] ??= Buffer.byteLength(body);
    }
    const request = String(url).startsWith('http:') ? plainRequest : tlsRequest;
    const given = { ...rest, headers };
    const outgoing = url === undefined ? request(given) : request(String(url), given);
    let response: IncomingMessage | undefined;
    const stopListening = onAbort(signal, (why) => (response ?? outgoing).destroy(why as Error));
    if (idleTimeoutMs !== undefined) {
      outgoing.setTimeout(idleTimeoutMs, () => outgoing.destroy(new Error('timed out')));
    }
    outgoing.on('response', (message) => resolve((response = message)));
    outgoing.on('error', (error: NodeJS.ErrnoException) => {
      if (response !== undefined) return;
      const isStale = outgoing.reusedSocket && CLOSED_BY_PEER.includes(error.code ?? '');
      if (isStale && isIdempotent === true) {
        // If the server restarted, the other idle connections are dead too.
        if (typeof rest.agent === 'object') closeIdle(rest.agent);
        resolve(sendRequest({ ...options, isIdempotent: false }));
      } else reject(error);
    });
    outgoing.on('close', () => {
      stopListening();
      // After an unrequested protocol upgrade Node emits neither a response nor an error.
      if (response === undefined) reject(new HttpsError('transport', 'EOF'));
    });
    outgoing.end(body);
  });
}

/** Closes the connections of `pool` that carry no request. */
export function closeIdle(pool: Agent): void {
  for (const socket of Object.values(pool.freeSockets).flat()) socket?.destroy();
}

/** The complete lines of a response. Leaving the loop early closes the connection. */
export async function* linesOf(response: IncomingMessage): AsyncGenerator<string, void> {
  let partial = '';
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = (partial + chunk).split('\n');
    partial = lines.pop() ?? '';
    yield* lines;
  }
}
