/** Numbers of HTTP/2 (RFC 9113), and frames on their way out. */
import type { Duplex } from 'node:stream';
import type { Clock } from '../ports/clock';

/** Before the payload of each frame: length (3), type, flags, stream (4). */
export const HEAD_BYTES = 9;
/** The largest payload, in both directions, unless the peer takes more. */
export const PAYLOAD_BYTES_MAX = 16_384;
/** Windows are no larger. */
export const WINDOW_BYTES_MAX = 2 ** 31 - 1;

/** Types of frames. */
export const FRAME = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** Their flags; what a bit means depends on the type. */
export const FLAG = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

/** Settings that one side tells the other. */
export const SETTING = {
  streamsMax: 3,
  windowBytes: 4,
  payloadBytesMax: 5,
  headerBytesMax: 6,
} as const;

/** Why a stream or a connection ended. */
export const ERROR = {
  noError: 0,
  protocolError: 1,
  internalError: 2,
  flowControlError: 3,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  enhanceYourCalm: 11,
} as const;

/** What ends a whole connection: its peer does not keep to the protocol, or asks too much. */
export class Http2Error extends Error {
  override readonly name = 'Http2Error';
  readonly code: keyof typeof ERROR;

  constructor(code: keyof typeof ERROR, message: string) {
    super(message);
    this.code = code;
  }
}

const CHUNK_BYTES = 64 * 1024;
/** What is longer goes as it is. */
const COPIED_BYTES_MAX = 4 * 1024;
/** A socket that holds so much gets no more data before it is empty. */
const FULL_BYTES = 1024 * 1024;
const FLOODED_BYTES = 8 * FULL_BYTES;

/**
 * Writes frames. Those of one turn of the event loop leave together: a thousand small answers would
 * else be a thousand calls of the operating system, and that was most of their cost. Small pieces
 * of data that follow each other on a stream become one frame: less work for the client too.
 */
export class FrameWriter {
  readonly #socket: Duplex;
  readonly #clock: Clock;
  #chunk = Buffer.alloc(0);
  /** Of the chunk: what is before `start` belongs to the socket. */
  #start = 0;
  #at = 0;
  /** Where a frame of data began that goes on as long as nothing else follows; -1 without one. */
  #openFrame = -1;
  #openStreamId = 0;
  #isCorked = false;

  constructor(socket: Duplex, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
  }

  get isFull(): boolean {
    return this.#socket.writableLength > FULL_BYTES;
  }

  /** What is not data has no window: so much waits if the peer asks and does not read. */
  get isFlooded(): boolean {
    return this.#socket.writableLength > FLOODED_BYTES;
  }

  /** The payload must not change any more. */
  write(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const isCopied = payload.length <= COPIED_BYTES_MAX;
    const isData = isCopied && type === FRAME.data && flags === 0;
    if (isData && this.#continues(streamId, payload)) return;
    const bytes = HEAD_BYTES + (isCopied ? payload.length : 0);
    if (this.#at + bytes > this.#chunk.length) {
      this.#pass();
      this.#chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
      this.#start = this.#at = 0;
    }
    const [chunk, at] = [this.#chunk, this.#at];
    this.#openFrame = isData ? at : -1;
    this.#openStreamId = streamId;
    chunk.writeUIntBE(payload.length, at, 3);
    chunk[at + 3] = type;
    chunk[at + 4] = flags;
    chunk.writeUInt32BE(streamId, at + 5);
    if (isCopied) chunk.set(payload, at + HEAD_BYTES);
    this.#at += bytes;
    this.#cork();
    if (isCopied) return;
    this.#pass();
    this.#socket.write(payload);
  }

  /** Puts data into the frame before, if that is of the same stream and there is room. */
  #continues(streamId: number, payload: Uint8Array): boolean {
    const [start, at] = [this.#openFrame, this.#at];
    if (start < 0 || streamId !== this.#openStreamId) return false;
    const length = at - start - HEAD_BYTES + payload.length;
    if (length > PAYLOAD_BYTES_MAX || at + payload.length > this.#chunk.length) return false;
    this.#chunk.writeUIntBE(length, start, 3);
    this.#chunk.set(payload, at);
    this.#at += payload.length;
    return true;
  }

  /** Gives everything to the socket now. */
  flush(): void {
    if (!this.#isCorked) return;
    this.#isCorked = false;
    this.#pass();
    this.#socket.uncork();
  }

  #cork(): void {
    if (this.#isCorked) return;
    this.#isCorked = true;
    this.#socket.cork();
    this.#clock.after(0, () => this.flush());
  }

  #pass(): void {
    this.#openFrame = -1;
    if (this.#at === this.#start) return;
    this.#socket.write(this.#chunk.subarray(this.#start, this.#at));
    this.#start = this.#at;
  }
}
