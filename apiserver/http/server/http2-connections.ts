/** The API server's HTTP/2 connections, which Go's clients use. */
import type { Socket } from 'node:net';
import type { Clock } from '../../../base/ports/clock';
import type { CommonDeadline } from '../../../base/async/common-deadline';
import {
  Http2Connection,
  ImpersonationCounter,
  wrapSocket,
  type Http2Headers,
  type Http2Stream,
} from '../../../base/http';
import type { Logger } from '../../../base/ports/logger';
import type { ApiServerLimits } from '../../limits';
import type { ApiHandler } from '../../machinery/api-handler';
import { peerOf, type CertifiedSocket, type Peer } from './client-certificate';
import { Http2Exchange, type ExchangeOptions } from './http2-exchange';
import { rejectDroppedImpersonation, rejectUndecodable } from './identity-headers';
import { ResponseBudget } from './response-budget';
import type { TokenRequests } from './token-requests';
import { withoutWebPages } from './web-pages';

export interface Http2ConnectionsOptions {
  readonly handle: ApiHandler;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: ApiServerLimits;
  /** The timeout for responses that the client does not read (K20). */
  readonly unread: CommonDeadline;
}

/** Flow control window: body bytes accepted before the handler reads, as in Node's own server. */
const WINDOW_BYTES = 64 * 1024;
/** Requests begun per event loop turn. Each runs up to flow control at once; all take a few ms. */
const REQUESTS_PER_TURN_MAX = 32;

export class Http2Connections {
  readonly #options: Http2ConnectionsOptions;
  readonly #connections = new Set<Http2Connection>();
  readonly #tokenRequests: TokenRequests;
  #isClosing = false;

  constructor(options: Http2ConnectionsOptions, tokenRequests: TokenRequests) {
    this.#options = options;
    this.#tokenRequests = tokenRequests;
  }

  /** Takes over an HTTP/2 connection. With a `limited` handler, its first request ends it. */
  accept(
    socket: Socket & CertifiedSocket,
    resetConnection: () => void,
    limited?: ApiHandler,
  ): void {
    const { clock, limits, unread } = this.#options;
    const handle = withoutWebPages(limited ?? this.#options.handle, socket);
    const budget = new ResponseBudget();
    const shared = { handle, unread, budget, resetConnection };
    const peerAt = peerOf(socket);
    const impersonation = new ImpersonationCounter();
    const transform = (chunk: Buffer): Buffer => {
      impersonation.see(chunk);
      return chunk;
    };
    const relay = wrapSocket(socket, { transform, requestsPerTurnMax: REQUESTS_PER_TURN_MAX });
    const connection: Http2Connection = new Http2Connection(relay, {
      clock,
      streamsMax: limits.http2StreamsMax,
      idleMs: limits.idleConnectionMsMax,
      windowBytes: WINDOW_BYTES,
      // A group name may contain commas; Node passes on no value with a line feed (K69).
      separator: (name) => (name.startsWith('impersonate-') ? '\n' : ', '),
      onStream: (stream, headers, raw) => {
        if (!budget.admitsRequest()) stream.reset('refusedStream');
        if (limited !== undefined) clock.after(0, () => connection.close());
        const isDamaged = impersonation.hasDropped(stream.id, headers);
        const reject = isDamaged ? rejectDroppedImpersonation : rejectUndecodable(raw);
        const options = reject === undefined ? shared : { ...shared, handle: reject };
        return this.#serve(connection, stream, headers, peerAt(clock.wallMs()), options);
      },
      onQueued: (bytes) => budget.addQueued(bytes),
      onClose: () => this.#connections.delete(connection),
    });
    this.#connections.add(connection);
    // The TLS handshake finished after shutdown began.
    if (this.#isClosing) connection.close();
  }

  /** Sends GOAWAY on every connection, and lets responses in flight finish (K41). */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.close();
  }

  #serve(
    connection: Http2Connection,
    stream: Http2Stream,
    headers: Http2Headers,
    peer: Peer,
    shared: ExchangeOptions,
  ): Http2Exchange {
    const exchange = new Http2Exchange(stream, shared);
    if (stream.isClosed) return exchange;
    const cancel = (): void => stream.reset('cancel');
    this.#tokenRequests.add(headers, cancel);
    exchange
      .serve(headers, peer, () => connection.close())
      .then(
        () => this.#tokenRequests.delete(cancel),
        (error: unknown) => {
          this.#tokenRequests.delete(cancel);
          const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
          const path = headers[':path'];
          this.#options.logger.error('failed to write a response', { path, cause });
          stream.reset('internalError');
        },
      );
    return exchange;
  }
}
