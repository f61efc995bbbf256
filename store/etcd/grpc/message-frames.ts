/**
 * gRPC message framing, shared by server and client. Each message has a five-byte prefix: a
 * compression flag and its length. Message boundaries are independent of HTTP/2 frames.
 */
import { concatBytes, EMPTY_BYTES, plainBytes } from '../../../base/encoding/bytes';
import { encodePieces, type Given, type MessageType } from '../proto';
import { GrpcError } from './status';

const PREFIX_BYTES = 5;
/**
 * A partial message gets room for this many times what has arrived. So most are copied once, and a
 * prefix alone cannot claim megabytes.
 */
const GROWTH = 8;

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
  /** Holds a copy of a partial message. A view would retain the buffer that it arrived in (R94). */
  #partial = EMPTY_BYTES;
  #filled = 0;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /** Whether no partial message is buffered. */
  get isBetweenMessages(): boolean {
    return this.#filled === 0;
  }

  /** The memory that is set aside for bytes that have not arrived yet. */
  get reservedBytes(): number {
    return this.#partial.length - this.#filled;
  }

  /**
   * Adds a piece, and returns the messages that it completes, possibly as views on the piece.
   * Throws a {@link GrpcError} for a compressed or oversized message.
   */
  push(piece: Uint8Array): readonly Uint8Array[] {
    const messages: Uint8Array[] = [];
    for (let rest = plainBytes(piece); rest.length > 0;) {
      const isNew = this.#filled === 0;
      const wanted = isNew ? this.#lengthOf(rest) : this.#lengthOf(this.#partial, this.#filled);
      const taken = Math.min(rest.length, wanted - this.#filled);
      const message = taken === wanted ? rest : this.#append(rest.subarray(0, taken), wanted);
      if (message !== undefined) messages.push(message.subarray(PREFIX_BYTES, wanted));
      rest = taken === rest.length ? EMPTY_BYTES : rest.subarray(taken);
    }
    return messages;
  }

  /** Adds to the partial message, and returns it once it is whole. */
  #append(bytes: Uint8Array, wanted: number): Uint8Array | undefined {
    const filled = this.#filled + bytes.length;
    let partial = this.#partial;
    if (filled > partial.length) {
      partial = new Uint8Array(Math.min(wanted, GROWTH * filled));
      partial.set(this.#partial);
    }
    partial.set(bytes, this.#filled);
    const isWhole = filled === this.#lengthOf(partial, filled);
    this.#partial = isWhole ? EMPTY_BYTES : partial;
    this.#filled = isWhole ? 0 : filled;
    return isWhole ? partial : undefined;
  }

  /** The length of a message with its prefix, or of the prefix alone until that has arrived. */
  #lengthOf(start: Uint8Array, arrived = start.length): number {
    if (arrived < PREFIX_BYTES) return PREFIX_BYTES;
    if (start[0] !== 0) {
      throw new GrpcError('unimplemented', 'grpc: compressed messages are not supported');
    }
    let length = 0;
    for (let at = 1; at < PREFIX_BYTES; at++) length = length * 256 + (start[at] as number);
    if (length > this.#messageBytesMax) {
      throw new GrpcError(
        'resourceExhausted',
        `grpc: received message larger than max (${length} vs. ${this.#messageBytesMax})`,
      );
    }
    return PREFIX_BYTES + length;
  }
}
