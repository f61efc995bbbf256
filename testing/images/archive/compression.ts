/** Decompresses what containerd does, gzip and zstd, which it too recognizes by their content. */
import { pipeline, Readable, type Transform } from 'node:stream';
import { constants, createGunzip, createZstdDecompress } from 'node:zlib';
import { ByteReader } from './byte-reader';

const ZSTD_FRAME = /^28b52ffd/;
const SKIPPABLE_FRAME = /^5.2a4d18/;
/** The first bytes, in hexadecimal. */
const MAGIC = Object.entries({
  gzip: [/^1f8b08/],
  zstd: [ZSTD_FRAME, SKIPPABLE_FRAME],
  xz: [/^fd377a585a00/],
  bzip2: [/^425a683.314159265359/],
});
const MAGIC_BYTES = 10;

/** The size in which files are read and decompressed. */
export const CHUNK_BYTES = 2 ** 18;
/** 512 MiB, as in containerd. The library's own limit would reject `zstd --long=28`. */
const WINDOW_LOG_MAX = 29;
const RUN_LENGTH_BLOCK = 1;

/** Undefined for bytes that do not start a compressed stream. */
export function compressionOf(head: Buffer): string | undefined {
  const hex = head.toString('hex', 0, MAGIC_BYTES);
  return MAGIC.find(([, patterns]) => patterns.some((each) => each.test(hex)))?.[0];
}

/** Removes one compression, if there is any. It reads only once, so `source` may be a pipe. */
export async function* decompressed(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const input = new ByteReader(source);
  try {
    const format = compressionOf(await input.peek(MAGIC_BYTES));
    const all = input.chunks(Infinity);
    if (format === undefined) yield* all;
    else if (format === 'gzip') yield* through(all, createGunzip({ chunkSize: CHUNK_BYTES }));
    else if (format === 'zstd') yield* fromZstd(input);
    else throw new Error(`it is compressed with ${format}, but only gzip and zstd are supported`);
  } finally {
    await input.close();
  }
}

function through(chunks: AsyncIterable<Buffer>, decoder: Transform): AsyncIterable<Buffer> {
  return pipeline(Readable.from(chunks, { objectMode: false }), decoder, () => undefined);
}

/**
 * Decodes frame by frame. One decoder would ignore other data after the frames, and in Node.js 26.1
 * it stops after the first frame, and does not report a truncated one.
 */
async function* fromZstd(input: ByteReader): AsyncGenerator<Buffer> {
  const params = { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG_MAX };
  for (let head; (head = (await input.peek(4)).toString('hex')) !== '';) {
    if (SKIPPABLE_FRAME.test(head)) await input.skip((await input.read(8)).readUInt32LE(4));
    else if (ZSTD_FRAME.test(head)) yield* through(frame(input), createZstdDecompress({ params }));
    else throw new Error('other data follows its zstd frames');
  }
}

/**
 * The bytes of one frame (RFC 8878, 3.1.1).
 *
 *     4 bytes    magic number
 *     1          flags: content size (2 bits), single segment, unused (2), checksum, dictionary (2)
 *     0 to 13    window size, dictionary id, content size
 *     3 + n      each block: size (21 bits), type (2), last; then its content
 *     0 or 4     checksum
 */
async function* frame(input: ByteReader): AsyncGenerator<Buffer> {
  const flags = (await input.peek(5))[4] ?? 0;
  const singleSegment = (flags >> 5) & 1;
  const sizeBytes = flags >> 6 === 0 ? singleSegment : 1 << (flags >> 6);
  const dictionaryBytes = (1 << (flags & 3)) >> 1;
  yield await input.read(5 + (1 - singleSegment) + dictionaryBytes + sizeBytes);
  for (let isLast = false; !isLast;) {
    const header = await input.read(3);
    const bits = header.readUIntLE(0, 3);
    isLast = (bits & 1) === 1;
    const contentBytes = ((bits >> 1) & 3) === RUN_LENGTH_BLOCK ? 1 : bits >> 3;
    yield Buffer.concat([header, await input.read(contentBytes + (isLast ? flags & 4 : 0))]);
  }
}
