/**
 * A `node:http2` server session on a socket from a shared port. Node implements the protocol; this
 * adds the limits it lacks: held headers, reset and SETTINGS floods, and clients that never close.
 *
 * Node sends all queued frames before it resets a stream. Early releases of Node.js 26 do so even
 * inside nghttp2's read callbacks, which can free the stream being read and corrupt the heap. Ticks
 * and promises run inside those callbacks too, so every reset waits for `setImmediate`.
 */
/* eslint-disable no-restricted-globals -- leaves nghttp2's callbacks */
import {
  constants,
  performServerHandshake,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import { TokenBucket } from '../async/token-bucket';
import type { Cancel, Clock } from '../ports/clock';
import { containWith } from './contain-faults';
import { HEADER_BYTES_MAX, headerListBytes, requestHeaders, type Http2Headers } from './headers';
import { SendTurns } from './send-turns';
import { RESET_RATE, sessionOptions, SETTINGS_RATE, type SessionLimits } from './session-limits';
import { Http2Stream, type StreamOptions, type StreamReader } from './stream';
import type { SocketRelay } from './wrap-socket';

export interface Http2ConnectionOptions extends SessionLimits {
  readonly clock: Clock;
  /** Closes the connection after this long without a request. Default: never. */
  readonly idleMs?: number;
  /** Returns the separator for repeated values of a header. Default `, `. */
  readonly separator?: (name: string) => string;
  /** Called for each request; returns its reader. */
  readonly onStream: (
    stream: Http2Stream,
    headers: Http2Headers,
    raw: readonly string[],
  ) => StreamReader;
  /** Reports a change in the bytes queued for the client. */
  readonly onQueued: (bytes: number) => void;
  /** Reports bytes that the client has taken. A chunk stays queued until its last one. */
  readonly onSent?: (bytes: number) => void;
  readonly onClose: () => void;
}

/** Headers of all open requests: four times what 16,384 gRPC calls need. */
const HELD_HEADER_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The connection's receive window. Node stops reading while a write is blocked, so with a Node
 * client both sides deadlock unless all that the client may send fits into the TCP buffers.
 */
const WINDOW_BYTES = 256 * 1024;
/** The TCP buffers may be smaller than this window, so the relay reads ahead in their place. */
const WIDE_WINDOW_BYTES = 4 * 1024 * 1024;
/** The headers and the framing come on top of what a window counts. */
const READ_AHEAD_BYTES = 1.25 * WIDE_WINDOW_BYTES;
/** Time for a client to read the last responses, and then to close its side. */
const FLUSH_MS = 30_000;
const LINGER_MS = 1_000;

const ignore = (): void => undefined;

export class Http2Connection {
  readonly #socket: SocketRelay;
  readonly #options: Http2ConnectionOptions;
  readonly #streamOptions: StreamOptions;
  readonly #session: ServerHttp2Session;
  readonly #resets: TokenBucket;
  readonly #closeSession: () => void;
  #isClosing = false;
  #openStreams = 0;
  #heldHeaderBytes = 0;
  #lastActiveMs: number;
  #cancelTimer: Cancel = ignore;

  constructor(socket: SocketRelay, options: Http2ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    const turns = new SendTurns({
      roomBytes: () => (socket.isBackedUp ? 0 : (session.state.remoteWindowSize ?? 0)),
      writtenBytes: () => socket.writtenBytes,
    });
    socket.onActivity = () => turns.wake();
    const { clock, onQueued, onSent } = options;
    const onTrailersDue = (): void => socket.expectTrailers();
    this.#streamOptions = { clock, turns, onQueued, onSent, onTrailersDue };
    this.#resets = new TokenBucket(options.clock, RESET_RATE);
    this.#lastActiveMs = options.clock.monotonicMs();
    const session = containWith(performServerHandshake(socket, sessionOptions(options)), socket);
    this.#session = session;
    // After its own `close`, which a client's GOAWAY also calls, Node resets new streams inside
    // those callbacks. Node.js 26.0 then uses freed memory; 26.15 does not.
    this.#closeSession = session.close.bind(session);
    // Requests that arrived before that GOAWAY are handed over in ticks, which must come first.
    session.close = () => process.nextTick(() => this.close());
    session.setLocalWindowSize(WINDOW_BYTES);
    // Protocol and network errors concern the client only; 'close' follows.
    session.on('error', ignore);
    session.on('stream', (stream: ServerHttp2Stream, parsed, _flags, raw: string[] = []) => {
      this.#accept(containWith(stream, session), parsed, raw);
    });
    const settings = new TokenBucket(options.clock, SETTINGS_RATE);
    session.on('remoteSettings', () => {
      if (!settings.take()) session.destroy(undefined, constants.NGHTTP2_ENHANCE_YOUR_CALM);
    });
    socket.once('end', () => this.destroy());
    socket.once('finish', () => this.#after(LINGER_MS, () => this.destroy()));
    socket.once('close', () => {
      this.#cancelTimer();
      options.onClose();
    });
    this.#checkIdle();
  }

  /**
   * Lets the client send many large requests at once. The connection may then hold 5 MiB more until
   * it closes, so the caller bounds the number of such connections.
   */
  widen(): void {
    if (this.#session.destroyed) return;
    this.#socket.readAhead(READ_AHEAD_BYTES);
    this.#session.setLocalWindowSize(WIDE_WINDOW_BYTES);
  }

  /** Calls `run` when the client has acknowledged a PING, unless the connection ends first. */
  ping(run: () => void): void {
    if (this.#session.destroyed) return;
    this.#session.ping((error) => {
      if (error === null) run();
    });
  }

  /** Sends GOAWAY, and closes when the open requests have ended. */
  close(): void {
    if (this.#isClosing || this.#session.destroyed) return;
    this.#isClosing = true;
    this.#session.goaway();
    this.#endIfDrained();
  }

  /** Closes at once. */
  destroy(): void {
    this.#socket.destroy();
  }

  #accept(native: ServerHttp2Stream, parsed: IncomingHttpHeaders, raw: readonly string[]): void {
    native.on('error', ignore);
    if (native.closed) {
      native.destroy();
      this.#countReset();
      return;
    }
    const headerBytes = headerListBytes(raw);
    if (headerBytes > HEADER_BYTES_MAX) {
      // Node applies the limit only after the client has acknowledged our SETTINGS.
      native.respond({ ':status': 431 }, { endStream: true });
      return;
    }
    if (this.#isClosing || this.#heldHeaderBytes + headerBytes > HELD_HEADER_BYTES_MAX) {
      setImmediate(() => native.close(constants.NGHTTP2_REFUSED_STREAM));
      return;
    }
    const { clock, onStream, separator } = this.#options;
    this.#openStreams += 1;
    this.#heldHeaderBytes += headerBytes;
    const stream = new Http2Stream(native, this.#streamOptions);
    native.on('close', () => {
      this.#openStreams -= 1;
      this.#heldHeaderBytes -= headerBytes;
      if (this.#openStreams === 0) this.#lastActiveMs = clock.monotonicMs();
      if (native.aborted || native.rstCode !== constants.NGHTTP2_NO_ERROR) this.#countReset();
      this.#endIfDrained();
      stream.release();
    });
    stream.attach(onStream(stream, requestHeaders(parsed, raw, separator), raw));
  }

  #endIfDrained(): void {
    if (!this.#isClosing || this.#openStreams > 0) return;
    setImmediate(() => {
      // Closed first, so that Node leaves the socket open for the client to read the rest.
      this.#closeSession();
      this.#session.destroy();
    });
  }

  /** Also counts resets that a client provokes with invalid frames, which nghttp2 does not. */
  #countReset(): void {
    if (!this.#resets.take()) this.close();
  }

  /** Polls, because Node reports the end of a session only once the client has read everything. */
  #checkIdle(): void {
    const { clock, idleMs = Infinity } = this.#options;
    const isIdle = this.#openStreams === 0;
    const leftMs = isIdle ? this.#lastActiveMs + idleMs - clock.monotonicMs() : idleMs;
    if (leftMs <= 0) this.close();
    if (isIdle && (this.#isClosing || this.#session.destroyed)) {
      this.#after(FLUSH_MS, () => this.destroy());
    } else this.#after(Math.min(leftMs, FLUSH_MS), () => this.#checkIdle());
  }

  #after(ms: number, run: () => void): void {
    this.#cancelTimer();
    if (!this.#socket.destroyed) this.#cancelTimer = this.#options.clock.after(ms, run);
  }
}
