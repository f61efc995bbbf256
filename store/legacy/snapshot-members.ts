/** Finds the members in a backup of a release up to 0.9.0, where they follow the keys. */
import { writeHexId } from '../../base/encoding/hex-id';
import { VarintReader } from '../../base/encoding/varint';
import { isStoreError } from '../errors';
import { decodeMember, NAMESPACE, type MemberRecord } from '../mvcc';
import { decodeSnapshotHeader } from '../state';

/** Only removed members and alarms follow the members in a backup, with some 50 bytes each. */
export const END_BYTES: number = 1024 * 1024;
const KEY_BYTES = 9;

/**
 * The intact member records in the last {@link END_BYTES} of a snapshot. A stream can be parsed
 * only from its start, so each is searched for by its key, which the header gives and the record's
 * checksum covers.
 */
export function membersAtEnd(header: Uint8Array, end: Buffer): readonly MemberRecord[] {
  const { voters, learners } = decodeSnapshotHeader('a snapshot', header).applied.configuration;
  return [...voters, ...learners].flatMap((memberId) => findMember(end, memberId) ?? []);
}

function findMember(end: Buffer, memberId: string): MemberRecord | undefined {
  const start = Uint8Array.of(KEY_BYTES, NAMESPACE.member, ...new Uint8Array(KEY_BYTES - 1));
  writeHexId(start, 2, memberId);
  // The last one, because a user's value may hold any bytes.
  const at = end.lastIndexOf(start);
  if (at < 0) return undefined;
  try {
    const reader = new VarintReader(end.subarray(at + start.length));
    const length = reader.next();
    const value = reader.bytes.subarray(reader.offset, reader.offset + length);
    return decodeMember('a snapshot', start.subarray(1), value);
  } catch (error) {
    if (isStoreError(error) || error instanceof RangeError) return undefined;
    throw error;
  }
}
