/** Messages of gRPC on a stream: a byte for compression (none), four for the length, the bytes. */

export const HEADER_BYTES = 5;

/** A message as it is sent. */
export function grpcFrame(message: Uint8Array): Buffer {
  const frame = Buffer.alloc(HEADER_BYTES + message.length);
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, HEADER_BYTES);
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
