/** The cluster's name server. It forwards no query, so an outside name does not exist. */
import type { Socket as UdpSocket } from 'node:dgram';
import type { Socket } from 'node:net';
import type { Answer, Packet, Question } from 'dns-packet';
import type { ClusterView } from '../../../workloads';

type Lookup = ClusterView['recordsOf'];

const CODES = { ok: 0, formatError: 1, serverFailure: 2, noSuchName: 3, notImplemented: 4 };
const OPCODE_BITS = 0x7800;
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

/** Undefined for bytes that are no query. */
function respond(bytes: Buffer, lookup: Lookup, bytesMax?: number): Buffer | undefined {
  const dns = codec();
  try {
    const { type, id, flags = 0, questions = [], additionals = [] } = dns.decode(bytes);
    if (type !== 'query') return undefined;
    const { code, answers = [] } =
      (flags & OPCODE_BITS) === 0 ? resolve(questions, lookup) : { code: CODES.notImplemented };
    const edns = additionals.find((each) => each.type === 'OPT');
    const offered = Math.max(edns?.udpPayloadSize ?? 0, UDP_BYTES.plain);
    const udpPayloadSize = Math.min(offered, UDP_BYTES.extended);
    const echoed = flags & (OPCODE_BITS | dns.RECURSION_DESIRED);
    const head: Packet = {
      type: 'response',
      id,
      flags: echoed | dns.AUTHORITATIVE_ANSWER | dns.RECURSION_AVAILABLE | code,
      questions,
      additionals: edns === undefined ? [] : [{ ...edns, udpPayloadSize, options: [] }],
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
  const answers = all.filter((answer) => {
    size += encodingLength({ answers: [answer] }) - encodingLength({});
    return size <= bytesMax;
  });
  const flags = (head.flags ?? 0) | (answers.length < all.length ? TRUNCATED_RESPONSE : 0);
  return encode({ ...head, flags, answers });
}

function resolve(
  [question, ...others]: readonly Question[],
  lookup: Lookup,
): { readonly code: number; readonly answers?: readonly Answer[] } {
  if (question === undefined || others.length > 0) return { code: CODES.formatError };
  const answers: Answer[] = [];
  for (let { name } = question; answers.length < ALIASES_MAX;) {
    const records = lookup(name.toLowerCase());
    // An alias of an outside name exists, although it leads to no address.
    if (records === undefined && answers.length === 0) return { code: CODES.noSuchName };
    const found = (records ?? []).filter(({ type }) => type === question.type || type === 'CNAME');
    answers.push(...found.map((record) => ({ ...record, name, ttl: TTL_SECONDS })));
    const [first] = found;
    if (first?.type !== 'CNAME' || question.type === 'CNAME') return { code: CODES.ok, answers };
    name = first.data;
  }
  return { code: CODES.serverFailure };
}
