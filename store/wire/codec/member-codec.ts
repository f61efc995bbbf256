/**
 * Maps member lists, statuses and transfer results to the messages of `kv-wire.proto`. A newer
 * replica may send roles, alarms and reasons that this version does not know, so each has a
 * fallback.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Given } from '../../../base/protobuf';
import type { MemberStatus, TransferReason, TransferResult } from '../../member-status';
import { clientAddressOf, type MemberList, type MemberRole } from '../../membership';
import type * as proto from './generated/kv-wire';

/** Indexed by the number on the wire: append only. */
const MEMBER_ROLES: readonly MemberRole[] = ['voter', 'learner', 'leaving'];
const STATUS_ROLES: readonly MemberStatus['role'][] = [
  'follower',
  'preCandidate',
  'candidate',
  'leader',
  'learner',
  'rebuilding',
  'empty',
];

/** The reasons for a failed leadership transfer, which are sent by name. */
const TRANSFER_REASONS: Readonly<Record<TransferReason, true>> = {
  notLeader: true,
  alreadyLeader: true,
  notVoter: true,
  noTarget: true,
  busy: true,
  timeout: true,
  noLeader: true,
  stopped: true,
};

/** On the wire, zero stands for no id. */
export function optionalId(id: string): string | undefined {
  return id === NO_ID ? undefined : id;
}

/** Roles are sent as numbers. Clients dial what is sent as the address. */
export function memberListToProto(list: MemberList): Given<proto.MembersResult> {
  const members = list.members.map((each) => ({
    ...each,
    role: MEMBER_ROLES.indexOf(each.role),
    ...(each.clientUrls && { address: clientAddressOf(each), peerAddress: each.address }),
  }));
  return { ...list, members };
}

/** A member with an unknown role is not known to vote, so it counts as a learner. */
export function memberListFromProto(list: proto.MembersResult): MemberList {
  const members = list.members.map(({ peerAddress, clientUrls, ...each }) => ({
    ...each,
    ...(peerAddress !== undefined && { address: peerAddress, clientUrls }),
    role: MEMBER_ROLES[each.role] ?? 'learner',
    logId: optionalId(each.logId),
  }));
  return { ...list, leaderId: optionalId(list.leaderId), members };
}

/** Unknown alarms are left out. */
export function statusFromProto(status: proto.StatusResult): MemberStatus {
  return {
    ...status,
    role: STATUS_ROLES.find((role) => role === status.role) ?? 'follower',
    leaderId: optionalId(status.leaderId),
    alarms: status.alarms.flatMap(({ kind, memberId }) =>
      kind === 'noSpace' || kind === 'corrupt' ? [{ kind, memberId }] : [],
    ),
  };
}

/** An unknown reason still means that leadership did not move. */
export function transferFromProto(result: proto.TransferLeadershipResult): TransferResult {
  const reason = isTransferReason(result.reason) ? result.reason : 'noLeader';
  return {
    reason: result.reason === '' ? undefined : reason,
    leaderId: optionalId(result.leaderId),
    term: result.term,
  };
}

/** Whether `text` names a reason that this version knows. */
function isTransferReason(text: string): text is TransferReason {
  return Object.hasOwn(TRANSFER_REASONS, text);
}
