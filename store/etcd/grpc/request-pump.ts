/**
 * Delivers a stream's requests to their receiver one at a time. It stops reading while the receiver
 * is busy or its responses are congested, which bounds what a caller can make the server buffer.
 */
import type { Http2Stream, StreamReader } from '../../../base/http';
import { TooManyItemsError } from '../../../base/protobuf';
import { storeError } from '../../errors';
import { REQUEST_ITEMS_MAX } from '../../limits';
import type { MessageType } from '../proto';
import type { Receiver } from './implementation';
import { MessageReader } from './message-frames';
import type { ServerCall } from './server-call';
import { GrpcError } from './status';

const DECODING = { itemsMax: REQUEST_ITEMS_MAX };

/** The stream, call and receiver that a pump connects. */
export interface RequestPumpOptions {
  readonly stream: Http2Stream;
  readonly type: MessageType<object>;
  readonly call: ServerCall;
  readonly receiver: Receiver<object>;
  readonly messageBytesMax: number;
  /** Called with the size of each request. */
  readonly onMessage: (bytes: number) => void;
  readonly onClose: () => void;
}

/** Reads the requests of one stream, with backpressure. */
export class RequestPump implements StreamReader {
  readonly #options: RequestPumpOptions;
  readonly #reader: MessageReader;
  #waiting: Uint8Array[] = [];
  /** Bytes of partial and undelivered messages. */
  #heldBytes = 0;
  #isBusy = false;
  #hasEnded = false;
  #isOver = false;

  constructor(options: RequestPumpOptions) {
    this.#options = options;
    this.#reader = new MessageReader(options.messageBytesMax);
  }

  onData(piece: Uint8Array): void {
    if (this.#isOver) return;
    const reserved = this.#reader.reservedBytes;
    this.#try(() => this.#waiting.push(...this.#reader.push(piece)));
    this.#work();
    const grown = piece.length + this.#reader.reservedBytes - reserved;
    if (!this.#isIdle) this.#try(() => this.#hold(grown));
  }

  onEnd(): void {
    this.#hasEnded = true;
    this.#work();
  }

  onDrain(): void {
    this.#options.receiver.drained();
    this.#work();
  }

  onClose(): void {
    this.#isOver = true;
    this.#waiting = [];
    this.#release();
    this.#options.call.closed();
    this.#options.receiver.closed();
    this.#options.onClose();
  }

  /** Whether all received bytes have been delivered. */
  get #isIdle(): boolean {
    return this.#waiting.length === 0 && this.#reader.isBetweenMessages;
  }

  #hold(bytes: number): void {
    // After the call has ended, these bytes might never be released.
    if (this.#isOver) return;
    this.#options.call.memory.take(bytes, this.#heldBytes);
    this.#heldBytes += bytes;
  }

  #release(): void {
    this.#options.call.memory.hold(-this.#heldBytes);
    this.#heldBytes = 0;
  }

  #work(): void {
    const { stream, type, call, receiver } = this.#options;
    while (!this.#isOver && !this.#isBusy && !call.isCongested) {
      const bytes = this.#waiting.shift();
      if (bytes === undefined) break;
      call.received(bytes.length);
      this.#options.onMessage(bytes.length);
      const taken = this.#try(() => receiver.receive(type.decode(bytes, DECODING)));
      if (taken === undefined) continue;
      this.#isBusy = true;
      const go = (): void => {
        this.#isBusy = false;
        this.#work();
      };
      taken.then(go, (error: unknown) => this.#fail(error));
    }
    if (this.#waiting.length > 0) return;
    if (this.#heldBytes > 0 && this.#isIdle) this.#release();
    if (!this.#hasEnded) stream.grant();
    else if (!this.#isOver && !this.#isBusy) {
      this.#isOver = true;
      receiver.finished();
    }
  }

  #try<T>(run: () => T): T | undefined {
    try {
      return run();
    } catch (error) {
      this.#fail(error instanceof RangeError ? decodingError(error) : error);
      return undefined;
    }
  }

  #fail(error: unknown): void {
    this.#isOver = true;
    this.#waiting = [];
    this.#options.call.end(error);
  }
}

function decodingError(error: RangeError): Error {
  return error.cause instanceof TooManyItemsError
    ? storeError('STORE_TOO_MANY_OPERATIONS', error.message)
    : new GrpcError('internal', `grpc: error unmarshalling request: ${String(error)}`);
}
