/** Handshakes of WebSockets and SPDY, with what a client sends after them. */
import type { Random } from '../../../base/ports/random';
import { chance, noise, several } from './damage';
import { http1Pieces } from './http1';
import { word } from './http2';
import { nativeFrame } from './native';
import { drawHeaders, POD_PATH, WATCH_PATH, type Audience, type Header } from './requests';
import { spdyPieces } from './spdy';

export interface Upgrade {
  readonly handshake: readonly Buffer[];
  readonly frames: readonly Buffer[];
}

const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
const FINAL = 0x80;
const TUNNEL = 'SPDY/3.1+portforward.k8s.io';
const PORT_FORWARD = `${POD_PATH}/portforward?ports=80`;
const COMMANDS = [
  `${POD_PATH}/exec?command=echo&stdin=true&stdout=true&stderr=true`,
  `${POD_PATH}/exec?command=echo&stdin=true&stdout=true&tty=true`,
  `${POD_PATH}/attach?stdin=true&stdout=true`,
];
const CHANNELS = ['v5.channel.k8s.io', 'v4.channel.k8s.io', 'v4.base64.channel.k8s.io', ''];

/** The headers that ask for a WebSocket. */
export function webSocketHeaders(protocol: string): Header[] {
  const headers: Header[] = [
    ['connection', 'Upgrade'],
    ['upgrade', 'websocket'],
    ['sec-websocket-version', '13'],
    ['sec-websocket-key', 'AAAAAAAAAAAAAAAAAAAAAA=='],
  ];
  return protocol === '' ? headers : [...headers, ['sec-websocket-protocol', protocol]];
}

/** Mostly an upgrade that the port serves. */
export function drawUpgrade(random: Random, audience: Audience): Upgrade {
  const handshake = (method: string, path: string, own: readonly Header[]): Buffer[] => {
    const headers = [...own, ...drawHeaders(random, audience)];
    const body = chance(random, 0.05) ? noise(random, 20) : Buffer.alloc(0);
    return http1Pieces(random, { method, path, headers, body });
  };
  const webSocket = (path: string, headers: readonly Header[], messages: Buffer[]): Upgrade => ({
    handshake: handshake('GET', path, headers),
    frames: messages.flatMap((message) => webSocketFrames(random, message)),
  });
  if ((audience.api === 'kubernetes') === chance(random, 0.1)) {
    const protocol = random.pick(['kv', 'kv', 'kv', 'raft', 'snapshot', 'other']);
    const messages = several(random, 6, () => nativeFrame(random));
    return webSocket('/', webSocketHeaders(`keelson-${protocol}.v1`), messages);
  }
  const messages = several(random, 6, () => channelMessage(random));
  const spdy = (path: string, protocol: string): Upgrade => ({
    handshake: handshake('POST', path, [
      ['connection', 'Upgrade'],
      ['upgrade', 'SPDY/3.1'],
      ['x-stream-protocol-version', protocol],
    ]),
    frames: spdyPieces(random, path === PORT_FORWARD),
  });
  const tunnel = (): Upgrade =>
    webSocket(PORT_FORWARD, webSocketHeaders(TUNNEL), spdyPieces(random, true));
  const readPath = random.pick([WATCH_PATH, WATCH_PATH, `${POD_PATH}/log`, '/version']);
  return random.pick([
    () => webSocket(readPath, [...webSocketHeaders(''), ['origin', 'https://localhost']], messages),
    () => webSocket(random.pick(COMMANDS), webSocketHeaders(random.pick(CHANNELS)), messages),
    () => webSocket(PORT_FORWARD, webSocketHeaders(random.pick(CHANNELS)), messages),
    tunnel,
    tunnel,
    () => spdy(random.pick(COMMANDS), random.pick(['v4.channel.k8s.io', 'channel.k8s.io'])),
    () => spdy(PORT_FORWARD, 'portforward.k8s.io'),
  ])();
}

/** The first byte is the channel, or 255 to close the one that follows. */
function channelMessage(random: Random): Buffer {
  const channel = random.pick([0, 0, 0, 1, 2, 3, 4, 48, 52, 200, 255]);
  const data = random.pick([Buffer.of(0), Buffer.from('{"Width":1}'), noise(random, 200)]);
  return chance(random, 0.05) ? Buffer.alloc(0) : Buffer.concat([Buffer.of(channel), data]);
}

/** A message in one or two frames, and now and then a control frame. */
function webSocketFrames(random: Random, message: Buffer): Buffer[] {
  const opcode = chance(random, 0.97) ? OPCODE.binary : OPCODE.text;
  const cut = random.below(message.length + 1);
  const frames = chance(random, 0.8)
    ? [frame(FINAL | opcode, message)]
    : [frame(opcode, message.subarray(0, cut)), frame(FINAL, message.subarray(cut))];
  if (chance(random, 0.08)) {
    const control = random.pick([OPCODE.ping, OPCODE.pong, OPCODE.close, OPCODE.continuation]);
    const payload = random.pick([Buffer.alloc(0), Buffer.of(3, 232), noise(random, 130)]);
    frames.splice(1, 0, frame(FINAL | control, payload));
  }
  return frames;
}

/** RFC 6455 5.2, with a mask of zeros. */
function frame(first: number, payload: Buffer): Buffer {
  return Buffer.concat([Buffer.of(first), maskedLength(payload.length), word(0), payload]);
}

function maskedLength(length: number): Buffer {
  if (length < 126) return Buffer.of(0x80 | length);
  if (length < 2 ** 16) return Buffer.of(0x80 | 126, length >> 8, length & 0xff);
  return Buffer.concat([Buffer.of(0x80 | 127), word(0), word(length)]);
}
