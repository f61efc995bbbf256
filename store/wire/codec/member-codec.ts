/** The list of members as it travels (`kv-wire.proto`, `MembersResult`). */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';
import type { MemberInfo, MemberList, MemberRole } from '../../membership';

/** The number of a role is its place: append only. */
const ROLES = ['voter', 'learner', 'leaving'] as const satisfies readonly MemberRole[];

/** Writes the fields of a list. */
export function writeMemberList(writer: ProtoWriter, list: MemberList): void {
  writer.id(1, list.memberId).id(2, list.leaderId ?? NO_ID);
  writer.counter(3, list.term).counter(4, list.lastIndex);
  for (const member of list.members) {
    const start = writer.open(5);
    writer.id(1, member.memberId).text(2, member.name).text(3, member.address);
    writer.counter(4, ROLES.indexOf(member.role)).id(5, member.logId ?? NO_ID);
    if (member.matchIndex !== undefined) writer.counterAlways(6, member.matchIndex);
    writer.flag(7, member.isSnapshotting).flag(8, member.isActive);
    writer.close(start);
  }
}

/** Reads what {@link writeMemberList} wrote. */
export function readMemberList(reader: ProtoReader): MemberList {
  let memberId = NO_ID;
  let leaderId = NO_ID;
  let term = 0;
  let lastIndex = 0;
  const members: MemberInfo[] = [];
  while (reader.next()) {
    if (reader.field === 1) memberId = reader.id();
    else if (reader.field === 2) leaderId = reader.id();
    else if (reader.field === 3) term = reader.counter();
    else if (reader.field === 4) lastIndex = reader.counter();
    else if (reader.field === 5) members.push(readMember(reader.message()));
    else reader.skip();
  }
  return { memberId, leaderId: unlessNone(leaderId), term, lastIndex, members };
}

function readMember(reader: ProtoReader): MemberInfo {
  const ids = [NO_ID, NO_ID, NO_ID, NO_ID, NO_ID, NO_ID];
  const texts = ['', '', '', ''];
  let role = 0;
  let matchIndex: number | undefined;
  let isSnapshotting = false;
  let isActive = false;
  while (reader.next()) {
    const at = reader.field;
    if (at === 1 || at === 5) ids[at] = reader.id();
    else if (at === 2 || at === 3) texts[at] = reader.text();
    else if (at === 4) role = reader.counter();
    else if (at === 6) matchIndex = reader.counter();
    else if (at === 7) isSnapshotting = reader.flag();
    else if (at === 8) isActive = reader.flag();
    else reader.skip();
  }
  return {
    memberId: ids[1] as string,
    name: texts[2] as string,
    address: texts[3] as string,
    // A role of a newer replica: what is certain is that it is not known to vote.
    role: ROLES[role] ?? 'learner',
    logId: unlessNone(ids[5] as string),
    matchIndex,
    isSnapshotting,
    isActive,
  };
}

function unlessNone(id: string): string | undefined {
  return id === NO_ID ? undefined : id;
}
