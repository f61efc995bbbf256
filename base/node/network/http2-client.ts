/**
 * HTTP/2 client connections, optionally with TLS and a client certificate. Keepalive pings close
 * the connection to an unresponsive server; otherwise a machine that lost power would block
 * requests and watches for minutes.
 */
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { RequestBody } from '../../http/request-body';
import { SendTurns } from '../../http/send-turns';
import type {
  Http2Answer,
  Http2Client,
  Http2Connection,
  Http2Headers,
  Http2Request,
} from '../../ports/http2-client';
import { trustAnchors } from '../../tls';
import { DialledLinks } from './dialled-links';

/** Certificates for `https`, PEM. */
export interface Http2ClientTls {
  /** Trusted CAs; the system's if absent. */
  readonly authority?: string;
  readonly certificate?: string;
  readonly key?: string;
}

/** gRPC servers close a connection that pings more often than every 5 seconds, or while idle. */
const PING_INTERVAL_MS = 5_500;
const PING_TIMEOUT_MS = 3_000;
/** The receive window. The default of 64 KiB would cost a round trip per 64 KiB. */
const WINDOW_BYTES = 4 * 1024 * 1024;
/** Node.js has no event for a window that opens. */
const WINDOW_POLL_MS = 1;

/** A client whose certificates can change. */
interface RenewableClient extends Http2Client {
  /** Call it after a change. It retires connections with an old certificate or a removed CA. */
  retireStale(): void;
}

/** Creates a client. `tls` is called for each connection, so certificates can be renewed. */
export function http2Client(tls: () => Http2ClientTls): RenewableClient {
  const dialled = new DialledLinks();
  return {
    retireStale: () => dialled.replaceIdentity(tls()),
    connect: (url, timeoutMs, onGone) => {
      const identity = tls();
      const { authority: ca, certificate: cert, key } = identity;
      const session = connect(url, {
        ...(ca === undefined ? {} : { ca: trustAnchors(ca, Date.now()) }),
        ...(cert === undefined ? {} : { cert }),
        ...(key === undefined ? {} : { key }),
        settings: { initialWindowSize: WINDOW_BYTES, enablePush: false },
      });
      return new Promise((resolve, reject) => {
        const timer = setTimeout(() => session.destroy(new Error('no answer')), timeoutMs);
        const link = { close: (_code: number, why: string) => session.destroy(new Error(why)) };
        session.once('connect', (_session, socket: Socket) => {
          clearTimeout(timer);
          // Deferred, because the owner may not have the connection yet.
          const handler = { onStale: () => void setImmediate(onGone) };
          if (socket instanceof TLSSocket) dialled.add({ link, handler, identity }, socket);
          session.setLocalWindowSize(WINDOW_BYTES);
          resolve(new NodeHttp2Connection(session, socket, onGone));
        });
        session.once('error', reject);
        session.once('close', () => {
          clearTimeout(timer);
          dialled.delete(link);
          reject(new Error('the connection was closed'));
        });
      });
    },
  };
}

class NodeHttp2Connection implements Http2Connection {
  readonly #session: ClientHttp2Session;
  readonly #socket: Socket;
  readonly #turns = new SendTurns({
    roomBytes: () => this.#checkWindow(),
    writtenBytes: () => this.#socket.bytesWritten,
  });
  #windowTimer: NodeJS.Timeout | undefined;
  #requests = 0;
  #reason = 'the connection was lost';

  constructor(session: ClientHttp2Session, socket: Socket, onGone: () => void) {
    this.#session = session;
    this.#socket = socket;
    const pinger = setInterval(() => this.#checkLife(), PING_INTERVAL_MS);
    pinger.unref();
    session.on('error', (error: Error) => {
      this.#reason = error.message;
    });
    session.once('goaway', onGone);
    session.once('close', () => {
      clearInterval(pinger);
      onGone();
    });
  }

  request(headers: Http2Headers, answer: Http2Answer): Http2Request {
    const session = this.#session;
    if (session.closed || session.destroyed) return refused(answer, this.#reason);
    const stream = session.request(headers);
    this.#requests += 1;
    let trailers: Http2Headers = {};
    let reason = '';
    // A response without a body carries its trailers in the headers.
    stream.on('response', (given) => (trailers = given as Http2Headers));
    stream.on('trailers', (given) => (trailers = given as Http2Headers));
    stream.on('data', (piece: Buffer) => answer.onData(piece));
    stream.once('end', () => stream.end());
    stream.on('error', (error: Error) => {
      reason = error.message;
    });
    stream.once('close', () => {
      this.#requests -= 1;
      const { rstCode, readableEnded } = stream;
      if (readableEnded && rstCode === constants.NGHTTP2_NO_ERROR) {
        answer.onEnd({ kind: 'answered', trailers });
        return;
      }
      const isRefused = rstCode === constants.NGHTTP2_REFUSED_STREAM;
      answer.onEnd({ kind: 'broken', isRefused, reason: reason || this.#reason });
    });
    return requestOn(stream, this.#turns);
  }

  close(): void {
    this.#session.close();
  }

  /** Returns the connection's send window. If that is shut, the turns are woken later. */
  #checkWindow(): number {
    if (this.#session.destroyed) return 0;
    const { remoteWindowSize = 0 } = this.#session.state;
    if (remoteWindowSize > 0) return remoteWindowSize;
    clearTimeout(this.#windowTimer);
    this.#windowTimer = setTimeout(() => this.#turns.wake(), WINDOW_POLL_MS);
    return 0;
  }

  #checkLife(): void {
    const session = this.#session;
    if (this.#requests === 0 || session.destroyed) return;
    let isAlive = false;
    const bytesBefore = this.#socket.bytesRead;
    const judge = (): void => {
      // On a slow link, the ping or its acknowledgement waits behind data.
      if (!isAlive && this.#socket.bytesRead === bytesBefore)
        session.destroy(new Error(`keepalive ping timed out after ${PING_TIMEOUT_MS} ms`));
    };
    // After a stall of this process the ack may be waiting unread, so poll for I/O first.
    const timer = setTimeout(() => setImmediate(judge), PING_TIMEOUT_MS);
    timer.unref();
    session.ping((error) => {
      // A closing session cancels the ping without sending it.
      if (error !== null) return;
      isAlive = true;
      clearTimeout(timer);
    });
  }
}

function requestOn(stream: ClientHttp2Stream, turns: SendTurns): Http2Request {
  const body = new RequestBody(stream, turns);
  return {
    write: (piece) => body.write(piece),
    finish: () => body.end(),
    // Never inside nghttp2's callbacks: see `http/connection.ts`.
    cancel: () => void setImmediate(() => stream.close(constants.NGHTTP2_CANCEL)),
  };
}

/** The connection ended before the request could be written. */
function refused(answer: Http2Answer, reason: string): Http2Request {
  queueMicrotask(() => answer.onEnd({ kind: 'broken', isRefused: true, reason }));
  return { write: () => undefined, finish: () => undefined, cancel: () => undefined };
}
