/** A member of an etcd as `keelson status` shows it. */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Alarms } from '../../alarm';
import type { MemberStatus } from '../../member-status';
import type { Maintenance, Of } from '../proto';

/** etcd reports alarms as texts such as `memberID:1 alarm:NOSPACE`. */
const ALARM = /memberID:(\d+) alarm:(NOSPACE|CORRUPT)/;

/** Converts etcd's status response, which has no member name or address. */
export function memberStatus(answer: Of<typeof Maintenance.status.response>): MemberStatus {
  const { header, leader, isLearner, raftTerm, raftAppliedIndex, dbSize, errors } = answer;
  const memberId = header?.memberId ?? NO_ID;
  return {
    name: memberId,
    memberId,
    clusterId: header?.clusterId ?? NO_ID,
    role: isLearner ? 'learner' : leader === memberId ? 'leader' : 'follower',
    leaderId: leader === NO_ID ? undefined : leader,
    term: raftTerm,
    commitIndex: answer.raftIndex,
    appliedIndex: raftAppliedIndex,
    revision: header?.revision ?? 0,
    databaseBytes: dbSize,
    address: '',
    alarms: errors.flatMap(alarmOf),
    rebuiltMs: 0,
  };
}

function alarmOf(text: string): Alarms {
  const [, id, kind] = ALARM.exec(text) ?? [];
  if (id === undefined) return [];
  const memberId = BigInt(id).toString(16).padStart(16, '0');
  return [{ kind: kind === 'NOSPACE' ? 'noSpace' : 'corrupt', memberId }];
}
