/** The SPDY frames of `exec`, `attach` and `portforward`. */
import { constants, deflateRawSync, deflateSync } from 'node:zlib';
import type { Random } from '../../../base/ports/random';
import { chance, noise, several } from './damage';
import { word } from './http2';
import type { Header } from './requests';

const CONTROL = 0x8003_0000;
const TYPE = { synStream: 1, reset: 3, ping: 6, headers: 8 } as const;
const FLUSHED = { finishFlush: constants.Z_SYNC_FLUSH };

/** Opens the streams that a command or a forwarded port needs, and then uses them. */
export function spdyPieces(random: Random, isPortForward: boolean): Buffer[] {
  const types = isPortForward
    ? ['error', 'data', 'error', 'data']
    : ['error', 'stdin', 'stdout', 'stderr', 'resize'];
  const opened = types.filter(() => chance(random, 0.95));
  const opening = opened.map((type, at) => {
    const headers: Header[] = [
      ['streamtype', type],
      ['port', chance(random, 0.9) ? '80' : random.pick(['', '0', '-1', '1e9', '81'])],
      ['requestid', String(at >> 1)],
    ];
    const block = (at === 0 ? deflateSync : deflateRawSync)(headerBlock(headers), FLUSHED);
    const payload = Buffer.concat([word(2 * at + 1), Buffer.alloc(6), block]);
    return frame(CONTROL + TYPE.synStream, chance(random, 0.1) ? 1 : 0, payload);
  });
  return [...opening, ...several(random, 8, () => laterFrame(random, 1 + 2 * random.below(6)))];
}

function laterFrame(random: Random, id: number): Buffer {
  return random.pick([
    () => frame(id, random.below(2), noise(random, 100)),
    () => frame(id, 0, Buffer.alloc(random.below(200_000))),
    () => frame(id, 0, Buffer.from('{"Width":80,"Height":24}')),
    () => frame(id, 1, Buffer.alloc(0)),
    () => frame(CONTROL + TYPE.reset, 0, Buffer.concat([word(id), word(5)])),
    () => frame(CONTROL + TYPE.ping, 0, word(id)),
    () => {
      const block = deflateRawSync(headerBlock([['a', 'b']]), FLUSHED);
      return frame(CONTROL + TYPE.headers, 0, Buffer.concat([word(id), block]));
    },
    () => frame(CONTROL + random.below(11), random.below(4), noise(random, 20)),
  ])();
}

function headerBlock(headers: readonly Header[]): Buffer {
  const texts = headers.flat().flatMap((text) => [word(text.length), Buffer.from(text)]);
  return Buffer.concat([word(headers.length), ...texts]);
}

function frame(kind: number, flags: number, payload: Buffer): Buffer {
  return Buffer.concat([word(kind), word((flags << 24) | payload.length), payload]);
}
