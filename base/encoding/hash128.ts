/**
 * A 128-bit hash for comparing contents (not against an adversary), and sums of such hashes. The
 * function is MurmurHash3 x86_128; all four lanes may be seeded, so one hash continues another.
 * A sum adds lane by lane modulo 2^32, so members can be added and taken away in any order.
 */
import { copyRange } from './bytes';

/** Four 32-bit lanes. */
export type Hash128 = Int32Array;

const BLOCK_BYTES = 16;
const PIECE_BYTES = 8192;
/** Input is copied here to be read in words, which costs less than a view on each input. */
const piece = new Uint8Array(PIECE_BYTES + BLOCK_BYTES);
const pieceView = new DataView(piece.buffer);

/** The hash sum of an empty set: all lanes zero. */
export function emptyHash128(): Hash128 {
  return new Int32Array(4);
}

/** Hashes `bytes`, or a part, into `lanes`, which holds zeros at first, or the hash to continue. */
export function hash128(bytes: Uint8Array, lanes: Hash128, from = 0, to = bytes.length): void {
  let at = from;
  for (; to - at > PIECE_BYTES; at += PIECE_BYTES) absorb(bytes, at, PIECE_BYTES, lanes);
  absorb(bytes, at, to - at, lanes);
  finish(lanes, to - from);
}

export function addHash128(sum: Hash128, hash: Hash128): void {
  for (let lane = 0; lane < 4; lane++) sum[lane] = (sum[lane] as number) + (hash[lane] as number);
}

export function subtractHash128(sum: Hash128, hash: Hash128): void {
  for (let lane = 0; lane < 4; lane++) sum[lane] = (sum[lane] as number) - (hash[lane] as number);
}

/** 32 hex digits. */
export function hash128ToHex(hash: Hash128): string {
  return Array.from(hash, (lane) => (lane >>> 0).toString(16).padStart(8, '0')).join('');
}

/**
 * The loop uses only local names. In a bundle a module's constants become variables, which V8 would
 * load and check at each use, and that takes several times as long as the hash itself.
 */
function absorb(bytes: Uint8Array, from: number, length: number, lanes: Hash128): void {
  const { imul } = Math;
  const words = pieceView;
  const C1 = 0x239b_961b;
  const C2 = 0xab0e_9789 | 0;
  const C3 = 0x38b3_4ae5;
  const C4 = 0xa1e3_8b93 | 0;
  copyRange(bytes, from, from + length, piece, 0);
  for (let at = length; at < length + 16; at += 4) words.setInt32(at, 0);
  let h1 = lanes[0] as number;
  let h2 = lanes[1] as number;
  let h3 = lanes[2] as number;
  let h4 = lanes[3] as number;
  for (let at = 0; at < length; at += 16) {
    // A padded block enters the lanes, but does not stir them.
    const isWhole = at + 16 <= length;
    let k = imul(words.getInt32(at, true), C1);
    h1 ^= imul((k << 15) | (k >>> 17), C2);
    if (isWhole) h1 = (imul(((h1 << 19) | (h1 >>> 13)) + h2, 5) + 0x561c_cd1b) | 0;
    k = imul(words.getInt32(at + 4, true), C2);
    h2 ^= imul((k << 16) | (k >>> 16), C3);
    if (isWhole) h2 = (imul(((h2 << 17) | (h2 >>> 15)) + h3, 5) + 0x0bca_a747) | 0;
    k = imul(words.getInt32(at + 8, true), C3);
    h3 ^= imul((k << 17) | (k >>> 15), C4);
    if (isWhole) h3 = (imul(((h3 << 15) | (h3 >>> 17)) + h4, 5) + 0x96cd_1c35) | 0;
    k = imul(words.getInt32(at + 12, true), C4);
    h4 ^= imul((k << 18) | (k >>> 14), C1);
    if (isWhole) h4 = (imul(((h4 << 13) | (h4 >>> 19)) + h1, 5) + 0x32ac_3b17) | 0;
  }
  lanes[0] = h1;
  lanes[1] = h2;
  lanes[2] = h3;
  lanes[3] = h4;
}

function finish(lanes: Hash128, length: number): void {
  let a = (lanes[0] as number) ^ length;
  let b = (lanes[1] as number) ^ length;
  let c = (lanes[2] as number) ^ length;
  let d = (lanes[3] as number) ^ length;
  a = (a + b + c + d) | 0;
  b = avalanche((b + a) | 0);
  c = avalanche((c + a) | 0);
  d = avalanche((d + a) | 0);
  a = avalanche(a);
  a = (a + b + c + d) | 0;
  lanes[0] = a;
  lanes[1] = b + a;
  lanes[2] = c + a;
  lanes[3] = d + a;
}

function avalanche(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85eb_ca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2_ae35);
  return h ^ (h >>> 16);
}
