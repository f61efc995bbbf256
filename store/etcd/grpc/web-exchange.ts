/** A request that is no gRPC, and the way to answer it, in HTTP of either version. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable, Writable } from 'node:stream';
import { StreamDuplex, type Http2Headers, type Http2Stream } from '../../../base/http';
import type { Call } from './implementation';

/** One request. */
export interface WebExchange {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: Call<never>['metadata'];
  readonly body: Readable;
  /** Begins the answer; its body is what is written then. */
  respond(status: number, headers: Readonly<Record<string, string>>): Writable;
  /** Calls `run` when the answer is complete, or the client has gone. */
  onClose(run: () => void): void;
}

/** Of HTTP/1.1. */
export function exchangeOfHttp1(request: IncomingMessage, response: ServerResponse): WebExchange {
  return {
    method: request.method ?? '',
    url: request.url ?? '',
    headers: request.headers,
    body: request,
    respond: (status, headers) => response.writeHead(status, { ...headers }),
    onClose: (run) => response.once('close', run),
  };
}

/** Of HTTP/2; the body is also who reads the stream. */
export function exchangeOfHttp2(
  stream: Http2Stream,
  headers: Http2Headers,
): WebExchange & { readonly body: StreamDuplex } {
  const body = new StreamDuplex(stream);
  return {
    method: headers[':method'] ?? '',
    url: headers[':path'] ?? '',
    headers,
    body,
    respond: (status, fields) => {
      stream.respond({ ':status': status, ...fields });
      return body;
    },
    onClose: (run) => body.once('close', run),
  };
}
