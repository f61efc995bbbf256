/** Reads which members a backup has, without reading its keys. */
import { isStoreError } from '../../store/errors';
import { END_BYTES, isLegacySnapshot, membersAtEnd } from '../../store/legacy';
import { decodeMember, NAMESPACE, type MemberRecord } from '../../store/mvcc';
import { SnapshotStreamParser } from '../../store/state';
import { readState, readStateEnd, type SnapshotFile } from './snapshot-file';

/** The members of a file, as far as they are intact. */
export async function readSnapshotMembers(file: SnapshotFile): Promise<readonly MemberRecord[]> {
  if (!isLegacySnapshot(file.header)) return membersAtStart(readState(file));
  return membersAtEnd(file.header, Buffer.from(await readStateEnd(file, END_BYTES)));
}

/** Leases, users and roles precede the members, and may fill any number of pieces. */
async function membersAtStart(pieces: AsyncIterable<Uint8Array>): Promise<MemberRecord[]> {
  const members: MemberRecord[] = [];
  const parser = new SnapshotStreamParser();
  let last = 0;
  try {
    for await (const piece of pieces) {
      parser.take(piece, (record) => {
        last = Math.max(last, record.namespace);
        if (last !== NAMESPACE.member || record.namespace !== last) return;
        members.push(...intactMember(record.key, record.value));
      });
      if (last > NAMESPACE.member) break;
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  return members;
}

function intactMember(key: Uint8Array, value: Uint8Array): MemberRecord[] {
  try {
    return [decodeMember('a snapshot', key, value)];
  } catch (error) {
    if (isStoreError(error)) return [];
    throw error;
  }
}
