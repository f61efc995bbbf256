/** Reads the JSON messages of a gateway request, within the limits on size and memory. */
import { JsonParser, JsonSyntaxError } from '../../../base/encoding/json-parser';
import { REQUEST_ITEMS_MAX } from '../../limits';
import { GrpcError, type CallMeter, type WebExchange } from '../grpc';
import { fromJson, type MessageType } from '../proto';
import { refusal } from '../refusals';
import { JsonSplitter } from './json-splitter';

/** The limits of a {@link RequestBody}. */
export interface BodyLimits {
  /** The most that is buffered: a whole body, or one message of a stream. */
  readonly bodyBytesMax: number;
}

/** One request's body. Buffered bytes count against the memory limit until the exchange closes. */
export class RequestBody {
  readonly #exchange: WebExchange;
  readonly #limits: BodyLimits;
  readonly #meter: CallMeter | undefined;
  readonly #splitter = new JsonSplitter();
  #heldBytes = 0;
  #isClosed = false;

  constructor(exchange: WebExchange, limits: BodyLimits, meter: CallMeter | undefined) {
    this.#exchange = exchange;
    this.#limits = limits;
    this.#meter = meter;
    exchange.onClose(() => {
      this.#isClosed = true;
      this.#keep(0);
    });
  }

  /** Reads to the end. As in etcd, only the first message counts, and none is an empty one. */
  async single<T extends object>(type: MessageType<T>): Promise<T> {
    let first: string | undefined;
    await this.#read((piece) => {
      if (first === undefined) [first] = this.#splitter.push(piece);
    });
    return this.#decode(type, first ?? (this.#splitter.rest().trim() || '{}'));
  }

  /** Delivers each message as it arrives, and reads on when `receive` has resolved. */
  async stream<T extends object>(
    type: MessageType<T>,
    receive: (message: T) => Promise<void>,
  ): Promise<void> {
    await this.#read(async (piece) => {
      for (const text of this.#splitter.push(piece)) {
        if (this.#isClosed) return;
        await receive(this.#decode(type, text));
      }
      if (!this.#isClosed) this.#keep(this.#splitter.bytes);
    });
    const rest = this.#splitter.rest().trim();
    if (rest !== '' && !this.#isClosed) await receive(this.#decode(type, rest));
  }

  /** After a failure the remaining pieces are discarded, so that the client can finish sending. */
  #read(take: (piece: Buffer) => Promise<void> | void): Promise<void> {
    const { body } = this.#exchange;
    return new Promise((resolve, reject) => {
      let taken = Promise.resolve();
      body.on('data', (piece: Buffer) => {
        body.pause();
        taken = taken.then(() => (this.#hold(piece.length) ? take(piece) : undefined));
        taken.catch(reject).finally(() => body.resume());
      });
      body.once('end', () => resolve(taken));
    });
  }

  /** Returns false after the close, when the bytes would never be released. */
  #hold(bytes: number): boolean {
    if (this.#isClosed) return false;
    if (this.#heldBytes + bytes > this.#limits.bodyBytesMax) {
      throw new GrpcError('resourceExhausted', 'http: request body too large');
    }
    this.#exchange.memory.take(bytes, this.#heldBytes);
    this.#heldBytes += bytes;
    return true;
  }

  /** Releases all but this many bytes. */
  #keep(bytes: number): void {
    this.#exchange.memory.hold(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
  }

  /** `JSON.parse` would round IDs above 2^53, which clients send as numbers. */
  #decode<T extends object>(type: MessageType<T>, text: string): T {
    this.#meter?.received(text.length);
    if (hasTooManyItems(text)) throw refusal('tooManyOperations');
    try {
      return fromJson(type, new JsonParser(text, { keepsNumberText: true }).parse());
    } catch (error) {
      const isMalformed = error instanceof RangeError || error instanceof JsonSyntaxError;
      throw isMalformed ? new GrpcError('invalidArgument', error.message) : error;
    }
  }
}

/** Counts brackets without parsing. Keys and values are in base64, which has none. */
function hasTooManyItems(text: string): boolean {
  if (text.length <= REQUEST_ITEMS_MAX) return false;
  return text.matchAll(/[[{]/g).drop(REQUEST_ITEMS_MAX).next().done !== true;
}
