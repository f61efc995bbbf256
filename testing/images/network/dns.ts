/** The cluster's name server. It forwards no query, so an outside name does not exist. */
import type { Socket as UdpSocket } from 'node:dgram';
import type { Socket } from 'node:net';
import type { Answer, Packet, Question } from 'dns-packet';
import type { ClusterView } from '../../../workloads';

type Lookup = ClusterView['recordsOf'];

const CODES = { ok: 0, formatError: 1, serverFailure: 2, noSuchName: 3, notImplemented: 4 };
const OPCODE_BITS = 0x7800;
const HEADER_BYTES = 12;
const ANSWER_COUNT_OFFSET = 6;
const POINTER_TO_QUESTION = Buffer.from([0xc0, HEADER_BYTES]);
const TTL_SECONDS = 5;
const ALIASES_MAX = 8;
const UDP_BYTES = { plain: 512, extended: 4_096 };
const TCP_BYTES_MAX = 65_535;
const IDLE_MS_MAX = 10_000;

/** Loaded at the first query. */
const codec = (): typeof import('dns-packet') =>
  require('dns-packet') as typeof import('dns-packet');

/** Answers the queries that arrive at `socket`. */
export function serveUdp(socket: UdpSocket, lookup: Lookup): void {
  socket.on('message', (query, { port, address }) => {
    const response = respond(query, lookup);
    if (response !== undefined && port !== 0) socket.send(response, port, address);
  });
}

/** Answers the queries of one connection. Each follows its length. */
export function serveTcp(socket: Socket, lookup: Lookup): void {
  let input = Buffer.alloc(0);
  socket.setTimeout(IDLE_MS_MAX, () => socket.destroy());
  socket.on('drain', () => socket.resume());
  socket.on('data', (chunk: Buffer) => {
    input = Buffer.concat([input, chunk]);
    while (input.length >= 2 && input.length >= 2 + input.readUInt16BE()) {
      const end = 2 + input.readUInt16BE();
      const response = respond(input.subarray(2, end), lookup, TCP_BYTES_MAX);
      input = input.subarray(end);
      if (response === undefined) {
        socket.destroy();
        return;
      }
      const length = Buffer.from([response.length >> 8, response.length & 0xff]);
      if (!socket.write(Buffer.concat([length, response]))) socket.pause();
    }
  });
}

/** Encodes the response to a DNS query. Returns undefined if the bytes are no query. */
function respond(bytes: Buffer, lookup: Lookup, bytesMax?: number): Buffer | undefined {
  const dns = codec();
  try {
    const { type, id, flags = 0, questions = [], additionals = [] } = dns.decode(bytes);
    if (type !== 'query') return undefined;
    const { code, answers = [] } =
      (flags & OPCODE_BITS) === 0 ? resolve(questions, lookup, id) : { code: CODES.notImplemented };
    const edns = additionals.find((each) => each.type === 'OPT');
    const offered = Math.max(edns?.udpPayloadSize ?? 0, UDP_BYTES.plain);
    const udpPayloadSize = Math.min(offered, UDP_BYTES.extended);
    const echoed = flags & (OPCODE_BITS | dns.RECURSION_DESIRED);
    const head: Packet = {
      type: 'response',
      id,
      flags: echoed | dns.AUTHORITATIVE_ANSWER | dns.RECURSION_AVAILABLE | code,
      // Further questions are an error, and without compression they might not fit.
      questions: questions.slice(0, 1),
      additionals: edns === undefined ? [] : [{ ...edns, name: '.', udpPayloadSize, options: [] }],
    };
    return encodeWithin(bytesMax ?? udpPayloadSize, head, answers);
  } catch {
    return undefined;
  }
}

/** A truncated response has the answers that fit, for clients that do not retry over TCP. */
function encodeWithin(bytesMax: number, head: Packet, all: readonly Answer[]): Buffer {
  const { encode, encodingLength, TRUNCATED_RESPONSE } = codec();
  let size = encodingLength(head);
  const answers = all
    .map((answer) => encodeAnswer(answer, head.questions?.[0]?.name))
    .filter(({ length }) => (size += length) <= bytesMax);
  const flags = (head.flags ?? 0) | (answers.length < all.length ? TRUNCATED_RESPONSE : 0);
  const frame = encode({ ...head, flags });
  frame.writeUInt16BE(answers.length, ANSWER_COUNT_OFFSET);
  const end = encodingLength({ questions: head.questions });
  return Buffer.concat([frame.subarray(0, end), ...answers, frame.subarray(end)]);
}

/** The library compresses no name, so that only a quarter of the addresses would fit a datagram. */
function encodeAnswer(answer: Answer, asked: string | undefined): Buffer {
  const bytesOf = (name: string): Buffer =>
    codec()
      .encode({ answers: [{ ...answer, name }] })
      .subarray(HEADER_BYTES);
  if (answer.name !== asked) return bytesOf(answer.name);
  return Buffer.concat([POINTER_TO_QUESTION, bytesOf('.').subarray(1)]);
}

/** The answers rotate with the query's `id`, so that clients spread over a headless Service. */
function resolve(
  [question, ...others]: readonly Question[],
  lookup: Lookup,
  id = 0,
): { readonly code: number; readonly answers?: readonly Answer[] } {
  if (question === undefined || others.length > 0) return { code: CODES.formatError };
  const answers: Answer[] = [];
  for (let { name } = question; answers.length < ALIASES_MAX;) {
    const records = lookup(name.toLowerCase());
    // An alias of an outside name exists, although it leads to no address.
    if (records === undefined && answers.length === 0) return { code: CODES.noSuchName };
    const found = (records ?? []).filter(({ type }) => type === question.type || type === 'CNAME');
    found.push(...found.splice(0, id % found.length));
    answers.push(...found.map((record) => ({ ...record, name, ttl: TTL_SECONDS })));
    const [first] = found;
    if (first?.type !== 'CNAME' || question.type === 'CNAME') return { code: CODES.ok, answers };
    name = first.data;
  }
  return { code: CODES.serverFailure };
}
