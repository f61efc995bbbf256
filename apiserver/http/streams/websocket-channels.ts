/**
 * The `channel.k8s.io` protocols. A message is the number of its channel as a byte, then the data.
 * In the `base64` variants it is a text, which starts with the number as a digit.
 */
import type { Duplex } from 'node:stream';
import { Channel, UnreadInput } from './channel';

/** In version 5, a message on this channel ends the input of the channel that it names. */
const CLOSE_CHANNEL = 255;
const DIGIT_ZERO = 0x30;

/** Returns a function that opens a channel. Messages for one that is not open are dropped. */
export function webSocketChannels(messages: Duplex, protocol: string): (id: number) => Channel {
  const isBase64 = protocol.includes('base64');
  const channels = new Map<number | undefined, Channel>();
  const unread = new UnreadInput();
  const encode = (id: number, bytes: Buffer): Buffer =>
    isBase64
      ? Buffer.from(String.fromCharCode(DIGIT_ZERO + id) + bytes.toString('base64'))
      : Buffer.concat([Uint8Array.of(id), bytes]);
  async function receive(): Promise<void> {
    for await (const message of messages as AsyncIterable<Buffer>) {
      const [first = NaN, second] = message;
      const data = message.subarray(1);
      if (isBase64) {
        await channels.get(first - DIGIT_ZERO)?.receive(Buffer.from(data.toString(), 'base64'));
      } else if (first === CLOSE_CHANNEL && protocol.startsWith('v5.')) {
        channels.get(second)?.endInput();
      } else await channels.get(first)?.receive(data);
    }
  }
  const endInputs = (): void => channels.forEach((each) => each.endInput());
  receive().then(endInputs, endInputs);
  return (id) => {
    const channel = new Channel(
      { write: (bytes, done) => messages.write(encode(id, bytes), done) },
      unread,
    );
    channels.set(id, channel);
    return channel;
  };
}
