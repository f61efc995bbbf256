/**
 * Messages on an HTTP/2 stream, each behind five bytes: whether it is compressed, and its length.
 * Where the stream is cut into pieces says nothing. Shared by server and client.
 */
import { concatBytes, copyBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { encodePieces, type Given, type MessageType } from '../proto';
import { GrpcError } from './status';

const PREFIX_BYTES = 5;

/** Prefix and message, which the caller owns. */
export function frameMessage<T extends object>(
  type: MessageType<T>,
  message: Given<T>,
): Uint8Array {
  return concatBytes(...framePieces(type, message));
}

/** The same in pieces, which must not be changed: other messages may share them. */
export function framePieces<T extends object>(
  type: MessageType<T>,
  message: Given<T>,
): readonly Uint8Array[] {
  const pieces = encodePieces(type, message, PREFIX_BYTES);
  const [first = EMPTY_BYTES] = pieces;
  const length = pieces.reduce((sum, piece) => sum + piece.length, -PREFIX_BYTES);
  first[0] = 0; // Not compressed.
  new DataView(first.buffer, first.byteOffset).setUint32(1, length);
  return pieces;
}

/** Puts the pieces of a stream together. */
export class MessageReader {
  readonly #messageBytesMax: number;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;
  /** Of the message that has begun, with its prefix; undefined before that is whole. */
  #wanted: number | undefined;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /** Whether nothing of a message has come that is not whole. */
  get isBetweenMessages(): boolean {
    return this.#bytes === 0;
  }

  /**
   * Takes the next piece and gives the messages that are whole now; they may be views on pieces.
   * Throws a {@link GrpcError} for what no message may be.
   */
  push(piece: Uint8Array): readonly Uint8Array[] {
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    const messages: Uint8Array[] = [];
    while (this.#bytes >= (this.#wanted ?? PREFIX_BYTES)) {
      if (this.#wanted === undefined) this.#wanted = this.#readPrefix();
      else messages.push(this.#take(this.#wanted).subarray(PREFIX_BYTES));
    }
    // A byte that waits for the others must not keep all that came with it (R94).
    if (this.#bytes > 0) this.#pieces.push(copyBytes(this.#pieces.pop() ?? EMPTY_BYTES));
    return messages;
  }

  #readPrefix(): number {
    const [flags = 0, a = 0, b = 0, c = 0, d = 0] = this.#joined();
    if (flags !== 0) {
      throw new GrpcError('unimplemented', 'grpc: compressed messages are not supported');
    }
    const length = ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
    if (length > this.#messageBytesMax) {
      throw new GrpcError(
        'resourceExhausted',
        `grpc: received message larger than max (${length} vs. ${this.#messageBytesMax})`,
      );
    }
    return PREFIX_BYTES + length;
  }

  #take(length: number): Uint8Array {
    const all = this.#joined();
    this.#wanted = undefined;
    this.#bytes -= length;
    this.#pieces[0] = this.#bytes === 0 ? EMPTY_BYTES : all.subarray(length);
    return all.subarray(0, length);
  }

  /** Everything that is held, as one piece. */
  #joined(): Uint8Array {
    const [first = EMPTY_BYTES] = this.#pieces;
    if (this.#pieces.length === 1) return first;
    const joined = concatBytes(...this.#pieces);
    this.#pieces.splice(0, this.#pieces.length, joined);
    return joined;
  }
}
