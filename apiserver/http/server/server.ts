/**
 * The API's transport: TLS, with HTTP/2 (by ALPN) and HTTP/1.1 on one port (K40). It maps requests
 * to `ApiRequest`s and writes `ApiResponse`s as fast as the socket accepts them. A client's
 * disconnect aborts its request. Shutdown lets responses finish and asks clients to reconnect
 * (GOAWAY, `Connection: close`, K41).
 */
import { constants } from 'node:crypto';
import { ServerResponse, type IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../../base/ports/clock';
import { CommonDeadline } from '../../../base/async/common-deadline';
import { HEADER_BYTES_MAX } from '../../../base/http';
import { containFaults, failConnection } from '../../../base/http/contain-faults';
import { onUpgradeInTurn } from '../../../base/http/upgrade-in-turn';
import type { Logger } from '../../../base/ports/logger';
import { LISTEN_BACKLOG, TCP_KEEPALIVE } from '../../../base/socket-options';
import { ClientTrust, parseFromStream, trustAnchors } from '../../../base/tls';
import type { ApiServerLimits } from '../../limits';
import type { ApiHandler } from '../../machinery/api-handler';
import { unauthorized } from '../../machinery/status';
import { hasOnlyInvalidCertificate, peerOf, type CertifiedSocket } from './client-certificate';
import { withinLimit, type ConnectionGuard } from './connection-guard';
import { ConnectionResets } from './connection-reset';
import { Http1Exchange } from './http1-exchange';
import { Http2Connections } from './http2-connections';
import { rejectUndecodable } from './identity-headers';
import { upgradeOf } from './request-head';
import { TokenRequests, type RequestSelector } from './token-requests';
import {
  isSwitching,
  switchProtocols,
  type UpgradeRequest,
  type WebSocketOptions,
} from './upgrade';
import { withoutWebPages } from './web-pages';
import { errorResponse } from '../encoding/respond';

/** The handler, dependencies and TLS material of a server. */
export interface ApiHttpServerOptions extends WebSocketOptions {
  readonly handle: ApiHandler;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: ApiServerLimits;
  /** PEM: the serving certificate with its chain, its key, and the CA of client certificates. */
  readonly certificate: string;
  readonly key: string;
  readonly clientCa: string;
  readonly connections?: ConnectionGuard;
}

/** Where to listen. */
export interface ListenOptions {
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
}

/** As in Go, no renegotiation: a client is identified once, and must not change its certificate. */
const TLS_OPTIONS = {
  minVersion: 'TLSv1.2',
  secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
} as const;

/** A listening API server. */
export class ApiHttpServer {
  readonly #options: ApiHttpServerOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The HTTP/1.1 connections, which {@link ApiHttpServer.close} must close itself. */
  readonly #http1Sockets = new Set<Socket>();
  readonly #http2: Http2Connections;
  readonly #resets = new ConnectionResets();
  readonly #clientTrust: ClientTrust;
  readonly #tokenRequests = new TokenRequests();
  readonly #busy = new Set<Http1Exchange>();
  /** The timeout for responses that the client does not read. */
  readonly #unread: CommonDeadline;
  #isStopping = false;

  constructor(options: ApiHttpServerOptions) {
    this.#options = options;
    this.#unread = new CommonDeadline(options.clock, options.limits.requestTimeoutMs);
    this.#http2 = new Http2Connections({ ...options, unread: this.#unread }, this.#tokenRequests);
    this.#server = createServer(
      {
        // Bun's HTTPS server cannot hand a connection over to HTTP/2.
        ALPNProtocols: 'Bun' in globalThis ? ['http/1.1'] : ['h2', 'http/1.1'],
        // An offer of another protocol, such as `h2c`, is ignored (RFC 9110 7.8).
        shouldUpgradeCallback: (request) => upgradeOf(request) !== undefined,
        maxHeaderSize: HEADER_BYTES_MAX,
        cert: options.certificate,
        key: options.key,
        ca: trustAnchors(options.clientCa, options.clock.wallMs()),
        requestCert: true,
        // Checked per request: without a certificate a token may apply, and a bad one gets 401
        // (K67).
        rejectUnauthorized: false,
        ...TLS_OPTIONS,
        ...TCP_KEEPALIVE,
        handshakeTimeout: options.limits.requestHeadersMsMax,
      },
      (request, response) => this.#begin(request, response),
    );
    containFaults(this.#server, options.logger);
    onUpgradeInTurn(this.#server, (request, socket, head) => {
      this.#upgrade({ request, socket, head });
    });
    this.#resets.track(this.#server);
    this.#limitHttp1();
    parseFromStream(this.#server);
    this.#takeConnections();
    this.#clientTrust = new ClientTrust(this.#server, options.clientCa);
    // A failed handshake is the client's error, and has no request to respond to.
    this.#server.on('tlsClientError', () => undefined);
  }

  /** Listens; resolves with the port. Rejects with the system's error, as `EADDRINUSE`. */
  listen({ host, port }: ListenOptions): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(port, host, LISTEN_BACKLOG, () => {
        this.#server.off('error', reject);
        this.#options.connections?.guard(this.#server);
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  /** Uses new certificates, and closes the connections of clients whose CA was removed. */
  renew(certificates: Pick<ApiHttpServerOptions, 'certificate' | 'key' | 'clientCa'>): void {
    const { certificate: cert, key, clientCa } = certificates;
    const ca = trustAnchors(clientCa, this.#options.clock.wallMs());
    this.#server.setSecureContext({ cert, key, ca, ...TLS_OPTIONS });
    this.#clientTrust.replaceAuthority(clientCa, this.#options.clock.wallMs());
  }

  /** Aborts the requests in flight, mainly watches, whose token was revoked. */
  abortTokenRequests(isRevoked: RequestSelector): void {
    this.#tokenRequests.abort(isRevoked);
  }

  /** Stops accepting, lets responses finish, and aborts the rest after the grace period (K41). */
  async close(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#http2.close();
    this.#closeIdle();
    const cancel = this.#options.clock.after(this.#options.limits.shutdownGraceMs, () => {
      for (const exchange of this.#busy) exchange.close();
      for (const socket of this.#sockets) socket.destroy();
      this.#resets.destroyAll();
    });
    await closed;
    cancel();
  }

  /** Timeouts for slow or silent clients. Node responds with 408 or closes the connection. */
  #limitHttp1(): void {
    const { requestHeadersMsMax, requestTimeoutMs, idleConnectionMsMax } = this.#options.limits;
    Object.assign(this.#server, {
      headersTimeout: requestHeadersMsMax,
      requestTimeout: requestTimeoutMs,
      keepAliveTimeout: idleConnectionMsMax,
      // Node would silently drop all after the first 1,000, such as impersonated groups.
      maxHeadersCount: 0,
      connectionsCheckingInterval: requestHeadersMsMax / 4,
    });
  }

  /** Dispatches connections by ALPN, because Node's server would treat all of them as HTTP/1.1. */
  #takeConnections(): void {
    const [serveHttp1] = this.#server.listeners('secureConnection');
    this.#server.removeAllListeners('secureConnection');
    this.#server.on('secureConnection', (socket: TLSSocket) => {
      // Watch events are small and must not wait for each other.
      socket.setNoDelay(true);
      this.#sockets.add(socket);
      socket.once('close', () => {
        this.#sockets.delete(socket);
        this.#http1Sockets.delete(socket);
      });
      if (socket.alpnProtocol === 'h2') {
        this.#http2.accept(socket, () => this.#resets.reset(socket), this.#handlerOf(socket));
        return;
      }
      this.#http1Sockets.add(socket);
      serveHttp1?.call(this.#server, socket);
    });
  }

  /** The handler of a connection beyond the limit, which serves only health checks. */
  #handlerOf(socket: Socket): ApiHandler | undefined {
    const { connections, handle } = this.#options;
    return connections?.isBeyond(socket) ? withinLimit(handle, connections, socket) : undefined;
  }

  /** Closes keep-alive HTTP/1.1 connections once no HTTP/1.1 request is in flight. */
  #closeIdle(): void {
    if (this.#busy.size > 0) return;
    for (const socket of this.#http1Sockets) socket.destroySoon();
  }

  /**
   * Serves a WebSocket or SPDY handshake. A request whose handler has no use for it gets an
   * ordinary response, after which the connection closes.
   */
  #upgrade(upgrade: UpgradeRequest): void {
    const { request, socket } = upgrade;
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.once('finish', () => socket.end());
    this.#begin(request, response, upgrade);
  }

  #begin(request: IncomingMessage, response: ServerResponse, upgrade?: UpgradeRequest): void {
    this.#serve(request, response, upgrade).catch((error: unknown) =>
      failConnection(request, error),
    );
  }

  async #serve(
    request: IncomingMessage,
    response: ServerResponse,
    upgrade?: UpgradeRequest,
  ): Promise<void> {
    const { logger, clock } = this.#options;
    const limited = this.#handlerOf(request.socket);
    const handle =
      rejectUndecodable(request.rawHeaders) ??
      withoutWebPages(limited ?? this.#options.handle, request.socket);
    const exchange = new Http1Exchange(request, response, this.#unread);
    this.#busy.add(exchange);
    const disconnect = (): void => void request.socket.destroy();
    try {
      // A pipelined request waits for the response before it, or unread ones would pile up (K20).
      if (response.socket === null && !(await exchange.awaitTurn())) return;
      const peer = peerOf(request.socket as Socket & CertifiedSocket)(clock.wallMs());
      const apiRequest = exchange.apiRequest(peer, () => this.#resets.reset(request.socket));
      this.#tokenRequests.add(apiRequest.headers, disconnect);
      const answer = hasOnlyInvalidCertificate(peer, apiRequest)
        ? errorResponse({ request: apiRequest }, unauthorized())
        : await handle(apiRequest);
      if (upgrade !== undefined && isSwitching(apiRequest, answer)) {
        upgrade.socket.once('close', exchange.close);
        response.detachSocket(upgrade.socket);
        await switchProtocols(upgrade, answer, this.#options);
      } else await exchange.write(answer, this.#isStopping || limited !== undefined);
    } catch (error) {
      const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
      logger.error('failed to write a response', { path: request.url, cause });
      response.destroy();
      upgrade?.socket.destroy();
    } finally {
      this.#busy.delete(exchange);
      this.#tokenRequests.delete(disconnect);
      if (this.#isStopping) this.#closeIdle();
    }
  }
}
