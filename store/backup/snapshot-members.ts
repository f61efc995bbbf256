/** Reads which members a snapshot file has, without reading its keys. */
import { writeHexId } from '../../base/encoding/hex-id';
import { VarintReader } from '../../base/encoding/varint';
import { isStoreError } from '../errors';
import { decodeMember, NAMESPACE, type MemberRecord } from '../mvcc';
import { SnapshotCheck } from '../state';
import { readStateEnd, type SnapshotFile } from './snapshot-file';

/** Only removed members and alarms follow the members in a backup, with some 50 bytes each. */
export const END_BYTES: number = 1024 * 1024;
const KEY_BYTES = 9;

/** The members whose records are intact. */
export async function readSnapshotMembers(file: SnapshotFile): Promise<readonly MemberRecord[]> {
  return membersIn(file.header, Buffer.from(await readStateEnd(file, END_BYTES)));
}

/**
 * The intact member records in the last {@link END_BYTES} of a snapshot. A stream can be parsed
 * only from its start, so each is searched for by its key, which the header gives and the record's
 * checksum covers.
 */
export function membersIn(header: Uint8Array, end: Buffer): readonly MemberRecord[] {
  const { voters, learners } = new SnapshotCheck(header).header.applied.configuration;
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
