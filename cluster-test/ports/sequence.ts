/** Draws all that one connection does: its transport, its writes, and how it ends. */
import type { Random } from '../../base/ports/random';
import { chance, damaged, noise, several } from './pieces/damage';
import { http1Pieces } from './pieces/http1';
import { http2Pieces } from './pieces/http2';
import { drawRequest } from './pieces/requests';
import { drawUpgrade } from './pieces/upgrades';
import type { Port } from './servers/port';

/** One write, and what the client waits for after it. */
export interface Write {
  readonly bytes: Buffer;
  readonly then: 'nothing' | 'turn' | 'response';
}

export interface Sequence {
  /** Undefined for plaintext. */
  readonly tls:
    | {
        readonly protocols: readonly string[];
        readonly version: 'TLSv1.2' | 'TLSv1.3';
        readonly hasCertificate: boolean;
      }
    | undefined;
  readonly writes: readonly Write[];
  readonly isReading: boolean;
  /** `corrupt` sends bytes below TLS, and `abandon` leaves the connection to the server. */
  readonly ending: 'halfClose' | 'close' | 'reset' | 'corrupt' | 'abandon';
}

const ENDINGS = ['halfClose', 'halfClose', 'close', 'reset', 'reset', 'corrupt'] as const;
/** The start of a TLS handshake that never completes. */
const CLIENT_HELLO = Buffer.from('16030100c8010000c40303', 'hex');

/** A seed always gives one sequence, apart from the port's token. */
export function drawSequence(random: Random, port: Port): Sequence {
  const isHttp2 = chance(random, port.hasHttp2 ? 0.4 : 0.05);
  const groups = isHttp2 ? http2Groups(random, port) : http1Groups(random, port);
  const flawRate = random.pick([0, 0, 0.05, 0.2]);
  const writes = groups.flatMap((pieces) => {
    const flawed = pieces.map((each) =>
      chance(random, flawRate) ? flaw(random, port, each) : each,
    );
    return splitAndJoin(random, flawed);
  });
  const offered = chance(random, 0.95) === isHttp2 ? ['h2'] : random.pick([['http/1.1'], []]);
  const tls = {
    protocols: offered,
    version: chance(random, 0.1) ? 'TLSv1.2' : 'TLSv1.3',
    hasCertificate: chance(random, port.api === 'kubernetes' ? 0.3 : 0.95),
  } as const;
  return {
    tls: chance(random, 0.95) === port.isTls ? tls : undefined,
    writes: chance(random, 0.3) ? joined(random, writes) : writes,
    isReading: chance(random, 0.9),
    ending: chance(random, 0.01) ? 'abandon' : random.pick(ENDINGS),
  };
}

/** A well-behaved client would wait for a response after each group of pieces. */
function http1Groups(random: Random, port: Port): (readonly Buffer[])[] {
  const countMax = chance(random, 0.05) ? 30 : 3;
  const requests = several(random, countMax, () => http1Pieces(random, drawRequest(random, port)));
  if (chance(random, 0.4)) return requests;
  const { handshake, frames } = drawUpgrade(random, port);
  return [...(chance(random, 0.3) ? requests : []), handshake, frames];
}

function http2Groups(random: Random, port: Port): (readonly Buffer[])[] {
  const groups: Buffer[][] = [[]];
  for (const piece of http2Pieces(random, port)) {
    groups.at(-1)?.push(piece);
    if (chance(random, 0.15)) groups.push([]);
  }
  return groups;
}

/** Damages a piece, drops it, or puts one of any protocol in its place. */
function flaw(random: Random, port: Port, piece: Buffer): Buffer {
  if (chance(random, 0.7)) return damaged(random, piece);
  return random.pick([
    () => Buffer.alloc(0),
    () => CLIENT_HELLO,
    () => noise(random, 100),
    () => random.pick(http2Pieces(random, port)),
    () => random.pick(http1Groups(random, port).flat()),
  ])();
}

/** Cuts a group at random places, which need not be the ends of its pieces. */
function splitAndJoin(random: Random, pieces: readonly Buffer[]): Write[] {
  const writes: Write[] = [];
  let rest = Buffer.concat(pieces);
  while (rest.length > 1 && chance(random, 0.4)) {
    const at = 1 + random.below(chance(random, 0.3) ? Math.min(rest.length, 30) : rest.length);
    writes.push({ bytes: rest.subarray(0, at), then: random.pick(['nothing', 'turn', 'turn']) });
    rest = rest.subarray(at);
  }
  return [...writes, { bytes: rest, then: chance(random, 0.8) ? 'response' : 'nothing' }];
}

/** Everything in one write. */
function joined(random: Random, writes: readonly Write[]): Write[] {
  const bytes = Buffer.concat(writes.map((write) => write.bytes));
  return [{ bytes, then: random.pick(['nothing', 'turn', 'response', 'response']) }];
}
