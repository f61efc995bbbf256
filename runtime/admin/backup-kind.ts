/** Tells from a file's first bytes whether it could be a backup that a script has packed. */
import { isUtf8 } from 'node:buffer';
import { open } from 'node:fs/promises';
import { constants, gunzipSync, inflateRawSync } from 'node:zlib';
import { MAGIC } from '../../store/backup/snapshot-file';
import { hasOrigin } from '../etcd/snapshot/origin';

/** An `opaque` file is compressed, encrypted or an archive, and may hold other data. */
export type BackupKind = 'snapshot' | 'opaque' | 'other';

/** How much of a file {@link backupKindOf} needs. It inflates to at most 8 MiB. */
export const HEAD_BYTES = 8192;

const SNAPSHOT = Buffer.from(MAGIC).toString('latin1');
const GZIP = '\x1f\x8b';
const ZIP = 'PK\x03\x04';
const PARTIAL = { finishFlush: constants.Z_SYNC_FLUSH };
const TAR_BLOCK_BYTES = 512;
const OPAQUE_SIGNATURES = [
  '\xfd7zXZ\0',
  '\x28\xb5\x2f\xfd', // zstd
  '\x04\x22\x4d\x18', // lz4
  '7z\xbc\xaf',
  'BZh',
  'Salted__', // openssl enc
  'U2FsdGVkX1', // the same in base64
  'age-encryption.org/',
  '-----BEGIN AGE ENCRYPTED FILE-----',
  '-----BEGIN PGP MESSAGE-----',
];

/** A file's start. Empty for a directory or an unreadable file, which the backup's reader then reports. */
export async function headOf(path: string): Promise<Buffer> {
  const file = await open(path).catch(() => undefined);
  const read = await file?.read(Buffer.alloc(HEAD_BYTES)).catch(() => undefined);
  await file?.close();
  return read?.buffer.subarray(0, read.bytesRead) ?? Buffer.alloc(0);
}

export function isGzip(head: Buffer): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}

/** Classifies a file that is not empty. */
export function backupKindOf(head: Buffer): BackupKind {
  const text = head.toString('latin1');
  if (isSnapshot(text)) return 'snapshot';
  if (text.startsWith(GZIP)) {
    const content = inflated(() => gunzipSync(head, PARTIAL));
    if (isSnapshot(content)) return 'snapshot';
    return isTarOfSnapshot(content) ? 'opaque' : 'other';
  }
  if (text.startsWith(ZIP)) return isSnapshot(firstZipEntry(head)) ? 'opaque' : 'other';
  const isKnown = OPAQUE_SIGNATURES.some((signature) => text.startsWith(signature));
  return isKnown || isTarOfSnapshot(text) || looksRandom(head) ? 'opaque' : 'other';
}

/** Whether keelson wrote this snapshot. etcd's own database may be a member's only copy. */
function isSnapshot(text: string): boolean {
  return text.startsWith(SNAPSHOT) || hasOrigin(text);
}

/** Empty if the data is corrupt. */
function inflated(inflate: () => Buffer): string {
  try {
    return inflate().toString('latin1', 0, HEAD_BYTES);
  } catch {
    return '';
  }
}

function isTarOfSnapshot(text: string): boolean {
  if (!text.startsWith('ustar', 257)) return false;
  for (let at = 0; at < text.length; at += TAR_BLOCK_BYTES) {
    if (isSnapshot(text.slice(at))) return true;
  }
  return false;
}

/** A local file header has 30 bytes, and ends with the lengths of the two fields that follow it. */
function firstZipEntry(head: Buffer): string {
  return inflated(() => {
    const data = head.subarray(30 + head.readUInt16LE(26) + head.readUInt16LE(28));
    const isStored = head.readUInt16LE(8) === 0;
    return isStored ? data : inflateRawSync(data, PARTIAL);
  });
}

/**
 * Finds ciphertext without a signature, such as GnuPG's. Among 256 random bytes, one value occurs
 * more than 12 times in one case of 10^8. Text and the headers of other formats repeat more.
 */
function looksRandom(head: Buffer): boolean {
  const sample = head.subarray(0, 256);
  const counts = new Map<number, number>();
  for (const byte of sample) counts.set(byte, (counts.get(byte) ?? 0) + 1);
  return sample.length >= 128 && !isUtf8(sample) && Math.max(...counts.values()) <= 12;
}
