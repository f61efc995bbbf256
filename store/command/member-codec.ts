/** Commands about members as bytes of the log (`store.proto`), by hand as in `codec.ts`. */
import { NO_ID } from '../../base/encoding/hex-id';
import type { ProtoWriter } from '../../base/encoding/proto-writer';
import type { ProtoReader } from '../../base/encoding/protobuf';
import type { CommandBody, OfferedMember } from './command';

type MemberBody = Extract<CommandBody, { kind: 'memberChange' | 'memberMove' | 'logId' }>;

/** Writes the body. */
export function writeMemberBody(writer: ProtoWriter, body: MemberBody): void {
  switch (body.kind) {
    case 'memberChange':
      writer.message(10, (nested) => {
        for (const { memberId, name, address } of body.members) {
          nested.message(1, (member) => member.id(1, memberId).text(2, name).text(3, address));
        }
      });
      return;
    case 'memberMove':
      writer.message(11, (nested) => nested.id(1, body.memberId).text(2, body.address));
      return;
    case 'logId': {
      const { memberId, logId, incarnation } = body;
      writer.message(12, (nested) => nested.id(1, memberId).id(2, logId).counter(3, incarnation));
    }
  }
}

/** Reads the body of a field; throws a `RangeError` for what it does not know. */
export function readMemberBody(field: number, reader: ProtoReader): MemberBody {
  switch (field) {
    case 10:
      return readChange(reader);
    case 11: {
      const { memberId, address } = readMember(reader, 'a move of a member', [1, 3]);
      return { kind: 'memberMove', memberId, address };
    }
    case 12:
      return readLogId(reader);
    default:
      throw new RangeError(`Cannot decode a command about members: received field ${field}`);
  }
}

function readChange(reader: ProtoReader): MemberBody {
  const members: OfferedMember[] = [];
  while (reader.next()) {
    if (reader.field === 1) members.push(readMember(reader.message(), 'a member', [1, 2, 3]));
    else reader.refuse('a change of members');
  }
  return { kind: 'memberChange', members };
}

/** `parts` says what each field is: 1 the id, 2 the name, 3 the address. */
function readMember(
  reader: ProtoReader,
  what: string,
  parts: readonly (1 | 2 | 3)[],
): OfferedMember {
  let memberId = NO_ID;
  let name = '';
  let address = '';
  while (reader.next()) {
    const part = parts[reader.field - 1];
    if (part === 1) memberId = reader.id();
    else if (part === 2) name = reader.text();
    else if (part === 3) address = reader.text();
    else reader.refuse(what);
  }
  return { memberId, name, address };
}

function readLogId(reader: ProtoReader): MemberBody {
  let memberId = NO_ID;
  let logId = NO_ID;
  let incarnation = 0;
  while (reader.next()) {
    if (reader.field === 1) memberId = reader.id();
    else if (reader.field === 2) logId = reader.id();
    else if (reader.field === 3) incarnation = reader.counter();
    else reader.refuse('a log id');
  }
  return { kind: 'logId', memberId, logId, incarnation };
}
