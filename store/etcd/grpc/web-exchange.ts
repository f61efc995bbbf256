/** A non-gRPC request and its response, over HTTP/1.1 or HTTP/2. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import {
  CONNECTION_HEADERS,
  StreamDuplex,
  type Http2Headers,
  type Http2Stream,
} from '../../../base/http';
import { clientAddress } from '../../../base/client-address';
import { certifiedNamesOf, type CertifiedNames } from '../../../base/tls';
import type { ClientMemory, MemoryShare } from '../../client-memory';
import type { Call } from './implementation';
import { outflowOf } from './server-call';
import { StreamWindow, type Outflow } from './stream-window';

const SLICE_BYTES = 256 * 1024;

/** The connection of an exchange. */
interface Client {
  readonly address: string;
  readonly memory: MemoryShare;
  readonly window: StreamWindow;
  readonly certificate?: CertifiedNames | undefined;
}

/** A response body of many messages, which count against the connection's window. */
export interface StreamedBody {
  readonly outflow: Pick<Outflow, 'isCongested' | 'admits'>;
  /** Call it after `respond`. */
  write(bytes: Uint8Array): void;
}

/** One HTTP request, independent of the protocol version. */
export interface WebExchange {
  /** The client's. */
  readonly address: string;
  /** The names in the client's certificate. */
  certifiedNames(): CertifiedNames | undefined;
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: Call<never>['metadata'];
  readonly body: Readable;
  readonly memory: MemoryShare;
  /** Prepares a streamed response. `onRoom` is called when it may go on. */
  streamed(onRoom: () => void): StreamedBody;
  /** Writes a whole body, which counts against the memory. Call it after `respond`. */
  end(text: string): void;
  /** Sends the headers, and returns the stream for the body. */
  respond(status: number, headers: Readonly<Record<string, string>>): Writable;
  /** Calls `run` when the response is complete or the client disconnects. */
  onClose(run: () => void): void;
}

/** Gives each HTTP/1.1 connection its share of the memory. */
export class Http1Clients {
  readonly #memory: ClientMemory;
  readonly #clients = new WeakMap<Socket, Client>();

  constructor(memory: ClientMemory) {
    this.#memory = memory;
  }

  /** Wraps a request and its response. */
  exchangeOf(request: IncomingMessage, response: ServerResponse): WebExchange {
    const client = this.#clients.getOrInsertComputed(request.socket, (it) => this.#open(it));
    return {
      address: client.address,
      certifiedNames: () => certifiedNamesOf(request.socket),
      memory: client.memory,
      method: request.method ?? '',
      url: request.url ?? '',
      headers: request.headers,
      body: request,
      streamed: (onRoom) => streamedOverHttp1(response, client, onRoom),
      end: (text) => endOverHttp1(response, client.memory, text),
      respond: (status, headers) => response.writeHead(status, { ...headers }),
      onClose: (run) => response.once('close', run),
    };
  }

  #open(socket: Socket): Client {
    const address = clientAddress(socket);
    const memory = this.#memory.open({ address, close: () => socket.destroy() });
    if (socket.destroyed) memory.close();
    else socket.once('close', () => memory.close());
    return { address, memory, window: new StreamWindow(memory) };
  }
}

/** Writes slice by slice: only a completed write shows that a slow client reads. */
function endOverHttp1(response: ServerResponse, memory: MemoryShare, text: string): void {
  const body = Buffer.from(text);
  memory.hold(body.length);
  response.once('close', () => memory.hold(-body.length));
  const writeFrom = (start: number): void => {
    const end = start + SLICE_BYTES;
    if (end >= body.length) {
      response.end(body.subarray(start));
      return;
    }
    response.write(body.subarray(start, end), (error) => {
      if (error) return;
      memory.sent(SLICE_BYTES);
      writeFrom(end);
    });
  };
  writeFrom(0);
}

function streamedOverHttp1(
  response: ServerResponse,
  { memory, window }: Client,
  onRoom: () => void,
): StreamedBody {
  const outflow = window.open({
    onRoom,
    awaitsReader: () => true,
    reset: () => response.destroy(),
  });
  let queuedBytes = 0;
  const count = (bytes: number): void => {
    queuedBytes += bytes;
    memory.queue(bytes);
    outflow.queue(bytes);
  };
  const write = (bytes: Uint8Array): void => {
    count(bytes.length);
    response.write(bytes, () => {
      count(-bytes.length);
      if (queuedBytes === 0) onRoom();
    });
  };
  response.once('close', () => outflow.close());
  return { outflow, write };
}

/** Wraps an HTTP/2 stream. The returned body is also the stream's reader. */
export function exchangeOfHttp2(
  stream: Http2Stream,
  headers: Http2Headers,
  { address, memory, window, certificate }: Client,
  responseHeaders?: Readonly<Record<string, string>>,
): WebExchange & { readonly body: StreamDuplex } {
  const body = new StreamDuplex(stream);
  return {
    address,
    certifiedNames: () => certificate,
    method: headers[':method'] ?? '',
    url: headers[':path'] ?? '',
    headers,
    body,
    memory,
    streamed: (onRoom) => {
      const outflow = outflowOf(stream, window, onRoom);
      body.on('sent', onRoom).once('close', () => outflow.close());
      return { outflow, write: (bytes) => stream.write(bytes) };
    },
    // The connection counts whatever its streams have queued.
    end: (text) => void body.end(text),
    respond: (status, fields) => {
      const allowed = Object.entries(fields).filter(([name]) => !CONNECTION_HEADERS.has(name));
      stream.respond({ ':status': status, ...responseHeaders, ...Object.fromEntries(allowed) });
      return body;
    },
    onClose: (run) => body.once('close', run),
  };
}
