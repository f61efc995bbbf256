/**
 * The server's side of SPDY/3.1 as Kubernetes uses it: the client opens all streams, and neither
 * side has flow control. Libraries enforce the latter, and so would stall after 64 KiB.
 *
 *     4 bytes   a stream's id for data; else 0x8003 and the type of a control frame
 *     1 byte    flags
 *     3 bytes   the length of the payload
 */
import type { Duplex } from 'node:stream';
import { Channel, UnreadInput } from './channel';
import { SpdyHeaders } from './spdy-headers';

/** A stream that the client has opened. */
export interface SpdyStream {
  readonly id: number;
  /** Names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** The stream's data. The channel is destroyed if the client resets the stream. */
  readonly channel: Channel;
}

const CONTROL = 0x8003_0000;
const SYN_STREAM = CONTROL + 1;
const SYN_REPLY = CONTROL + 2;
const RST_STREAM = CONTROL + 3;
const PING = CONTROL + 6;
const HEADERS = CONTROL + 8;
const FLAG_FIN = 1;
const HEAD_BYTES = 8;
/** The bytes of a SYN_STREAM frame before its headers: stream id, parent's id and priority. */
const SYN_STREAM_BYTES = 10;
const REFUSED_STREAM = 3;
const STREAMS_MAX = 4096;
/** Bounds the replies to a client that sends and never reads. */
const UNSENT_REPLIES_MAX = 1024;
const PING_BYTES = 4;

/** Accepts each stream. Resolves when the connection ends, which an invalid frame makes it do. */
export async function serveSpdy(
  connection: Duplex,
  onStream: (stream: SpdyStream) => void,
): Promise<void> {
  const channels = new Map<number, Channel>();
  const unread = new UnreadInput();
  let unsentReplies = 0;
  const blocks = new SpdyHeaders();
  const send = (kind: number, payload: Buffer, flags = 0): Promise<unknown> => {
    const frame = Buffer.concat([words(kind, (flags << 24) | payload.length), payload]);
    return new Promise((resolve) => {
      if (connection.writable) connection.write(frame, resolve);
      else resolve(undefined);
    });
  };
  const reply = async (kind: number, payload: Buffer): Promise<void> => {
    unsentReplies += 1;
    const sent = send(kind, payload).then(() => (unsentReplies -= 1));
    if (unsentReplies >= UNSENT_REPLIES_MAX) await sent;
  };
  async function accept({ payload, isLast }: Frame): Promise<void> {
    const id = payload.readUInt32BE();
    const headers = await blocks.decode(payload.subarray(SYN_STREAM_BYTES));
    if (channels.has(id) || channels.size >= STREAMS_MAX) {
      return reply(RST_STREAM, words(id, REFUSED_STREAM));
    }
    await reply(SYN_REPLY, Buffer.concat([words(id), blocks.encodeEmpty()]));
    const channel = new Channel(
      {
        write: (bytes, done) => void send(id, bytes).then(done),
        end: () => void send(id, Buffer.alloc(0), FLAG_FIN),
      },
      unread,
    );
    channels.set(id, channel);
    channel.once('close', () => channels.delete(id));
    if (isLast) channel.endInput();
    onStream({ id, headers, channel });
  }
  try {
    for await (const frame of framesOf(connection)) {
      const { kind, payload } = frame;
      if (kind === SYN_STREAM) await accept(frame);
      else if (kind === RST_STREAM) channels.get(payload.readUInt32BE())?.destroy();
      else if (kind === PING) await reply(PING, payload.subarray(0, PING_BYTES));
      else if (kind === HEADERS) await blocks.decode(payload.subarray(4));
      else {
        await channels.get(kind)?.receive(payload);
        if (frame.isLast) channels.get(kind)?.endInput();
      }
    }
  } catch {
    connection.destroy();
  }
  blocks.close();
  for (const channel of channels.values()) channel.endInput();
}

interface Frame {
  /** The first four bytes. */
  readonly kind: number;
  readonly isLast: boolean;
  readonly payload: Buffer;
}

/** Holds one frame, however small the chunks in which it arrives. */
async function* framesOf(connection: AsyncIterable<Buffer>): AsyncGenerator<Frame> {
  const head = Buffer.alloc(HEAD_BYTES);
  let part = head;
  let filled = 0;
  for await (const chunk of connection) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(part, filled, at);
      at += copied;
      filled += copied;
      if (part === head && filled === HEAD_BYTES) {
        [part, filled] = [Buffer.allocUnsafe(head.readUIntBE(5, 3)), 0];
      }
      if (filled < part.length) continue;
      const isLast = (head.readUInt8(4) & FLAG_FIN) !== 0;
      yield { kind: head.readUInt32BE(), isLast, payload: part };
      [part, filled] = [head, 0];
    }
  }
}

function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(values.length * 4);
  values.forEach((value, index) => bytes.writeUInt32BE(value, index * 4));
  return bytes;
}
