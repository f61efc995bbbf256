/**
 * gRPC message framing, shared by server and client. Each message has a five-byte prefix: a
 * compression flag and its length. Message boundaries are independent of HTTP/2 frames.
 */
import { concatBytes, copyBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { encodePieces, type Given, type MessageType } from '../proto';
import { GrpcError } from './status';

const PREFIX_BYTES = 5;

/** Encodes a message with its prefix. The caller owns the bytes. */
export function frameMessage<T extends object>(
  type: MessageType<T>,
  message: Given<T>,
): Uint8Array {
  return concatBytes(...framePieces(type, message));
}

/** Like `frameMessage`, but in pieces. Other messages may share them, so do not modify them. */
export function framePieces<T extends object>(
  type: MessageType<T>,
  message: Given<T>,
): readonly Uint8Array[] {
  const pieces = encodePieces(type, message, PREFIX_BYTES);
  const first = pieces[0] ?? EMPTY_BYTES;
  const length = pieces.reduce((sum, piece) => sum + piece.length, -PREFIX_BYTES);
  first[0] = 0; // Not compressed.
  for (let at = 1; at < PREFIX_BYTES; at++) first[at] = length >>> (8 * (4 - at));
  return pieces;
}

/** Reassembles messages from the pieces of a stream. */
export class MessageReader {
  readonly #messageBytesMax: number;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;
  /** The current message's length, including its prefix; undefined until the prefix is read. */
  #wanted: number | undefined;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /** Whether no partial message is buffered. */
  get isBetweenMessages(): boolean {
    return this.#bytes === 0;
  }

  /**
   * Adds a piece, and returns the messages that it completes, possibly as views on the pieces.
   * Throws a {@link GrpcError} for a compressed or oversized message.
   */
  push(piece: Uint8Array): readonly Uint8Array[] {
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    const messages: Uint8Array[] = [];
    while (this.#bytes >= (this.#wanted ?? PREFIX_BYTES)) {
      if (this.#wanted === undefined) this.#wanted = this.#readPrefix();
      else messages.push(this.#take(this.#wanted));
    }
    // Copy the remainder, so that it does not retain the whole buffer it arrived in (R94).
    if (this.#bytes > 0) this.#pieces.push(copyBytes(this.#pieces.pop() ?? EMPTY_BYTES));
    return messages;
  }

  #readPrefix(): number {
    const prefix = this.#joined();
    if (prefix[0] !== 0) {
      throw new GrpcError('unimplemented', 'grpc: compressed messages are not supported');
    }
    let length = 0;
    for (let at = 1; at < PREFIX_BYTES; at++) length = length * 256 + (prefix[at] as number);
    if (length > this.#messageBytesMax) {
      throw new GrpcError(
        'resourceExhausted',
        `grpc: received message larger than max (${length} vs. ${this.#messageBytesMax})`,
      );
    }
    return PREFIX_BYTES + length;
  }

  /** Removes a message of `length` bytes, and returns it without its prefix. */
  #take(length: number): Uint8Array {
    const all = this.#joined();
    this.#wanted = undefined;
    this.#bytes -= length;
    this.#pieces[0] = this.#bytes === 0 ? EMPTY_BYTES : all.subarray(length);
    return all.subarray(PREFIX_BYTES, length);
  }

  /** Everything that is held, as one piece. */
  #joined(): Uint8Array {
    if (this.#pieces.length === 1) return this.#pieces[0] as Uint8Array;
    const joined = concatBytes(...this.#pieces);
    this.#pieces.splice(0, this.#pieces.length, joined);
    return joined;
  }
}
