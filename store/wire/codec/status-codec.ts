/** What a replica tells about itself as it travels (`kv-wire.proto`, `StatusResult`). */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';
import type { Alarm } from '../../alarm';
import type { MemberStatus } from '../../kv';

const ROLES = [
  ...(['follower', 'preCandidate', 'candidate', 'leader'] as const),
  ...(['learner', 'rebuilding'] as const),
];
const ALARMS = ['noSpace', 'corrupt'] as const;

/** Writes the fields of a status. */
export function writeStatus(writer: ProtoWriter, status: MemberStatus): void {
  writer.text(1, status.name);
  writer.id(2, status.memberId);
  writer.id(3, status.clusterId);
  writer.text(4, status.role);
  writer.id(5, status.leaderId ?? NO_ID);
  writer.counter(6, status.term);
  writer.counter(7, status.commitIndex);
  writer.counter(8, status.appliedIndex);
  writer.counter(9, status.revision);
  writer.counter(10, status.databaseBytes);
  writer.text(11, status.address).counter(12, status.rebuiltMs);
  for (const { kind, memberId } of status.alarms) {
    const start = writer.open(40);
    writer.text(1, kind).id(2, memberId);
    writer.close(start);
  }
}

/** Reads what {@link writeStatus} wrote. */
export function readStatus(reader: ProtoReader): MemberStatus {
  const texts: string[] = [];
  const ids: string[] = [];
  const numbers: number[] = [];
  const alarms: Alarm[] = [];
  while (reader.next()) {
    const at = reader.field;
    if (at === 1 || at === 4 || at === 11) texts[at] = reader.text();
    else if (at === 2 || at === 3 || at === 5) ids[at] = reader.id();
    else if ((at >= 6 && at <= 10) || at === 12) numbers[at] = reader.counter();
    else if (at === 40) alarms.push(...readAlarm(reader.message()));
    else reader.skip();
  }
  const leaderId = ids[5] ?? NO_ID;
  return {
    name: texts[1] ?? '',
    memberId: ids[2] ?? NO_ID,
    clusterId: ids[3] ?? NO_ID,
    role: ROLES.find((role) => role === texts[4]) ?? 'follower',
    leaderId: leaderId === NO_ID ? undefined : leaderId,
    term: numbers[6] ?? 0,
    commitIndex: numbers[7] ?? 0,
    appliedIndex: numbers[8] ?? 0,
    revision: numbers[9] ?? 0,
    databaseBytes: numbers[10] ?? 0,
    address: texts[11] ?? '',
    rebuiltMs: numbers[12] ?? 0,
    alarms,
  };
}

/** None for a kind that this version does not know. */
function readAlarm(reader: ProtoReader): Alarm[] {
  let text = '';
  let memberId = NO_ID;
  while (reader.next()) {
    if (reader.field === 1) text = reader.text();
    else if (reader.field === 2) memberId = reader.id();
    else reader.skip();
  }
  const kind = ALARMS.find((each) => each === text);
  return kind === undefined ? [] : [{ kind, memberId }];
}
