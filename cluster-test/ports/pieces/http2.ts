/** The frames of an HTTP/2 connection, with gRPC calls for etcd's ports. */
import type { Random } from '../../../base/ports/random';
import { FLAG, FRAME, frame, PREFACE } from '../../../base/test-support/http2-frames';
import { chance, damaged, noise, several } from './damage';
import { drawHeaders, drawRequest, type Audience, type Header, type Request } from './requests';

const PAYLOAD_BYTES_MAX = 16_384;
/** More would exceed the first window, and so only ever end the connection. */
const BODY_BYTES_MAX = 60_000;
const NUMBERS = [0, 1, 2, 8, 100, 16_384, 65_535, 2 ** 24, 2 ** 31 - 1, 2 ** 32 - 1];

/** Methods with a request in hex. The keys are `a`, or the range from `a` to `z`. */
const CALLS = [
  ['etcdserverpb.KV/Put', '0a0161120161'],
  ['etcdserverpb.KV/Range', '0a016112017a'],
  ['etcdserverpb.KV/Txn', '12051203' + '0a0161'],
  ['etcdserverpb.Watch/Watch', '0a060a016112017a'],
  ['etcdserverpb.Watch/Watch', '1a00'],
  ['etcdserverpb.Lease/LeaseGrant', '0802'],
  ['etcdserverpb.Lease/LeaseKeepAlive', '0801'],
  ['etcdserverpb.Maintenance/Status', ''],
  ['grpc.health.v1.Health/Watch', ''],
] as const;

/** The preface, and then requests whose frames are mixed with others. */
export function http2Pieces(random: Random, audience: Audience): Buffer[] {
  const pieces = [PREFACE];
  if (chance(random, 0.7)) pieces.push(frame(FRAME.settings, 1, 0));
  // Many of the other frames end the connection, so most connections get few of them.
  const otherRate = random.pick([0, 0.15, 0.4]);
  let id = 1;
  for (let left = 1 + random.below(8); left > 0; left--, id += 2) {
    const isCall = audience.api === 'etcd' && chance(random, 0.7);
    const request = isCall ? drawCall(random, audience) : drawRequest(random, audience);
    const frames = requestFrames(random, id, request);
    while (chance(random, otherRate)) {
      const other = otherFrame(random, chance(random, 0.7) ? id : random.below(id + 3));
      frames.splice(1 + random.below(frames.length), 0, other);
    }
    pieces.push(...frames);
    if (chance(random, 0.2)) pieces.push(resetFrame(random, 1 + 2 * random.below((id + 1) / 2)));
  }
  return pieces;
}

function drawCall(random: Random, audience: Audience): Request {
  const [method, hex] = random.pick(CALLS);
  const messages = several(random, chance(random, 0.7) ? 1 : 4, () => {
    const valid = Buffer.from(hex, 'hex');
    const message = chance(random, 0.15) ? damaged(random, valid) : valid;
    return Buffer.concat([Buffer.of(0), word(message.length), message]);
  });
  return {
    method: 'POST',
    path: `/${method}`,
    headers: [['content-type', 'application/grpc'], ...drawHeaders(random, audience)],
    body: Buffer.concat(messages),
  };
}

function requestFrames(random: Random, id: number, request: Request): Buffer[] {
  const fields: Header[] = [
    [':method', request.method],
    [':scheme', 'https'],
    [':path', request.path],
    [':authority', chance(random, 0.9) ? 'localhost' : '#initially=[a]'],
    ...request.headers,
  ];
  const blocks = slices(random, Buffer.concat(fields.map(encodeField)));
  const chunks = slices(random, request.body.subarray(0, BODY_BYTES_MAX));
  const endStream = chance(random, 0.8) ? FLAG.endStream : 0;
  const head = blocks.map((block, at) => {
    const flags = at === blocks.length - 1 ? FLAG.endHeaders : 0;
    if (at > 0) return frameOf(FRAME.continuation, flags, id, block);
    return frameOf(FRAME.headers, flags | (chunks.length === 0 ? endStream : 0), id, block);
  });
  const data = chunks.map((chunk, at) =>
    frameOf(FRAME.data, at === chunks.length - 1 ? endStream : 0, id, chunk),
  );
  return [...head, ...data];
}

function otherFrame(random: Random, id: number): Buffer {
  const number = word(random.pick(NUMBERS));
  const setting = Buffer.concat([
    Buffer.of(0, random.pick([1, 2, 3, 4, 4, 4, 5, 6, 8, 9])),
    number,
  ]);
  return random.pick([
    () => resetFrame(random, id),
    () => frameOf(FRAME.settings, 0, 0, setting),
    () => frameOf(FRAME.windowUpdate, 0, random.pick([0, id]), number),
    () => frameOf(FRAME.ping, random.below(2), 0, Buffer.from('02041010090e0707', 'hex')),
    () => frameOf(FRAME.goAway, 0, 0, Buffer.concat([word(0), word(random.below(3))])),
    () => frameOf(FRAME.priority, 0, id, Buffer.concat([number, Buffer.of(1)])),
    () => frameOf(FRAME.data, random.pick([0, FLAG.endStream, FLAG.padded]), id, noise(random, 8)),
    () => frameOf(FRAME.headers, FLAG.endBoth, id, encodeField(['x-trailer', 'a'])),
    () => frameOf(random.below(17), random.below(256), id, noise(random, 16)),
  ])();
}

function resetFrame(random: Random, id: number): Buffer {
  return frameOf(FRAME.reset, 0, id, word(random.pick([0, 0, 2, 7, 8, 8, 255])));
}

/** Cuts bytes into payloads of frames, mostly as few as can be. */
function slices(random: Random, bytes: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const size = chance(random, 0.8) ? PAYLOAD_BYTES_MAX : 1 + random.below(100);
    parts.push(bytes.subarray(at, at + size));
    at += size;
  }
  return parts;
}

/** An HPACK literal. As in Go, the authority has an indexed name, and enters the table. */
function encodeField([name, value]: Header): Buffer {
  if (name === ':authority') return Buffer.concat([Buffer.of(0x41), encodeText(value)]);
  return Buffer.concat([Buffer.of(0), encodeText(name), encodeText(value)]);
}

/** RFC 7541 5.1 and 5.2. */
function encodeText(text: string): Buffer {
  const length = [Math.min(text.length, 0x7f)];
  for (let rest = text.length - 0x7f; rest >= 0; rest = rest < 0x80 ? -1 : rest >> 7) {
    length.push(rest < 0x80 ? rest : (rest & 0x7f) | 0x80);
  }
  return Buffer.concat([Buffer.from(length), Buffer.from(text, 'latin1')]);
}

function frameOf(type: number, flags: number, id: number, payload: Buffer): Buffer {
  const head = frame(type, flags, id);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, payload]);
}

/** Four bytes, the highest first. */
export function word(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
