/** Raw HTTP/2 frames, for tests that send what no real client would. */

/** Frame types (RFC 9113 6). */
export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** Flags of DATA and HEADERS frames. */
export const FLAG = { endStream: 1, endHeaders: 4, endBoth: 5, padded: 8 } as const;

const HEAD_BYTES = 9;

/** A received frame. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Buffer;
}

/** Encodes a frame; the payload is in hex. */
export function frame(type: number, flags: number, streamId: number, payload = ''): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUIntBE(payload.length / 2, 0, 3);
  head.set([type, flags], 3);
  head.writeUInt32BE(streamId, 5);
  return Buffer.concat([head, Buffer.from(payload, 'hex')]);
}

/** Encodes a header field as an HPACK literal, in hex. Name and value are below 127 bytes. */
export function field(name: string, value: string): string {
  const sized = (text: string): string => String.fromCharCode(text.length) + text;
  return Buffer.from(`\0${sized(name)}${sized(value)}`, 'latin1').toString('hex');
}

/** Returns the pseudo-headers of a valid request for `/`, in hex. */
export function requestFields(method: string): string {
  const target = field(':scheme', 'https') + field(':authority', 'test') + field(':path', '/');
  return field(':method', method) + target;
}

/** The client's connection preface, with empty SETTINGS. */
export const PREFACE: Buffer = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  frame(FRAME.settings, 0, 0),
]);

/** Returns a listener for a socket's data that calls `onFrame` with each complete frame. */
export function frameParser(onFrame: (frame: Frame) => void): (chunk: Buffer) => void {
  let rest = Buffer.alloc(0);
  return (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= HEAD_BYTES) {
      const end = HEAD_BYTES + rest.readUIntBE(0, 3);
      if (end > rest.length) return;
      onFrame({
        type: rest.readUInt8(3),
        flags: rest.readUInt8(4),
        streamId: rest.readUInt32BE(5),
        payload: rest.subarray(HEAD_BYTES, end),
      });
      rest = rest.subarray(end);
    }
  };
}
