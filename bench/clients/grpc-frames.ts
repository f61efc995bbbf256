/** Messages of gRPC on a stream: a byte for compression (none), four for the length, the bytes. */

const HEADER_BYTES = 5;

/** A message as it is sent. */
export function grpcFrame(message: Uint8Array): Buffer {
  const frame = Buffer.alloc(HEADER_BYTES + message.length);
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, HEADER_BYTES);
  return frame;
}

/** Cuts a stream into messages, wherever its chunks end. */
export class GrpcFrames {
  #rest: Buffer = Buffer.alloc(0);

  /** The messages that are whole now; views on the chunks. */
  take(chunk: Buffer): readonly Uint8Array[] {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const messages: Uint8Array[] = [];
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      const end = at + HEADER_BYTES + bytes.readUInt32BE(at + 1);
      if (end > bytes.length) break;
      messages.push(bytes.subarray(at + HEADER_BYTES, end));
      at = end;
    }
    this.#rest = bytes.subarray(at);
    return messages;
  }
}
