/**
 * Unary gRPC calls of one method, written as HTTP/2 frames straight to a socket. `node:http2` costs
 * a client as much as it costs the server, and h2load sends one body, so it cannot write new keys.
 *
 * Responses are not decoded. A failed unary call has no DATA frame, so its size is 0.
 */
import { connect, type Socket } from 'node:net';
import { grpcFrame } from '../clients/grpc-frames';

/** Gets the size of the response with its gRPC prefix. */
type OnResponse = (bytes: number) => void;

/** A call until its response. */
interface Call {
  readonly onResponse: OnResponse;
  /** What is left to send of the request. */
  readonly body: Buffer[];
  /** Collects the response, if the caller wants it. */
  readonly chunks: Buffer[] | undefined;
  id: number;
  sendWindow: number;
  responseBytes: number;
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
/** The index of the newest field in HPACK's dynamic table (RFC 7541 2.3.3). */
const NEWEST_FIELD = 62;

/** One connection to one member. */
export class LoadConnection {
  readonly #socket: Socket;
  readonly #onError: (error: Error) => void;
  readonly #calls = new Map<number, Call>();
  /** Calls beyond the server's limit on streams. */
  readonly #unopened: Call[] = [];
  /** Calls whose request waits for the server's windows. */
  readonly #sending = new Set<Call>();
  readonly #indexedHeaders: Buffer;
  #headers: Buffer;
  #output: Buffer[] = [];
  #input: Buffer = Buffer.alloc(0);
  #nextStreamId = 1;
  #sendWindow = DEFAULT_WINDOW_BYTES;
  #streamWindow = DEFAULT_WINDOW_BYTES;
  #streamsMax = Infinity;
  #receivedBytes = 0;

  constructor(url: string, path: string, onError: (error: Error) => void, timeout?: string) {
    const { host, hostname, port } = new URL(url);
    const fields = Object.entries({
      ':method': 'POST',
      ':scheme': 'http',
      ':path': path,
      ':authority': host,
      'content-type': 'application/grpc',
      'user-agent': 'keelson-bench',
      te: 'trailers',
      ...(timeout !== undefined && { 'grpc-timeout': timeout }),
    });
    // As Go does: the first request adds its fields to the table, and later ones refer to them.
    this.#headers = Buffer.concat(fields.map(([name, value]) => literalField(name, value)));
    this.#indexedHeaders = Buffer.from(fields.map((_, i) => 0x80 | (NEWEST_FIELD + i)).reverse());
    this.#onError = onError;
    this.#socket = connect({ host: hostname, port: Number(port), noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', onError);
    this.#socket.on('end', () => onError(new Error(`${url} closed the connection`)));
    this.#socket.write(PREFACE);
    const setting = Buffer.concat([Buffer.of(0, SETTING.initialWindow), u32(WINDOW_BYTES)]);
    this.#send(FRAME.settings, 0, 0, setting);
    this.#send(FRAME.window, 0, 0, u32(WINDOW_BYTES));
  }

  /** Sends a request. `shared` is the rest of its message, which many requests may use. */
  call(message: Uint8Array, onResponse: OnResponse, shared?: Buffer): void {
    const head = grpcFrame(message);
    if (shared !== undefined) head.writeUInt32BE(message.length + shared.length, 1);
    const body = shared === undefined ? [head] : [head, shared];
    this.#start(body, onResponse);
  }

  /** Sends a request, and resolves with its response. Both include the gRPC prefix. */
  fetch(request: Buffer): Promise<Buffer> {
    return new Promise((resolve) => {
      const chunks: Buffer[] = [];
      this.#start([request], (bytes) => resolve(Buffer.concat(chunks, bytes)), chunks);
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #start(body: Buffer[], onResponse: OnResponse, chunks?: Buffer[]): void {
    const call: Call = { onResponse, body, chunks, id: 0, sendWindow: 0, responseBytes: 0 };
    if (this.#calls.size < this.#streamsMax) this.#open(call);
    else this.#unopened.push(call);
  }

  /** As in Go, the headers do not wait for earlier bodies. */
  #open(call: Call): void {
    call.id = this.#nextStreamId;
    call.sendWindow = this.#streamWindow;
    this.#nextStreamId += 2;
    this.#calls.set(call.id, call);
    this.#send(FRAME.headers, FLAG.endHeaders, call.id, this.#headers);
    this.#headers = this.#indexedHeaders;
    if (!this.#sendBody(call)) this.#sending.add(call);
  }

  #sendWaiting(): void {
    for (const call of this.#sending) {
      if (this.#sendWindow <= 0) break;
      if (this.#sendBody(call)) this.#sending.delete(call);
    }
    const free = this.#streamsMax - this.#calls.size;
    if (this.#unopened.length > 0)
      for (const call of this.#unopened.splice(0, free)) this.#open(call);
  }

  /** Sends what the windows allow; returns whether that was all. */
  #sendBody(call: Call): boolean {
    for (let piece = call.body[0]; piece !== undefined; piece = call.body[0]) {
      const bytes = Math.min(piece.length, FRAME_BYTES_MAX, call.sendWindow, this.#sendWindow);
      if (bytes <= 0) return false;
      if (bytes === piece.length) call.body.shift();
      else call.body[0] = piece.subarray(bytes);
      const flags = call.body.length === 0 ? FLAG.endStream : 0;
      this.#send(FRAME.data, flags, call.id, piece.subarray(0, bytes));
      call.sendWindow -= bytes;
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
    const call = this.#calls.get(streamId);
    if (type === FRAME.data && call !== undefined) {
      call.chunks?.push(frame.subarray(HEAD_BYTES));
      call.responseBytes += frame.length - HEAD_BYTES;
      this.#receivedBytes += frame.length - HEAD_BYTES;
    } else if (type === FRAME.headers && (flags & FLAG.endStream) !== 0) {
      if (call !== undefined) this.#end(call, call.responseBytes);
    } else if (type === FRAME.reset && call !== undefined) {
      this.#sending.delete(call);
      this.#end(call, 0);
    } else if (type === FRAME.window) {
      if (streamId === 0) this.#sendWindow += frame.readUInt32BE(HEAD_BYTES);
      else if (call !== undefined) call.sendWindow += frame.readUInt32BE(HEAD_BYTES);
    } else if ((type === FRAME.settings || type === FRAME.ping) && (flags & FLAG.ack) === 0) {
      if (type === FRAME.settings) this.#onSettings(frame.subarray(HEAD_BYTES));
      this.#send(type, FLAG.ack, 0, frame.subarray(type === FRAME.ping ? HEAD_BYTES : Infinity));
    } else if (type === FRAME.goAway) {
      this.#onError(new Error(`The server closed the connection: ${frame.toString('hex')}`));
    }
  }

  #end(call: Call, responseBytes: number): void {
    this.#calls.delete(call.id);
    if (this.#sending.delete(call)) this.#send(FRAME.reset, 0, call.id, u32(CANCEL));
    call.onResponse(responseBytes);
  }

  #onSettings(settings: Buffer): void {
    for (let at = 0; at < settings.length; at += 6) {
      const id = settings.readUInt16BE(at);
      const value = settings.readUInt32BE(at + 2);
      if (id === SETTING.streamsMax) this.#streamsMax = value;
      if (id !== SETTING.initialWindow) continue;
      for (const call of this.#sending) call.sendWindow += value - this.#streamWindow;
      this.#streamWindow = value;
    }
  }
}

/** A field with a new name, added to the table. Both texts are shorter than 127 bytes. */
function literalField(name: string, value: string): Buffer {
  const text = (each: string): Buffer => Buffer.from(String.fromCharCode(each.length) + each);
  return Buffer.concat([Buffer.of(0x40), text(name), text(value)]);
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
