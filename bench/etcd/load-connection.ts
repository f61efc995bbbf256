/**
 * Unary gRPC calls of one method, written as HTTP/2 frames straight to a socket. `node:http2` costs
 * a client as much as it costs the server, and h2load sends one body, so it cannot write new keys.
 *
 * Responses are counted, not decoded. A failed unary call has no DATA frame, so its size is 0.
 */
import { connect, type Socket } from 'node:net';
import { grpcFrame } from '../clients/grpc-frames';

/** Gets the size of the response with its gRPC prefix. */
type OnResponse = (bytes: number) => void;

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const HEAD_BYTES = 9;
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, window: 8 };
const FLAG = { endStream: 1, ack: 1, endHeaders: 4 };
const INITIAL_WINDOW_SETTING = 4;
const DEFAULT_WINDOW_BYTES = 65_535;
/** The largest window of Go's gRPC client. */
const WINDOW_BYTES = 16 * 1024 * 1024;
/** The index of the newest field in HPACK's dynamic table (RFC 7541 2.3.3). */
const NEWEST_FIELD = 62;

/** One connection to one member. */
export class LoadConnection {
  readonly #socket: Socket;
  readonly #onError: (error: Error) => void;
  readonly #calls = new Map<number, { readonly onResponse: OnResponse; bytes: number }>();
  /** Requests that wait for the server's connection window. */
  readonly #waiting: { readonly body: Buffer; readonly onResponse: OnResponse }[] = [];
  readonly #indexedHeaders: Buffer;
  #headers: Buffer;
  #output: Buffer[] = [];
  #input: Buffer = Buffer.alloc(0);
  #nextStreamId = 1;
  #sendWindow = DEFAULT_WINDOW_BYTES;
  #receivedBytes = 0;

  constructor(url: string, path: string, onError: (error: Error) => void) {
    const { host, hostname, port } = new URL(url);
    const fields = Object.entries({
      ...{ ':method': 'POST', ':scheme': 'http', ':path': path, ':authority': host },
      ...{ 'content-type': 'application/grpc', 'user-agent': 'keelson-bench', te: 'trailers' },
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
    const setting = Buffer.concat([Buffer.of(0, INITIAL_WINDOW_SETTING), u32(WINDOW_BYTES)]);
    this.#send(FRAME.settings, 0, 0, setting);
    this.#send(FRAME.window, 0, 0, u32(WINDOW_BYTES));
  }

  /** Sends a request, which must fit into one frame of 16 KiB. */
  call(message: Uint8Array, onResponse: OnResponse): void {
    this.#waiting.push({ body: grpcFrame(message), onResponse });
    this.#sendWaiting();
  }

  close(): void {
    this.#socket.destroy();
  }

  #sendWaiting(): void {
    for (;;) {
      const next = this.#waiting[0];
      if (next === undefined || next.body.length > this.#sendWindow) return;
      this.#waiting.shift();
      const id = this.#nextStreamId;
      this.#nextStreamId += 2;
      this.#calls.set(id, { onResponse: next.onResponse, bytes: 0 });
      this.#send(FRAME.headers, FLAG.endHeaders, id, this.#headers);
      this.#send(FRAME.data, FLAG.endStream, id, next.body);
      this.#headers = this.#indexedHeaders;
      this.#sendWindow -= next.body.length;
    }
  }

  /** The frames of one tick share a write. */
  #send(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (this.#output.length === 0) {
      process.nextTick(() => this.#socket.write(Buffer.concat(this.#output.splice(0))));
    }
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head.writeUIntBE(payload.length, 0, 3);
    head[3] = type;
    head[4] = flags;
    head.writeUInt32BE(streamId, 5);
    this.#output.push(head, payload);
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
      call.bytes += frame.length - HEAD_BYTES;
      this.#receivedBytes += frame.length - HEAD_BYTES;
    } else if (type === FRAME.headers && (flags & FLAG.endStream) !== 0) {
      this.#calls.delete(streamId);
      call?.onResponse(call.bytes);
    } else if (type === FRAME.window && streamId === 0) {
      this.#sendWindow += frame.readUInt32BE(HEAD_BYTES);
      this.#sendWaiting();
    } else if ((type === FRAME.settings || type === FRAME.ping) && (flags & FLAG.ack) === 0) {
      this.#send(type, FLAG.ack, 0, frame.subarray(type === FRAME.ping ? HEAD_BYTES : Infinity));
    } else if (type === FRAME.goAway || (type === FRAME.reset && call !== undefined)) {
      this.#onError(new Error(`The server aborted a call or connection: ${frame.toString('hex')}`));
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
