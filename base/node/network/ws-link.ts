/**
 * One WebSocket as a `Link`.
 *
 *   dial -> opening -> open -> closed          send() queues while open, else returns false
 *   accept ----------> open -> closed          onClose once, never from inside close()
 *
 * Each frame is one write, so owners collect their messages in frames. A link that has had nothing
 * to read for `deadAfterMs` in spite of pings is dead (N8).
 *
 * The sender of a large frame cannot see it arrive, and its own pings wait behind it. So while a
 * frame is incomplete, the receiver sends receipts: pongs without a payload (RFC 6455, 5.5.3).
 */
import type { Socket } from 'node:net';
import { WebSocket, type RawData } from 'ws';
import { assert } from '../../assert';
import type { CloseReason, Link, LinkHandler } from '../../ports/network';
import { certifiedNamesOf, type CertifiedNames } from '../../tls';
import type { Traffic } from './traffic';
import { respondToPings } from './ws-pongs';

/** Size limits and timeouts of a network; all have defaults. */
export interface WsNetworkLimits {
  /** Larger frames are not sent, and end a link when they arrive (R93). */
  readonly frameBytesMax: number;
  /** More than this unsent ends any link but a client's: its owner ignored `bufferedBytes`. */
  readonly bufferedBytesMax: number;
  /** Timeout of the TCP connect, which the remote OS completes however busy its processes are. */
  readonly connectTimeoutMs: number;
  /** Timeout of each later handshake step, which needs CPU time in both processes. */
  readonly handshakeTimeoutMs: number;
  readonly pingIntervalMs: number;
  readonly deadAfterMs: number;
}

/** The default limits. */
export const WS_NETWORK_LIMITS: WsNetworkLimits = {
  // A watch event of the store has two values of up to 10.5 MiB.
  frameBytesMax: 24 * 1024 * 1024,
  bufferedBytesMax: 64 * 1024 * 1024,
  connectTimeoutMs: 2_000,
  handshakeTimeoutMs: 10_000,
  pingIntervalMs: 1_000,
  deadAfterMs: 4_000,
};

/** A send that leaves more than this unsent asks for `onDrain`. */
const DRAIN_MARK_BYTES = 64 * 1024;
/** How long a closing handshake may take before the socket is destroyed. */
const CLOSE_TIMEOUT_MS = 1_000;

/** Well below the time for which a client of the store tolerates silence. */
const RECEIPT_INTERVAL_MS = 100;
/** The header of a ping or pong, and the mask that it has on its way to the listener. */
const CONTROL_BYTES = { header: 2, mask: 4 };

/** A busy link needs no pings for liveness, so Raft links are pinged at least this often. */
const ROUND_TRIP_INTERVAL_MS = 5_000;
/** Two links, each with a sample a second at most, fill this in two minutes. */
const ROUND_TRIPS_MAX = 256;

/** Close codes of WebSockets that are used here. */
export const CLOSE = {
  wrongData: 1003,
  abnormal: 1006,
  refused: 1008,
  tooLarge: 1009,
  overload: 1013,
} as const;

/** A link over a WebSocket that `WsNetwork` dialled or accepted, and monitors. */
export class WsLink implements Link {
  readonly remoteAddress: string;
  program: string | undefined;
  isClosedHere = false;
  onLocalClose: ((reason: CloseReason) => void) | undefined;
  readonly #webSocket: WebSocket;
  readonly #limits: WsNetworkLimits;
  readonly #trafficOf: (link: Link) => Traffic;
  #socket: Socket | undefined;
  /** The link's byte counters, set once it is open. */
  #traffic: Traffic | undefined;
  #names: CertifiedNames | undefined;
  #handler: LinkHandler | undefined;
  #state: 'opening' | 'open' | 'closed' = 'opening';
  #isPaused = false;
  /** When the last whole frame arrived, or the last receipt left. */
  #heardMs = performance.now();
  #isAccepted = false;
  /** The received bytes that were pings, or responses to pings. */
  #pingBytes = 0;
  /** The last liveness check: its time, the bytes received by then, and the silence so far. */
  #look = { atMs: 0, bytes: 0, silentMs: 0 };
  #pingedMs = 0;
  /** Set while `onDrain` is pending: the buffered amount at which it fires. */
  #drainBelow: number | undefined;

  constructor(
    webSocket: WebSocket,
    remoteAddress: string,
    options: {
      readonly limits: WsNetworkLimits;
      /** Called once, when the peer's identity is known. */
      readonly trafficOf: (link: Link) => Traffic;
    },
  ) {
    this.#webSocket = webSocket;
    this.#limits = options.limits;
    this.#trafficOf = options.trafficOf;
    this.remoteAddress = remoteAddress;
    webSocket.on('pong', (payload) => this.#onPong(payload));
    webSocket.on('ping', (payload) => this.#countPing(payload));
    respondToPings(webSocket);
  }

  /** Read once: Node forgets the certificate when the socket closes. */
  get peerNames(): readonly string[] {
    return this.#names?.dnsNames ?? [];
  }

  get commonName(): string | undefined {
    return this.#names?.commonName;
  }

  get serialNumber(): string | undefined {
    return this.#names?.serialNumber;
  }

  get bufferedBytes(): number {
    return this.#webSocket.bufferedAmount;
  }

  /** Without pings and their pongs, which a proxy or a peer that reads nothing also sends. */
  get receivedBytes(): number {
    return this.#socketBytes - this.#pingBytes;
  }

  get #socketBytes(): number {
    return this.#socket?.bytesRead ?? 0;
  }

  /** Opens the link on a ready socket. A dialled link gets its handler, and `onOpen`, here. */
  open(socket: Socket, handler: LinkHandler | undefined): void {
    if (this.#state !== 'opening') return;
    this.#socket = socket;
    this.#names = certifiedNamesOf(socket);
    this.#traffic = this.#trafficOf(this);
    this.#state = 'open';
    this.#heardMs = performance.now();
    this.#look = { atMs: this.#heardMs, bytes: this.#socketBytes, silentMs: 0 };
    this.#isAccepted = handler === undefined;
    // ws listens first, so it has already reported the frames that these bytes complete.
    socket.on('data', () => this.#sendReceiptIfDue());
    if (handler === undefined) return;
    this.handle(handler);
    handler.onOpen?.();
  }

  /** Delivers what arrives from now on. */
  handle(handler: LinkHandler): void {
    this.#handler = handler;
    this.#webSocket.on('message', (data: RawData, isBinary: boolean) => {
      this.#heardMs = performance.now();
      if (this.#state !== 'open') return;
      if (isBinary) {
        const frame = data as Buffer;
        if (this.#traffic !== undefined) this.#traffic.receivedBytes += frame.length;
        handler.onFrame(frame);
      } else this.close(CLOSE.wrongData, 'only binary frames are supported');
    });
    if (this.#isPaused) this.#webSocket.pause();
  }

  send(frame: Uint8Array): boolean {
    if (this.#state !== 'open' || this.#webSocket.readyState !== WebSocket.OPEN) return false;
    assert(frame.length <= this.#limits.frameBytesMax, 'a frame is within its limit', {
      bytes: frame.length,
    });
    if (this.#traffic !== undefined) this.#traffic.sentBytes += frame.length;
    // One Buffer, never an array of them: ws turns an array into that many zero bytes.
    const waiting = this.#webSocket.bufferedAmount + frame.length;
    if (waiting <= DRAIN_MARK_BYTES) {
      this.#webSocket.send(frame);
      return true;
    }
    if (waiting > this.#limits.bufferedBytesMax) {
      this.close(CLOSE.overload, `send buffer exceeded ${this.#limits.bufferedBytesMax} bytes`);
      return false;
    }
    this.#drainBelow = drainMark(waiting);
    this.#webSocket.send(frame, () => this.#afterLargeSend());
    return true;
  }

  afterInput(run: () => void): void {
    setImmediate(run);
  }

  pause(): void {
    this.#isPaused = true;
    this.#webSocket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#heardMs = performance.now();
    this.#webSocket.resume();
  }

  close(code: number, message: string): void {
    if (this.#state === 'closed') return;
    const webSocket = this.#webSocket;
    this.isClosedHere = true;
    this.end();
    if (webSocket.isPaused) webSocket.resume();
    webSocket.close(code, Buffer.from(message).subarray(0, 120));
    // The peer may never respond: its process may be paused or its machine gone.
    const timer = setTimeout(() => webSocket.terminate(), CLOSE_TIMEOUT_MS);
    timer.unref();
    webSocket.once('close', () => clearTimeout(timer));
    this.onLocalClose?.({ code, message });
  }

  /** Nothing is sent or delivered from now on. */
  end(): void {
    this.#state = 'closed';
    this.#drainBelow = undefined;
  }

  /**
   * The liveness check. Pings a link that delivers no frames, and closes one that delivers no
   * bytes.
   *
   * A process that was paused or starved of CPU was not reading meanwhile. So at most one ping
   * interval per call counts as the peer's silence.
   */
  checkLife(nowMs: number): void {
    if (this.#state !== 'open') return;
    const { pingIntervalMs, deadAfterMs } = this.#limits;
    const { atMs, bytes, silentMs: before } = this.#look;
    // While paused nothing is read, so silence is this end's own doing.
    const isHeard = this.#isPaused || this.#socketBytes !== bytes;
    const silentMs = isHeard ? 0 : before + Math.min(nowMs - atMs, pingIntervalMs);
    this.#look = { atMs: nowMs, bytes: this.#socketBytes, silentMs };
    // Timers may be a moment early, which must not cost a whole further interval.
    if (silentMs > deadAfterMs - pingIntervalMs / 2) {
      this.close(1001, `no data received for ${Math.round(silentMs)} ms`);
      this.#webSocket.terminate();
    } else if ((nowMs - this.#heardMs) * 2 >= pingIntervalMs || this.#isRoundTripDue(nowMs)) {
      this.#pingedMs = nowMs;
      this.#webSocket.ping(String(performance.now()));
    }
  }

  #isRoundTripDue(nowMs: number): boolean {
    return this.#traffic?.protocol === 'raft' && nowMs - this.#pingedMs >= ROUND_TRIP_INTERVAL_MS;
  }

  #sendReceiptIfDue(): void {
    const nowMs = performance.now();
    if (nowMs - this.#heardMs < RECEIPT_INTERVAL_MS || this.#state !== 'open') return;
    this.#heardMs = nowMs;
    // Otherwise the peer is receiving bytes anyway.
    if (this.#webSocket.bufferedAmount === 0) this.#webSocket.pong();
  }

  #countPing(payload: Buffer): void {
    this.#heardMs = performance.now();
    const { header, mask } = CONTROL_BYTES;
    this.#pingBytes += header + (this.#isAccepted ? mask : 0) + payload.length;
  }

  /** A pong echoes the payload of its ping, which is the time at which that was sent. */
  #onPong(payload: Buffer): void {
    this.#heardMs = performance.now();
    if (payload.length === 0) return;
    this.#countPing(payload);
    if (this.#traffic?.protocol !== 'raft') return;
    const { roundTripsMs } = this.#traffic;
    const ms = this.#heardMs - Number.parseFloat(payload.toString());
    if (Number.isFinite(ms) && roundTripsMs.push(ms) > ROUND_TRIPS_MAX) roundTripsMs.shift();
  }

  #afterLargeSend(): void {
    if (this.#drainBelow === undefined || this.#state !== 'open') return;
    const unsent = this.#webSocket.bufferedAmount;
    if (unsent > this.#drainBelow) return;
    // If much is still unsent, fire again later for callers that wait for a lower level.
    this.#drainBelow = unsent > DRAIN_MARK_BYTES ? drainMark(unsent) : undefined;
    this.#handler?.onDrain?.();
  }
}

/**
 * The buffered amount at which `onDrain` fires. It is never below what small frames can leave
 * buffered, since they have no send callback.
 */
function drainMark(unsentBytes: number): number {
  return Math.max(unsentBytes / 2, DRAIN_MARK_BYTES);
}
