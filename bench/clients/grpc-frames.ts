/** Messages of gRPC on a stream: a byte for compression (none), four for the length, the bytes. */
import type { Given, MessageType } from '../../store/etcd/proto';

/** The size of a message's prefix. */
export const HEADER_BYTES = 5;

/** A message as it is sent, in Node's buffer pool. `restBytes` of it follow in another buffer. */
export function grpcFrame<T extends object>(
  type: MessageType<T>,
  message: Given<T>,
  restBytes = 0,
): Buffer {
  const { buffer, byteOffset, length } = type.encodePooled(message, HEADER_BYTES);
  const frame = Buffer.from(buffer, byteOffset, length);
  frame.writeUIntBE(length - HEADER_BYTES + restBytes, 0, HEADER_BYTES);
  return frame;
}

/** Cuts a stream into messages, wherever its chunks end. */
export class GrpcFrames {
  /** Reused, since a new buffer for each large message would make the client the bottleneck. */
  #bytes: Buffer = Buffer.alloc(0);
  #length = 0;

  /** Passes on the messages that are whole now. Each is valid only during its call. */
  take(chunk: Buffer, onMessage: (message: Uint8Array) => void): void {
    const length = this.#length + chunk.length;
    if (length > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * length);
    const bytes = this.#bytes;
    bytes.set(chunk, this.#length);
    let at = 0;
    while (length - at >= HEADER_BYTES) {
      const end = at + HEADER_BYTES + bytes.readUInt32BE(at + 1);
      if (end > length) break;
      onMessage(bytes.subarray(at + HEADER_BYTES, end));
      at = end;
    }
    if (at > 0) bytes.copyWithin(0, at, length);
    this.#length = length - at;
  }
}
