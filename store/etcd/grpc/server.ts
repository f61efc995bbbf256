/**
 * A gRPC server on sockets that a listener hands over, with or without TLS. HTTP/2 flow control
 * applies in both directions, and the memory that a connection can hold is bounded.
 */
import type { Socket } from 'node:net';
import { clientAddress } from '../../../base/client-address';
import { delay, type Clock } from '../../../base/ports/clock';
import { certifiedNamesOf } from '../../../base/tls';
import {
  Http2Connection,
  ReadPacer,
  withMaskedAuthority,
  type Http2Headers,
  type Http2Stream,
  type StreamReader,
} from '../../../base/http';
import { browserResponse, corsHeaders } from '../../../base/http/browser-guard';
import { sendPage } from '../../../base/pages/send-page';
import type { ClientMemory } from '../../client-memory';
import type { Implementation, MeterCall } from './implementation';
import { RequestPump } from './request-pump';
import { ServerCall, type ServerCallOptions } from './server-call';
import { GrpcError } from './status';
import { StreamWindow } from './stream-window';
import { exchangeOfHttp2, type WebExchange } from './web-exchange';

/** The methods, limits and hooks of a {@link GrpcServer}. */
export interface GrpcServerOptions {
  readonly clock: Clock;
  readonly implementations: readonly Implementation[];
  readonly toGrpcError: ServerCallOptions['toGrpcError'];
  /** Whether an implementation's error is a rejection for overload, which slows its connection. */
  readonly isOverload: ServerCallOptions['isOverload'];
  /** A larger request is rejected from its prefix, before its body arrives. */
  readonly messageBytesMax: number;
  readonly memory: ClientMemory;
  readonly meterCall: MeterCall | undefined;
  /** Serves the requests that are not gRPC. */
  readonly onRequest: (exchange: WebExchange) => void;
}

/** A connection that sends a request of this size gets a wide window, so that more share a sync. */
const LARGE_REQUEST_BYTES = 32 * 1024;
/** Further connections keep the ordinary window. This bounds what they read ahead at 40 MiB. */
const WIDE_CONNECTIONS_MAX = 8;

const nothing = (): void => undefined;
/** Discards a stream's data. */
const DISCARDING_READER: StreamReader = {
  onData: nothing,
  onEnd: nothing,
  onDrain: nothing,
  onClose: nothing,
};

/** Serves calls on the sockets that it is given. */
export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #callOptions: Pick<
    ServerCallOptions,
    'clock' | 'toGrpcError' | 'isOverload' | 'meterCall'
  >;
  readonly #pacer: ReadPacer;
  readonly #implementations: ReadonlyMap<string, Implementation>;
  /** Each connection, with the callback for its close. */
  readonly #connections = new Map<Http2Connection, () => void>();
  readonly #wideConnections = new Set<Http2Connection>();
  readonly #calls = new Set<ServerCall>();
  #isStopping = false;

  constructor(options: GrpcServerOptions) {
    const { clock, toGrpcError, isOverload, implementations, meterCall } = options;
    this.#options = options;
    this.#callOptions = { clock, toGrpcError, isOverload, meterCall };
    this.#pacer = new ReadPacer(clock);
    this.#implementations = new Map(implementations.map((each) => [each.method.path, each]));
  }

  /** Takes over a connection whose client speaks HTTP/2. */
  accept(socket: Socket): void {
    if (this.#isStopping || socket.destroyed) {
      socket.destroy();
      return;
    }
    socket.setNoDelay(true);
    const gate = this.#pacer.gate();
    const address = clientAddress(socket);
    const memory = this.#options.memory.open({ address, close: () => connection.destroy() });
    const window = new StreamWindow(memory, {
      clock: this.#options.clock,
      ping: (run) => connection.ping(run),
    });
    const callOptions: ServerCallOptions = {
      ...this.#callOptions,
      certificate: certifiedNamesOf(socket),
      connection: Symbol(),
      address,
      memory,
      window,
      gate,
    };
    const onMessage = (bytes: number): void => {
      if (bytes >= LARGE_REQUEST_BYTES) this.#widen(connection);
    };
    const connection: Http2Connection = new Http2Connection(withMaskedAuthority(socket, gate), {
      clock: this.#options.clock,
      onStream: (stream, headers) => this.#serve(stream, headers, socket, callOptions, onMessage),
      onQueued: (bytes) => memory.queue(bytes),
      onSent: (bytes) => memory.sent(bytes),
      onClose: () => {
        memory.close();
        window.close();
        this.#connections.get(connection)?.();
        this.#connections.delete(connection);
        this.#wideConnections.delete(connection);
      },
    });
    this.#connections.set(connection, nothing);
  }

  /** Stops accepting calls, lets unary ones finish, and destroys connections after `graceMs`. */
  async close(graceMs: number, reason: GrpcError): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    const over = new AbortController();
    const gone = [...this.#connections.keys()].map(
      (connection) => new Promise<void>((resolve) => this.#connections.set(connection, resolve)),
    );
    for (const connection of this.#connections.keys()) connection.close();
    for (const call of [...this.#calls]) call.end(reason);
    await Promise.race([Promise.all(gone), delay(this.#options.clock, graceMs, over.signal)]);
    over.abort();
    for (const connection of this.#connections.keys()) connection.destroy();
  }

  #widen(connection: Http2Connection): void {
    const wide = this.#wideConnections;
    if (wide.size >= WIDE_CONNECTIONS_MAX || wide.has(connection)) return;
    // A busy call may deliver a request after its connection has closed.
    if (!this.#connections.has(connection)) return;
    wide.add(connection);
    connection.widen();
  }

  #serve(
    stream: Http2Stream,
    headers: Http2Headers,
    socket: Socket,
    callOptions: ServerCallOptions,
    onMessage: (bytes: number) => void,
  ): StreamReader {
    const head = { method: headers[':method'], headers };
    const page = browserResponse(head, socket);
    if (page !== undefined) {
      const exchange = exchangeOfHttp2(stream, headers, callOptions);
      exchange.body.on('error', nothing).resume();
      sendPage(exchange, page);
      return exchange.body;
    }
    if (headers['content-type']?.startsWith('application/grpc') !== true) {
      const cors = corsHeaders(head, socket);
      const exchange = exchangeOfHttp2(stream, headers, callOptions, cors);
      this.#options.onRequest(exchange);
      return exchange.body;
    }
    const path = headers[':path'] ?? '';
    const implementation = this.#implementations.get(path);
    const call = new ServerCall(stream, headers, implementation?.method, callOptions);
    if (implementation === undefined) {
      call.end(new GrpcError('unimplemented', `unknown method ${path}`));
      return DISCARDING_READER;
    }
    const { kind, request } = implementation.method;
    if (kind !== 'unary') this.#calls.add(call);
    if (kind !== 'unary') call.joinWindow(() => pump.onDrain());
    const receiver = implementation.open(call);
    const { messageBytesMax } = this.#options;
    const onClose = kind === 'unary' ? nothing : () => void this.#calls.delete(call);
    const pump = new RequestPump({
      stream,
      type: request,
      call,
      receiver,
      messageBytesMax,
      onMessage,
      onClose,
    });
    return pump;
  }
}
