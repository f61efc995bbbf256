/**
 * The engine records of the cluster's members. Membership is stored only in the engine (R59):
 * names, addresses and log ids here, roles in the configuration of `meta.applied`, which is written
 * by the same batches.
 *
 *   key    70 ‖ u64(memberId)
 *   body   varint length ‖ name · varint length ‖ address · logId or none · varint incarnation
 *
 *   key    71 ‖ u64(memberId)        removed: the id is never used again (R56)
 *   body   varint length ‖ name
 */
import { utf8, fromUtf8 } from '../../base/encoding/bytes';
import type { MemberRecord, RemovedMember } from '../../raft/service/member-table';
import { decodeBody, type BodyReader, type RecordSink, type RecordWriter } from './checked-record';
import { memberIdOfKey, NAMESPACE } from './keyspace';

/** Writes a member. */
export function putMember(writer: RecordWriter, sink: RecordSink, member: MemberRecord): void {
  writer.key(NAMESPACE.member).id(member.memberId).body();
  writer.lengthAndRaw(utf8(member.name)).lengthAndRaw(utf8(member.address));
  writer.optionalId(member.logId).varint(member.incarnation).putInto(sink);
}

/** Checks and reads a member. */
export function decodeMember(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): MemberRecord {
  return decodeBody(location, engineKey, engineValue, (body) => {
    const name = readText(body);
    const address = readText(body);
    const logId = body.optionalId();
    const incarnation = body.next();
    return { memberId: memberIdOfKey(engineKey), name, address, logId, incarnation };
  });
}

/** Writes that a member was removed. */
export function putRemovedMember(
  writer: RecordWriter,
  sink: RecordSink,
  { memberId, name }: RemovedMember,
): void {
  writer.key(NAMESPACE.removedMember).id(memberId).body();
  writer.lengthAndRaw(utf8(name)).putInto(sink);
}

/** Checks and reads a removed member. */
export function decodeRemovedMember(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): RemovedMember {
  return decodeBody(location, engineKey, engineValue, (body) => {
    return { memberId: memberIdOfKey(engineKey), name: readText(body) };
  });
}

function readText(body: BodyReader): string {
  return fromUtf8(body.raw(body.next()));
}
