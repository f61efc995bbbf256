/**
 * gRPC calls, written as HTTP/2 frames straight to a socket. `node:http2` costs a client as much as
 * it costs the server, and h2load sends one body, so it cannot write new keys.
 *
 * Response headers are not decoded, so a call's status is unknown. A failed unary call has no data.
 */
import { connect, type Socket } from 'node:net';
import { HeaderTable } from './header-table';

/** A request, and the receiver of its response. Both include the gRPC prefixes. */
export interface Call {
  readonly path: string;
  /** The connection removes the pieces that it has sent. */
  readonly body: Buffer[];
  /** Leaves the request's stream open, as a watch needs. */
  readonly staysOpen?: boolean;
  readonly onData?: ((chunk: Buffer) => void) | undefined;
  /** Gets the size of the response, which is 0 if the server has reset the stream. */
  readonly onEnd: (responseBytes: number) => void;
  readonly onLost: (error: ConnectionLost) => void;
}

/** The error of the calls whose connection has ended. */
export class ConnectionLost extends Error {}

/** A call until its end. */
interface Stream {
  readonly call: Call;
  readonly id: number;
  sendWindow: number;
  responseBytes: number;
  /** How many of those bytes the server may send again. */
  creditedBytes: number;
}

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const HEAD_BYTES = 9;
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, window: 8 };
const FLAG = { endStream: 1, ack: 1, endHeaders: 4 };
const SETTING = { streamsMax: 3, initialWindow: 4 };
const FRAME_BYTES_MAX = 16_384;
const CANCEL = 8;
const DEFAULT_WINDOW_BYTES = 65_535;
/** The largest window of Go's gRPC client. */
const WINDOW_BYTES = 16 * 1024 * 1024;

/** One connection to one member. */
export class GrpcConnection {
  readonly #socket: Socket;
  readonly #headers: HeaderTable;
  readonly #streams = new Map<number, Stream>();
  /** Calls beyond the server's limit on streams. */
  readonly #unopened: Call[] = [];
  /** Streams whose request waits for the server's windows. */
  readonly #sending = new Set<Stream>();
  readonly #output: Buffer[] = [];
  #input: Buffer = Buffer.alloc(0);
  #nextStreamId = 1;
  #sendWindow = DEFAULT_WINDOW_BYTES;
  #streamWindow = DEFAULT_WINDOW_BYTES;
  #streamsMax = Infinity;
  #receivedBytes = 0;
  #isUsable = true;

  /** `timeout` is the `grpc-timeout` of every call. */
  constructor(url: string, timeout?: string) {
    const { host, hostname, port } = new URL(url);
    this.#headers = new HeaderTable(host, timeout);
    this.#socket = connect({ host: hostname, port: Number(port), noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', ({ message }) => this.#failAfter(0, message));
    this.#socket.on('end', () => this.#failAfter(0, `${url} closed the connection`));
    this.#socket.write(PREFACE);
    const setting = Buffer.concat([Buffer.of(0, SETTING.initialWindow), u32(WINDOW_BYTES)]);
    this.#send(FRAME.settings, 0, 0, setting);
    this.#send(FRAME.window, 0, 0, u32(WINDOW_BYTES));
  }

  /** False once further calls need a new connection. */
  get isUsable(): boolean {
    return this.#isUsable;
  }

  start(call: Call): void {
    if (this.#streams.size < this.#streamsMax) this.#open(call);
    else this.#unopened.push(call);
  }

  /** Resets the stream of a call that has had a response. */
  cancel(call: Call): void {
    const stream = this.#streams.values().find((each) => each.call === call);
    if (stream !== undefined) this.#end(stream, 0, { resets: true });
  }

  close(): void {
    this.#failAfter(0, 'The client was closed');
  }

  /** As in Go, the headers do not wait for earlier bodies. */
  #open(call: Call): void {
    const id = this.#nextStreamId;
    const stream = { call, id, sendWindow: this.#streamWindow, responseBytes: 0, creditedBytes: 0 };
    this.#nextStreamId += 2;
    this.#streams.set(id, stream);
    this.#send(FRAME.headers, FLAG.endHeaders, id, this.#headers.encode(call.path));
    if (!this.#sendBody(stream)) this.#sending.add(stream);
  }

  #sendWaiting(): void {
    for (const stream of this.#sending) {
      if (this.#sendWindow <= 0) break;
      if (this.#sendBody(stream)) this.#sending.delete(stream);
    }
    if (this.#unopened.length === 0) return;
    const free = this.#streamsMax - this.#streams.size;
    for (const call of this.#unopened.splice(0, free)) this.#open(call);
  }

  /** Sends what the windows allow; returns whether that was all. */
  #sendBody(stream: Stream): boolean {
    const { body, staysOpen = false } = stream.call;
    for (let piece = body[0]; piece !== undefined; piece = body[0]) {
      const bytes = Math.min(piece.length, FRAME_BYTES_MAX, stream.sendWindow, this.#sendWindow);
      if (bytes <= 0) return false;
      if (bytes === piece.length) body.shift();
      else body[0] = piece.subarray(bytes);
      const flags = body.length === 0 && !staysOpen ? FLAG.endStream : 0;
      this.#send(FRAME.data, flags, stream.id, piece.subarray(0, bytes));
      stream.sendWindow -= bytes;
      this.#sendWindow -= bytes;
    }
    return true;
  }

  /** The frames of one tick share a write. */
  #send(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (this.#output.length === 0) process.nextTick(() => this.#flush());
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head.writeUIntBE(payload.length, 0, 3);
    head[3] = type;
    head[4] = flags;
    head.writeUInt32BE(streamId, 5);
    this.#output.push(head, payload);
  }

  /** Joining is cheaper for small pieces, and a vectored write for large ones. */
  #flush(): void {
    const pieces = this.#output.splice(0);
    const isLarge = pieces.some(({ length }) => length === FRAME_BYTES_MAX);
    this.#socket.cork();
    for (const piece of isLarge ? pieces : [Buffer.concat(pieces)]) this.#socket.write(piece);
    this.#socket.uncork();
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      this.#onFrame(bytes.subarray(at, end));
      at = end;
    }
    this.#input = bytes.subarray(at);
    this.#sendWaiting();
    if (this.#receivedBytes < WINDOW_BYTES / 4) return;
    this.#send(FRAME.window, 0, 0, u32(this.#receivedBytes));
    this.#receivedBytes = 0;
  }

  #onFrame(frame: Buffer): void {
    const type = frame.readUInt8(3);
    const flags = frame.readUInt8(4);
    const streamId = frame.readUInt32BE(5);
    const stream = this.#streams.get(streamId);
    if (type === FRAME.data) {
      this.#receivedBytes += frame.length - HEAD_BYTES;
      if (stream !== undefined) this.#onData(stream, frame);
    } else if (type === FRAME.headers && (flags & FLAG.endStream) !== 0) {
      if (stream === undefined) return;
      this.#end(stream, stream.responseBytes, { resets: this.#sending.has(stream) });
    } else if (type === FRAME.reset && stream !== undefined) {
      this.#end(stream, 0, { resets: false });
    } else if (type === FRAME.window) {
      if (streamId === 0) this.#sendWindow += frame.readUInt32BE(HEAD_BYTES);
      else if (stream !== undefined) stream.sendWindow += frame.readUInt32BE(HEAD_BYTES);
    } else if ((type === FRAME.settings || type === FRAME.ping) && (flags & FLAG.ack) === 0) {
      if (type === FRAME.settings) this.#onSettings(frame.subarray(HEAD_BYTES));
      this.#send(type, FLAG.ack, 0, frame.subarray(type === FRAME.ping ? HEAD_BYTES : Infinity));
    } else if (type === FRAME.goAway) {
      const reason = `The server closed the connection: ${frame.toString('hex')}`;
      this.#failAfter(frame.readUInt32BE(HEAD_BYTES), reason);
    }
  }

  #onData(stream: Stream, frame: Buffer): void {
    stream.responseBytes += frame.length - HEAD_BYTES;
    if (stream.responseBytes - stream.creditedBytes >= WINDOW_BYTES / 4) {
      this.#send(FRAME.window, 0, stream.id, u32(stream.responseBytes - stream.creditedBytes));
      stream.creditedBytes = stream.responseBytes;
    }
    stream.call.onData?.(frame.subarray(HEAD_BYTES));
  }

  #end(stream: Stream, responseBytes: number, { resets }: { resets: boolean }): void {
    this.#streams.delete(stream.id);
    this.#sending.delete(stream);
    if (resets) this.#send(FRAME.reset, 0, stream.id, u32(CANCEL));
    stream.call.onEnd(responseBytes);
    if (!this.#isUsable && this.#streams.size === 0) this.#socket.destroy();
  }

  /** Fails the calls that the server will not serve. Earlier streams may still end. */
  #failAfter(lastStreamId: number, reason: string): void {
    this.#isUsable = false;
    const error = new ConnectionLost(reason);
    for (const call of this.#unopened.splice(0)) call.onLost(error);
    for (const stream of this.#streams.values()) {
      if (stream.id <= lastStreamId) continue;
      this.#streams.delete(stream.id);
      this.#sending.delete(stream);
      stream.call.onLost(error);
    }
    if (this.#streams.size === 0) this.#socket.destroy();
  }

  #onSettings(settings: Buffer): void {
    for (let at = 0; at < settings.length; at += 6) {
      const id = settings.readUInt16BE(at);
      const value = settings.readUInt32BE(at + 2);
      if (id === SETTING.streamsMax) this.#streamsMax = value;
      if (id !== SETTING.initialWindow) continue;
      for (const stream of this.#sending) stream.sendWindow += value - this.#streamWindow;
      this.#streamWindow = value;
    }
  }
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
