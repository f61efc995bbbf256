/** The `Maintenance` service: a member's status, alarms, hashes and snapshots. */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Alarm, AlarmKind } from '../../alarm';
import type { Revision } from '../../kv';
import type { MemberStatus, TransferReason } from '../../member-status';
import type { Access } from '../access';
import { onServerStream, onUnary, type Implementation } from '../grpc';
import { ALARM_ACTIONS, ALARM_TYPES, DOWNGRADE_ACTIONS, Maintenance, type Of } from '../proto';
import { refusal, type Refusal } from '../refusals';
import { ETCD_VERSION, headerOf, type ServedMember } from '../served-member';
import type { UserStore } from '../../wire';
import { streamSnapshot } from './snapshot-call';

type AlarmRequest = Of<typeof Maintenance.alarm.request>;
type AlarmResponse = Of<typeof Maintenance.alarm.response>;

const TYPE_OF_ALARM: Readonly<Record<AlarmKind, number>> = {
  noSpace: ALARM_TYPES.NOSPACE,
  corrupt: ALARM_TYPES.CORRUPT,
};
const ALARM_KINDS = Object.keys(TYPE_OF_ALARM) as readonly AlarmKind[];
const REFUSAL_OF_TRANSFER: Readonly<Record<TransferReason, Refusal | undefined>> = {
  alreadyLeader: undefined,
  notLeader: 'notLeader',
  notVoter: 'badTransferee',
  noTarget: 'badTransferee',
  busy: 'timedOut',
  timeout: 'timedOut',
  noLeader: 'noLeader',
  stopped: 'stopped',
};

/** Implements the `Maintenance` service for one member. */
export function maintenanceCalls(member: ServedMember, access: Access): readonly Implementation[] {
  const { store } = member;
  return [
    onUnary(Maintenance.status, async (_, call) => {
      const status = await access.storeOf(call).status();
      return { header: headerOf(member), ...shownStatus(status), dbSizeQuota: member.quotaBytes };
    }),
    onUnary(Maintenance.alarm, (request, call) =>
      changeAlarms(member, access.storeOf(call), request),
    ),
    // The files are rewritten in the background, which takes longer than etcdctl waits.
    onUnary(Maintenance.defragment, async (_, call) => {
      const user = access.storeOf(call);
      await user.requireRoot();
      // The compaction may just have been made through another member.
      if (member.knowsLeader()) await store.currentRevision();
      await user.retained.erase();
      return {};
    }),
    onUnary(Maintenance.hash, async (_, call) => {
      await access.storeOf(call).requireRoot();
      const { hash, currentRevision } = await store.historyHash(0 as Revision, call.signal);
      return { header: headerOf(member, currentRevision), hash };
    }),
    onUnary(Maintenance.hashKv, async ({ revision: wanted }, call) => {
      await access.storeOf(call).requireRoot();
      const found = await store.historyHash(Math.max(0, wanted) as Revision, call.signal);
      const { hash, currentRevision, compactRevision, revision: hashRevision } = found;
      const header = headerOf(member, currentRevision);
      return { header, hash, compactRevision, hashRevision };
    }),
    onServerStream(Maintenance.snapshot, (_, call) =>
      streamSnapshot(member, access.storeOf(call), call.signal),
    ),
    onUnary(Maintenance.moveLeader, async ({ targetId }, call) => {
      const { reason } = await access.storeOf(call).transferLeadership(targetId);
      const refused = reason === undefined ? undefined : REFUSAL_OF_TRANSFER[reason];
      if (refused !== undefined) throw refusal(refused);
      return {};
    }),
    // There is no older etcd version to which these files could be converted.
    onUnary(Maintenance.downgrade, async ({ action, version }, call) => {
      await access.storeOf(call).requireRoot();
      const isCancel = action === DOWNGRADE_ACTIONS.CANCEL;
      if (!isCancel && !/^\d+\.\d+(\.\d+([-+].+)?)?$/.test(version)) {
        throw refusal('malformedDowngradeTarget');
      }
      throw refusal(isCancel ? 'noDowngrade' : 'invalidDowngradeTarget');
    }),
  ];
}

function shownStatus(status: MemberStatus): Partial<Of<typeof Maintenance.status.response>> {
  const { leaderId, term, commitIndex, appliedIndex, databaseBytes, alarms, role } = status;
  return {
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION,
    dbSize: databaseBytes,
    dbSizeInUse: databaseBytes,
    leader: leaderId ?? NO_ID,
    raftIndex: commitIndex,
    raftTerm: term,
    raftAppliedIndex: appliedIndex,
    isLearner: role === 'learner',
    errors: [
      ...(leaderId === undefined ? [refusal('noLeader').message] : []),
      ...alarms.map(shownAlarm),
      ...(status.indexCause === undefined ? [] : [`short of memory: ${status.indexCause}`]),
    ],
  };
}

/** Formats an alarm as Go prints its message. */
function shownAlarm({ kind, memberId }: Alarm): string {
  return `memberID:${BigInt(`0x${memberId}`)} alarm:${kind === 'noSpace' ? 'NOSPACE' : 'CORRUPT'} `;
}

/** Lists, raises or clears alarms. */
async function changeAlarms(
  member: ServedMember,
  store: UserStore,
  { action, alarm: type, memberId }: AlarmRequest,
): Promise<AlarmResponse> {
  if (action !== ALARM_ACTIONS.GET) await store.confirmRoot();
  if (action === ALARM_ACTIONS.ACTIVATE) {
    const kind = ALARM_KINDS.find((each) => TYPE_OF_ALARM[each] === type);
    if (kind === undefined) return { header: headerOf(member), alarms: [] };
    await store.setAlarm({ kind, memberId }, true);
    return { header: headerOf(member), alarms: [{ memberId, alarm: type }] };
  }
  // An alarm may just have been raised through another member.
  if (member.knowsLeader()) await member.store.currentRevision();
  const { alarms } = await store.status();
  const found = alarms.filter(
    (each) =>
      (type === ALARM_TYPES.NONE || type === TYPE_OF_ALARM[each.kind]) &&
      (action === ALARM_ACTIONS.GET || memberId === NO_ID || memberId === each.memberId),
  );
  if (action === ALARM_ACTIONS.DEACTIVATE) {
    for (const each of found) await store.setAlarm(each, false);
  }
  const shown = found.map((each) => ({ memberId: each.memberId, alarm: TYPE_OF_ALARM[each.kind] }));
  return { header: headerOf(member), alarms: shown };
}
