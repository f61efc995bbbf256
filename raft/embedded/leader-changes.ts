/** Membership changes at the leader. A change that is already in effect succeeds. */
import { isRecord } from '../../base/arguments/check-fields';
import { isHexId } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import type { ConfChangeKind, MemberId } from '../core';
import { raftError, type RaftError } from '../errors';
import type { RaftNode } from '../node';
import type { PeerAddress } from '../service';
import type { MemberTable } from './member-table';
import { encodeValue } from './value-codec';

/** One step of a change. It travels between members as JSON. */
export type MemberRequest =
  | {
      readonly kind: 'add';
      readonly memberId: MemberId;
      readonly name: string;
      readonly address: string;
    }
  | { readonly kind: 'promote' | 'remove'; readonly memberId: MemberId; readonly name: string };

/** For what a peer sent, which may run a later version. */
export function isMemberRequest(value: unknown): value is MemberRequest {
  if (!isRecord(value) || !isHexId(value['memberId'])) return false;
  const { kind, name, address } = value;
  if (typeof name !== 'string') return false;
  return kind === 'add' ? typeof address === 'string' : kind === 'promote' || kind === 'remove';
}

/** The leader's parts. */
export interface LeaderParts {
  readonly node: RaftNode;
  readonly table: () => MemberTable;
  /** Resolves when the table is current. */
  readonly confirm: () => Promise<unknown>;
}

/** Resolves when the change is applied here; rejects as `RaftNode.proposeConfChange` does. */
export async function changeAtLeader(parts: LeaderParts, request: MemberRequest): Promise<void> {
  const { node, table, confirm } = parts;
  await confirm();
  const { members, removed } = table();
  const { memberId, name } = request;
  if (removed.has(memberId)) {
    if (request.kind === 'remove') return;
    throw refused(`"${name}" was removed, and its id cannot be reused`);
  }
  if (request.kind === 'add') {
    const { address } = request;
    const known = members.get(memberId);
    if (known?.address === address) return;
    const other = known ?? [...members.values()].find((each) => each.address === address);
    if (other !== undefined) throw refused(`"${other.name}" is a member at ${other.address}`);
    await propose(node, 'addLearner', memberId, [{ memberId, name, address }]);
  } else if (!members.has(memberId)) {
    throw refused(`"${name}" is not a member`);
  } else if (request.kind === 'remove') {
    await propose(node, 'remove', memberId, []);
  } else if (!node.confState().voters.includes(memberId)) {
    await propose(node, 'addVoter', memberId, []).catch((error: unknown) => {
      const isBehind =
        hasCode(error, 'RAFT_CONF_CHANGE_REFUSED') && error.details['reason'] === 'notCaughtUp';
      throw isBehind ? notCaughtUp(name) : error;
    });
  }
}

async function propose(
  node: RaftNode,
  kind: ConfChangeKind,
  memberId: MemberId,
  added: readonly PeerAddress[],
): Promise<void> {
  const context = encodeValue(added, 'added');
  await node.proposeConfChange({ transition: 'auto', changes: [{ kind, memberId }], context });
}

function refused(reason: string): RaftError {
  return raftError('RAFT_CONF_CHANGE_REFUSED', `Membership change rejected: ${reason}`);
}

function notCaughtUp(name: string): RaftError {
  return raftError(
    'RAFT_CONF_CHANGE_BUSY',
    `"${name}" was added as a learner, but has not caught up. Check that it runs with ` +
      '"join: true" and call addMember again, or remove it',
  );
}
