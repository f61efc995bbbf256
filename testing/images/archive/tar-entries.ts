/**
 * Reads a tar stream as leniently as Go does, since every builder is tested only against that.
 *
 * The library decodes the headers. Its parser cannot be used: it rejects a file with a left-over
 * link name and a stream without padding, misreads sparse files and names with a newline, and
 * decompresses what it is given without a bound.
 */
import { Header } from 'tar/core/raw';
import type { ByteReader } from './byte-reader';
import { compressionOf } from './compression';

/** A part of a file that the stream holds. The rest of the file is zeros. */
type Extent = readonly [offset: number, length: number];

export interface TarEntry {
  /** `special` is a device or a named pipe. */
  readonly type: 'file' | 'folder' | 'symlink' | 'link' | 'special';
  readonly path: string;
  readonly linkPath: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly modified: Date;
  /** The attribute `security.capability`, in hexadecimal. */
  readonly capabilities: string | undefined;
  /** The size of a file, with its holes. */
  readonly size: number;
  /** The caller reads or skips their bytes before it asks for the next entry. */
  readonly extents: readonly Extent[];
}

/** The keys and values of PAX headers. A key of a sparse file may repeat. */
type Records = readonly (readonly [string, string])[];

const CAPABILITIES = 'SCHILY.xattr.security.capability';
const BLOCK_BYTES = 512;
const ZEROS = Buffer.alloc(BLOCK_BYTES);
/** Go's limit for a long name, a PAX header or a sparse map. */
const METADATA_BYTES_MAX = 2 ** 20;
/** In the year 2262, where Go's nanoseconds end. containerd turns a later time into 1970. */
const TIME_MS_MAX = 2 ** 63 / 1e6;
/** The type of an entry, by the type flag of its header. */
const TYPES: Readonly<Record<string, TarEntry['type']>> = {
  '\0': 'file',
  0: 'file',
  7: 'file',
  S: 'file',
  1: 'link',
  2: 'symlink',
  5: 'folder',
  3: 'special',
  4: 'special',
  6: 'special',
};
/** GNU's entries that stand for a PAX record. */
const LONG_NAMES: Readonly<Record<string, string>> = { L: 'path', K: 'linkpath' };

/** Stops at the end marker. The stream may also end after any entry, padded or not. */
export async function* tarEntries(input: ByteReader): AsyncGenerator<TarEntry> {
  /** By the type flag of the header that gave them. They apply to the next entry. */
  const extensions = new Map<string, Records>();
  for (let zeroBlocks = 0; zeroBlocks < 2;) {
    const head = await input.peek(BLOCK_BYTES);
    if (head.equals(ZEROS.subarray(0, head.length))) {
      await input.skip(head.length);
      zeroBlocks++;
      continue;
    }
    zeroBlocks = 0;
    const header = headerOf(head);
    const flag = (await input.read(BLOCK_BYTES)).toString('latin1', 156, 157);
    // The library gives no size to a file whose long name was cut after a slash.
    let storedBytes = numberAt(head, 124);
    if ('xXgLK'.includes(flag)) {
      extensions.set(flag, await readRecords(input, flag, storedBytes));
    } else {
      const records = [...extensions.values()].flat();
      const entry = entryOf(flag, { header, size: storedBytes }, records);
      storedBytes = entry.size;
      yield entry.type === 'file' ? await withHoles(entry, { input, head, flag, records }) : entry;
      extensions.clear();
    }
    await input.skip((await input.peek(paddingOf(storedBytes))).length);
  }
}

function headerOf(block: Buffer): Header {
  try {
    const header = new Header(block);
    if (header.cksumValid) return header;
  } catch {
    // The block is short, or one of its numbers is none.
  }
  if (compressionOf(block) !== undefined) throw new Error('it is compressed twice');
  throw invalid(block.length < BLOCK_BYTES ? 'a header is incomplete' : 'a header is damaged');
}

/** containerd ignores global records. */
async function readRecords(input: ByteReader, flag: string, size: number): Promise<Records> {
  if (size > METADATA_BYTES_MAX) throw invalid('a header is larger than 1 MiB');
  const bytes = await input.read(size);
  const key = LONG_NAMES[flag];
  if (key !== undefined) return [[key, bytes.toString().replace(/\0.*/s, '')]];
  const records: [string, string][] = [];
  // Each is `LENGTH KEY=VALUE\n`, and its length counts all of that.
  for (let at = 0; at < size && bytes[at] !== 0 && flag !== 'g';) {
    const end = at + parseInt(bytes.toString('latin1', at, at + 9), 10);
    const [, name, value = ''] =
      /^\d+ ([^=]+)=(.*)\n$/s.exec(bytes.toString('utf8', at, end)) ?? [];
    if (name === undefined) throw invalid('a PAX header is damaged');
    if (name === CAPABILITIES)
      records.push([name, bytes.toString('hex', bytes.indexOf('=', at) + 1, end - 1)]);
    else if (value !== '') records.push([name, value]);
    at = end;
  }
  return records;
}

function entryOf(
  flag: string,
  { header, size: ownSize }: { header: Header; size: number },
  records: Records,
): TarEntry {
  const pax = new Map(records);
  const path = pax.get('GNU.sparse.name') ?? pax.get('path') ?? header.path ?? '';
  const named = TYPES[flag];
  if (named === undefined) throw invalid(`${path} has the unknown type ${JSON.stringify(flag)}`);
  const type = named === 'file' && path.endsWith('/') ? 'folder' : named;
  // Only a file has content, whatever size the header of another entry gives.
  const size = type === 'file' ? countOf(pax.get('size') ?? ownSize) : 0;
  const modifiedMs = Number(pax.get('mtime') ?? Number(header.mtime) / 1000) * 1000;
  return {
    type,
    path,
    linkPath: pax.get('linkpath') ?? header.linkpath ?? '',
    mode: (header.mode ?? 0) & 0o7777,
    uid: countOf(pax.get('uid') ?? header.uid ?? 0),
    gid: countOf(pax.get('gid') ?? header.gid ?? 0),
    modified: new Date(modifiedMs > 0 && modifiedMs < TIME_MS_MAX ? modifiedMs : 0),
    capabilities: pax.get(CAPABILITIES),
    size,
    extents: [[0, size]],
  };
}

interface Position {
  /** The stream, positioned at the end of the header. */
  readonly input: ByteReader;
  readonly head: Buffer;
  readonly flag: string;
  readonly records: Records;
}

/** A sparse file has its map in its header, in PAX records, or before its content. */
async function withHoles(entry: TarEntry, at: Position): Promise<TarEntry> {
  const values = (key: RegExp): string[] =>
    at.records.flatMap(([name, value]) => (key.test(name) ? value.split(',') : []));
  const [size = at.flag === 'S' ? numberAt(at.head, 483) : undefined] = values(
    /^GNU\.sparse\.(real)?size$/,
  );
  if (size === undefined) return entry;
  let map = values(/^GNU\.sparse\.(map|offset|numbytes)$/).map(countOf);
  let mapBytes = 0;
  if (at.flag === 'S') map = await readHeaderMap(at);
  else if (values(/^GNU\.sparse\.major$/)[0] === '1') [map, mapBytes] = await readTextMap(at.input);
  const extents = map.flatMap((offset, index): Extent[] =>
    index % 2 === 0 ? [[offset, map[index + 1] ?? NaN]] : [],
  );
  const storedBytes = extents.reduce((sum, [, length]) => sum + length, mapBytes);
  const isInside = extents.every(([offset, length]) => offset + length <= countOf(size));
  if (storedBytes !== entry.size || !isInside)
    throw invalid(`${entry.path} has a wrong sparse map`);
  return { ...entry, size: countOf(size), extents };
}

/** Four pairs of numbers, then a flag that announces a block with 21 more pairs and a flag. */
async function readHeaderMap({ input, head }: Position): Promise<number[]> {
  const map: number[] = [];
  for (let part = head.subarray(386, 483), bytes = 0; ; bytes += BLOCK_BYTES) {
    if (bytes > METADATA_BYTES_MAX) throw invalid('a sparse map is larger than 1 MiB');
    for (let at = 0; at < part.length - 1 && part[at] !== 0; at += 24) {
      map.push(numberAt(part, at), numberAt(part, at + 12));
    }
    if (part.at(-1) === 0) return map;
    part = (await input.read(BLOCK_BYTES)).subarray(0, 505);
  }
}

/** One number on each line, in whole blocks: the number of pairs, then the pairs. */
async function readTextMap(input: ByteReader): Promise<[map: number[], bytes: number]> {
  const numbers: number[] = [];
  for (let bytes = BLOCK_BYTES, rest = ''; bytes <= METADATA_BYTES_MAX; bytes += BLOCK_BYTES) {
    const lines = (rest + (await input.read(BLOCK_BYTES)).toString('latin1')).split('\n');
    rest = lines.pop() ?? '';
    numbers.push(...lines.map(countOf));
    const count = 2 * (numbers[0] ?? Infinity);
    if (numbers.length > count) return [numbers.slice(1, 1 + count), bytes];
  }
  throw invalid('a sparse map is larger than 1 MiB');
}

/** Twelve bytes: octal digits, or from 8 GiB a binary number with its first bit set. */
function numberAt(block: Buffer, at: number): number {
  if (block.readUInt8(at) >= 0x80) return Number(block.readBigUInt64BE(at + 4));
  return countOf(`0o0${block.toString('latin1', at, at + 12).replace(/^[\0 ]+|[\0 ].*/gs, '')}`);
}

function countOf(given: string | number): number {
  const count = Number(given);
  if (!Number.isSafeInteger(count) || count < 0) throw invalid('a number is out of range');
  return count;
}

function paddingOf(bytes: number): number {
  return (BLOCK_BYTES - (bytes % BLOCK_BYTES)) % BLOCK_BYTES;
}

function invalid(why: string): Error {
  return new Error(`invalid tar data (${why})`);
}
