/**
 * A snapshot of the store in a file. All numbers are big-endian.
 *
 *   0     8 bytes   "keelsnap"
 *   8     u32       version of the format: 2 with padding, and otherwise 3, or 1 with a state of
 *                   an old layout
 *   12    u32       length n of the state's header
 *   16    u64       creation time: milliseconds since 1970
 *   24    n bytes   the state's header (snapshot-format.ts), with its own checksum
 *   24+n  u32       crc32 of all before
 *   28+n            the state: records, each with its own checksum
 *         p bytes   with padding: the lineage (padding.ts), and u16 p
 *   -32   32 bytes  SHA-256 of all before
 *
 * The file is renamed into place once it is complete and synced, so an interrupted transfer never
 * leaves a file under the final name.
 */
import { createHash, randomBytes } from 'node:crypto';
import { open, readdir, rm, stat, type FileHandle } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { equalBytes, utf8 } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { CommandError } from '../../base/failure';
import { replaceFile, syncFile } from '../../base/files/durable';
import { pacedWriteback } from '../../base/files/writeback';
import { isStoreError } from '../../store/errors';
import { backupCheckOf, type BackupCheck } from './backup-check';
import type { BackupLineage } from './lineage';
import { decodePadding, encodePadding, PADDING_BYTES_MAX } from './padding';
import type { OnProgress } from './progress';

/** The first bytes of a snapshot file. */
export const MAGIC = utf8('keelsnap');
/** In the first meta page of a bbolt database, after the page header. */
const BBOLT_MAGIC = Uint8Array.of(0xed, 0xda, 0x0c, 0xed);
/** The first bytes of gzip, zip, xz, zstd and bzip2, in hex. */
const PACKED = /^(1f8b|504b0304|fd377a585a00|28b52ffd|425a68)/;
const LEGACY_VERSION = 1;
const PADDED_VERSION = 2;
const VERSION = 3;
const FIXED_BYTES = 24;
export const TRAILER_BYTES = 32;
/** Headers are a few hundred bytes. A huge length is corruption, and must not be allocated. */
const HEADER_BYTES_MAX = 1024 * 1024;
const READ_BYTES = 1024 * 1024;

/** What a snapshot file has besides the state. */
export interface SnapshotFileHead {
  readonly madeMs: number;
  readonly header: Uint8Array;
  readonly lineage?: BackupLineage | undefined;
}

/** A snapshot file whose header has been verified. The rest has not. */
export interface SnapshotFile extends SnapshotFileHead {
  readonly path: string;
  readonly version: number;
  readonly bytes: number;
  /** Between the state and the trailer. */
  readonly paddingBytes: number;
}

/** Runs when the temporary file `written` is complete, just before it gets the final name. */
export type BeforeReplace = (written: string) => Promise<void>;

const PARTIAL = /^(.+)\.[0-9a-f]{16}\.partial$/;
/** A running writer appends far more often, or gives up. */
const ABANDONED_MS = 10 * 60_000;

/** Writes a snapshot file atomically, and resolves with its size once it is durable. */
export function writeSnapshotFile(
  path: string,
  head: SnapshotFileHead,
  pieces: AsyncIterable<Uint8Array>,
  beforeReplace?: BeforeReplace,
): Promise<number> {
  return writeBackup(path, snapshotBytes(head, pieces), beforeReplace);
}

/** Writes a backup in any format atomically, and resolves with its size once it is durable. */
export function writeBackup(
  path: string,
  content: AsyncIterable<Uint8Array>,
  beforeReplace?: BeforeReplace,
): Promise<number> {
  const partial = partialPath(path);
  return replaceFile(path, partial, async (file) => {
    await removeAbandonedPartials(path, (await stat(partial)).mtimeMs);
    const written = pacedWriteback(() => syncFile(file));
    let bytes = 0;
    for await (const piece of content) {
      await file.writeFile(piece);
      await written(piece.length);
      bytes += piece.length;
    }
    await beforeReplace?.(partial);
    return bytes;
  });
}

/** A name for a temporary file or directory. Another backup to the same path may be running. */
export function partialPath(path: string): string {
  return `${path}.${randomBytes(8).toString('hex')}.partial`;
}

/** Deletes what killed writers of `path` left, since it holds the store's secrets. */
async function removeAbandonedPartials(path: string, nowMs: number): Promise<void> {
  const directory = dirname(path);
  // A drop box cannot be listed, and another writer may remove a file first. Neither is an error.
  for (const name of await readdir(directory).catch(() => [])) {
    if (PARTIAL.exec(name)?.[1] !== basename(path)) continue;
    const file = join(directory, name);
    const mtimeMs = (await stat(file).catch(() => undefined))?.mtimeMs ?? nowMs;
    if (nowMs - mtimeMs > ABANDONED_MS) await rm(file, { recursive: true }).catch(() => undefined);
  }
}

async function* snapshotBytes(
  head: SnapshotFileHead,
  pieces: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const start = encodeHead(head, head.lineage === undefined ? VERSION : PADDED_VERSION);
  const hash = createHash('sha256').update(start);
  yield start;
  for await (const piece of pieces) {
    hash.update(piece);
    yield piece;
  }
  if (head.lineage !== undefined) {
    const padding = encodePadding(head.lineage);
    hash.update(padding);
    yield padding;
  }
  yield hash.digest();
}

/** Whether a file starts like a snapshot of etcd. */
export function isEtcdSnapshot(path: string): Promise<boolean> {
  return withFile(path, async (file) => isBbolt(await read(file, 0, FIXED_BYTES)));
}

function isBbolt(start: Uint8Array): boolean {
  return equalBytes(start.subarray(16, 20), BBOLT_MAGIC);
}

/** Reads and verifies the header of a snapshot file. */
export async function openSnapshotFile(path: string): Promise<SnapshotFile> {
  return withFile(path, async (file) => {
    const { size } = await file.stat();
    const fixed = await read(file, 0, FIXED_BYTES);
    if (isBbolt(fixed)) {
      throw new CommandError(
        `${path} is an etcd snapshot. keelson snapshot restore reads it; to inspect it, use ` +
          'etcdutl snapshot status.',
      );
    }
    if (PACKED.test(Buffer.from(fixed).toString('hex'))) {
      throw new CommandError(`${path} is compressed. Unpack it first.`);
    }
    if (fixed.length < FIXED_BYTES || !equalBytes(fixed.subarray(0, MAGIC.length), MAGIC)) {
      throw new CommandError(
        `${path} is not a keelson snapshot. If it is encrypted or an archive, unpack it first.`,
      );
    }
    const view = new DataView(fixed.buffer, fixed.byteOffset);
    const version = view.getUint32(8);
    if (version < LEGACY_VERSION || version > VERSION) {
      throw new CommandError(
        `Snapshot ${path} has unsupported format version ${version} (supported: ` +
          `${LEGACY_VERSION} to ${VERSION}). Use the keelson version that wrote it, or a newer one.`,
      );
    }
    const length = view.getUint32(12);
    const head = await read(file, 0, FIXED_BYTES + Math.min(length, HEADER_BYTES_MAX) + 4);
    const end = head.length - 4;
    const stored = new DataView(head.buffer, head.byteOffset).getUint32(Math.max(end, 0));
    if (end !== FIXED_BYTES + length || crc32(head.subarray(0, end)) >>> 0 !== stored) {
      throw damaged(path, 0, 'header checksum mismatch');
    }
    const header = head.subarray(FIXED_BYTES, end);
    const padding =
      version === PADDED_VERSION ? await readPadding(file, size) : { paddingBytes: 0 };
    const madeMs = Number(view.getBigUint64(16));
    return { path, version, bytes: size, madeMs, header, ...padding };
  });
}

/** The state's header, unchecked, in the first bytes of a snapshot file. Undefined for another. */
export function stateHeaderIn(start: Buffer): Uint8Array | undefined {
  if (start.length < FIXED_BYTES || !equalBytes(start.subarray(0, MAGIC.length), MAGIC)) {
    return undefined;
  }
  return start.subarray(FIXED_BYTES, FIXED_BYTES + start.readUInt32BE(12));
}

/** The state in a file, piece by piece, without any check. */
export async function* readState({
  path,
  header,
  bytes,
  paddingBytes,
}: SnapshotFile): AsyncGenerator<Uint8Array> {
  const file = await open(path, 'r');
  try {
    let at = stateOffset(header);
    const end = bytes - TRAILER_BYTES - paddingBytes;
    while (at < end) {
      const piece = await read(file, at, Math.min(READ_BYTES, end - at));
      if (piece.length === 0) return;
      yield piece;
      at += piece.length;
    }
  } finally {
    await file.close();
  }
}

/** The last bytes of the state in a file, at most `length`, without any check. */
export function readStateEnd(file: SnapshotFile, length: number): Promise<Uint8Array> {
  const end = file.bytes - TRAILER_BYTES - file.paddingBytes;
  const start = Math.max(stateOffset(file.header), end - length);
  return withFile(file.path, (each) => read(each, start, Math.max(0, end - start)));
}

/**
 * Verifies a whole file. The error gives the offset of the first corruption. A caller that wants
 * the records passes each piece to `check` itself, in `take`.
 */
export async function checkSnapshotFile(
  file: SnapshotFile,
  onProgress?: OnProgress,
  check: BackupCheck = backupCheckOf(file.header),
  take = (piece: Uint8Array): void => check.look(piece),
): Promise<BackupCheck> {
  const { path, header, bytes, paddingBytes } = file;
  const start = stateOffset(header);
  const hash = createHash('sha256').update(encodeHead(file, file.version));
  try {
    for await (const piece of readState(file)) {
      hash.update(piece);
      take(piece);
      onProgress?.('checking', check.offset);
    }
    check.finish();
  } catch (error) {
    if (!isStoreError(error)) throw error;
    const { what } = error.details;
    throw damaged(path, start + check.offset, typeof what === 'string' ? what : error.message);
  }
  const rest = await withFile(path, (each) =>
    read(each, bytes - TRAILER_BYTES - paddingBytes, paddingBytes + TRAILER_BYTES),
  );
  hash.update(rest.subarray(0, paddingBytes));
  if (!hash.digest().equals(rest.subarray(paddingBytes))) {
    throw damaged(path, bytes - TRAILER_BYTES, 'SHA-256 checksum mismatch');
  }
  return check;
}

/**
 * Verifies only a file's SHA-256, and returns it in hex. That is enough where the records have been
 * verified, or will be. The error is that of {@link checkSnapshotFile}.
 */
export async function verifiedDigest(file: SnapshotFile, onProgress?: OnProgress): Promise<string> {
  const digest = await trailingDigest(file.path, file.bytes - TRAILER_BYTES, onProgress);
  if (digest !== undefined) return digest;
  await checkSnapshotFile(file, onProgress);
  throw damaged(file.path, 0, 'it changed while it was read');
}

/** The SHA-256 of a file's first `length` bytes in hex, if that is what follows them. */
export function trailingDigest(
  path: string,
  length: number,
  onProgress?: OnProgress,
): Promise<string | undefined> {
  return withFile(path, async (file) => {
    const hash = createHash('sha256');
    // One is hashed while the other is read. New ones would cost half as much again to collect.
    let chunk = Buffer.allocUnsafe(READ_BYTES);
    let spare = Buffer.allocUnsafe(READ_BYTES);
    let loadedBytes = 0;
    for (let at = 0; at < length; at += loadedBytes) {
      onProgress?.('checking', at);
      const reading = file.read(spare, 0, Math.min(READ_BYTES, length - at), at);
      hash.update(chunk.subarray(0, loadedBytes));
      loadedBytes = (await reading).bytesRead;
      if (loadedBytes === 0) return undefined;
      [chunk, spare] = [spare, chunk];
    }
    const digest = hash.update(chunk.subarray(0, loadedBytes)).digest();
    const stored = await read(file, Math.max(0, length), TRAILER_BYTES + 1);
    return digest.equals(stored) ? digest.toString('hex') : undefined;
  });
}

async function readPadding(
  file: FileHandle,
  size: number,
): Promise<ReturnType<typeof decodePadding>> {
  const end = Math.max(0, size - TRAILER_BYTES);
  const length = Math.min(end, PADDING_BYTES_MAX);
  return decodePadding(Buffer.from(await read(file, end - length, length)));
}

function encodeHead({ madeMs, header }: SnapshotFileHead, version: number): Uint8Array {
  const bytes = new Uint8Array(FIXED_BYTES + header.length + 4);
  const view = new DataView(bytes.buffer);
  bytes.set(MAGIC);
  view.setUint32(8, version);
  view.setUint32(12, header.length);
  view.setBigUint64(16, BigInt(Math.trunc(madeMs)));
  bytes.set(header, FIXED_BYTES);
  view.setUint32(bytes.length - 4, crc32(bytes.subarray(0, -4)) >>> 0);
  return bytes;
}

/** Where the state begins in a file. */
export function stateOffset(header: Uint8Array): number {
  return FIXED_BYTES + header.length + 4;
}

function damaged(path: string, at: number, what: string): CommandError {
  return new CommandError(
    `Snapshot ${path} is corrupt at byte ${at}: ${what}. Use another copy, or an older snapshot.`,
  );
}

async function withFile<T>(path: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  let file: FileHandle;
  try {
    file = await open(path, 'r');
  } catch (error) {
    throw new CommandError(`Cannot read the snapshot ${path}: ${(error as Error).message}`);
  }
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Up to `length` bytes, fewer only at the end of the file. */
async function read(file: FileHandle, offset: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  let done = 0;
  while (done < length) {
    const { bytesRead } = await file.read(bytes, done, length - done, offset + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return bytes.subarray(0, done);
}
