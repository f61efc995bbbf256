/**
 * The padding of a snapshot file, which ends with its own length as u16. It holds the lineage,
 * because 0.10.0 skips it. Releases up to 0.6.0 filled it with zeros.
 */
import { decodeLineage, encodeLineage, type BackupLineage } from './lineage';

const LENGTH_BYTES = 2;
export const PADDING_BYTES_MAX = 0xffff;

export function encodePadding(lineage: BackupLineage): Uint8Array {
  const padding = Buffer.concat([encodeLineage(lineage), Buffer.alloc(LENGTH_BYTES)]);
  padding.writeUInt16BE(padding.length, padding.length - LENGTH_BYTES);
  return padding;
}

/** `end` has the last bytes before the trailer. A corrupt length is left to the file's checksum. */
export function decodePadding(end: Buffer): {
  readonly paddingBytes: number;
  readonly lineage: BackupLineage | undefined;
} {
  const paddingBytes = end.length < LENGTH_BYTES ? 0 : end.readUInt16BE(end.length - LENGTH_BYTES);
  const content = end.subarray(Math.max(0, end.length - paddingBytes), -LENGTH_BYTES);
  return { paddingBytes, lineage: decodeLineage(content) };
}
