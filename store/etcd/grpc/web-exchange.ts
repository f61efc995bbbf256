/** A non-gRPC request and its response, over HTTP/1.1 or HTTP/2. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable, Writable } from 'node:stream';
import { StreamDuplex, type Http2Headers, type Http2Stream } from '../../../base/http';
import { clientAddress } from '../../../base/client-address';
import type { Call } from './implementation';

/** One HTTP request, independent of the protocol version. */
export interface WebExchange {
  /** The client's. */
  readonly address: string;
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: Call<never>['metadata'];
  readonly body: Readable;
  /** Sends the headers, and returns the stream for the body. */
  respond(status: number, headers: Readonly<Record<string, string>>): Writable;
  /** Calls `run` when the response is complete or the client disconnects. */
  onClose(run: () => void): void;
}

/** Wraps an HTTP/1.1 request and response. */
export function exchangeOfHttp1(request: IncomingMessage, response: ServerResponse): WebExchange {
  return {
    address: clientAddress(request.socket),
    method: request.method ?? '',
    url: request.url ?? '',
    headers: request.headers,
    body: request,
    respond: (status, headers) => response.writeHead(status, { ...headers }),
    onClose: (run) => response.once('close', run),
  };
}

/** Wraps an HTTP/2 stream. The returned body is also the stream's reader. */
export function exchangeOfHttp2(
  stream: Http2Stream,
  headers: Http2Headers,
  address: string,
  responseHeaders?: Readonly<Record<string, string>>,
): WebExchange & { readonly body: StreamDuplex } {
  const body = new StreamDuplex(stream);
  return {
    address,
    method: headers[':method'] ?? '',
    url: headers[':path'] ?? '',
    headers,
    body,
    respond: (status, fields) => {
      stream.respond({ ':status': status, ...responseHeaders, ...fields });
      return body;
    },
    onClose: (run) => body.once('close', run),
  };
}
