/** Changes of members or leader, at the leader. A change that is already in effect succeeds. */
import { isRecord } from '../../base/arguments/check-fields';
import { isHexId } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import { delay, type Clock } from '../../base/ports/clock';
import type { ConfChangeKind, MemberId } from '../core';
import { raftError, type RaftError } from '../errors';
import type { RaftNode } from '../node';
import { judgeChange, type MemberTable, type PeerAddress } from '../service';
import type { Agreement } from './agreement';
import { encodeValue } from './value-codec';

const POLL_MS = 10;
const POLLS_PER_QUESTION = 10;

/** One step of a change. It travels between members as JSON. */
export type MemberRequest =
  | {
      readonly kind: 'add';
      readonly memberId: MemberId;
      readonly name: string;
      readonly address: string;
    }
  | {
      readonly kind: 'promote' | 'remove' | 'transfer';
      readonly memberId: MemberId;
      readonly name: string;
    };

/** Validates a request from a peer, which may run a later version. */
export function isMemberRequest(value: unknown): value is MemberRequest {
  if (!isRecord(value) || !isHexId(value['memberId'])) return false;
  const { kind, name, address } = value;
  if (typeof name !== 'string') return false;
  if (kind === 'add') return typeof address === 'string';
  return kind === 'promote' || kind === 'remove' || kind === 'transfer';
}

/** The leader's parts. */
export interface LeaderParts {
  readonly node: RaftNode;
  readonly table: () => MemberTable;
  /** Resolves when the table is current. */
  readonly confirm: () => Promise<unknown>;
  /** See `MemberPeers.recordLogOf`. */
  readonly recordLogOf: (memberId: string) => Promise<boolean>;
  readonly agreement: Agreement;
  readonly clock: Clock;
  /** How long to wait for the leader's response before asking again. */
  readonly attemptMs: number;
}

/** Resolves when the change is applied here; rejects as `RaftNode.proposeConfChange` does. */
export async function changeAtLeader(parts: LeaderParts, request: MemberRequest): Promise<void> {
  const { node, table, confirm } = parts;
  await confirm();
  const { memberId, name } = request;
  if (request.kind === 'transfer') return transferAtLeader(node, request);
  const change = request.kind === 'add' ? request : { kind: request.kind, memberId };
  const verdict = judgeChange(table(), node.confState().voters, change);
  if (verdict.kind === 'inEffect') return;
  if (verdict.kind === 'notMember') throw refused(`"${name}" is not a member`);
  if (verdict.kind === 'removed')
    throw refused(`"${name}" was removed, and its id cannot be reused`);
  if ('other' in verdict) {
    throw refused(`"${verdict.other.name}" is a member at ${verdict.other.address}`);
  }
  if (request.kind === 'add') {
    await propose(node, 'addLearner', memberId, [{ memberId, name, address: request.address }]);
  } else if (request.kind === 'remove') {
    await propose(node, 'remove', memberId, []);
  } else {
    const isReady = (await reachesOwnState(parts, memberId)) && (await parts.recordLogOf(memberId));
    if (!isReady) throw notCaughtUp(name);
    await propose(node, 'addVoter', memberId, []).catch((error: unknown) => {
      const isBehind =
        hasCode(error, 'RAFT_CONF_CHANGE_REFUSED') && error.details['reason'] === 'notCaughtUp';
      throw isBehind ? notCaughtUp(name) : error;
    });
  }
}

/** Hands leadership to `target`, or to the most up-to-date voter. */
export async function transferAtLeader(
  node: RaftNode,
  target?: Pick<MemberRequest, 'memberId' | 'name'>,
): Promise<void> {
  const outcome = await node.transferLeadership(target?.memberId);
  const { leaderId } = node.leadership();
  if (target === undefined ? outcome.kind === 'done' : leaderId === target.memberId) return;
  const reason = outcome.kind === 'done' ? 'notLeader' : outcome.reason;
  if (reason === 'notLeader') throw raftError('RAFT_NOT_LEADER', 'Another member leads now');
  const who = target === undefined ? 'the chosen voter' : `"${target.name}"`;
  const texts: Partial<Record<typeof reason, string>> = {
    notVoter: `${who} is not a voter`,
    noTarget: 'no other voter is reachable',
    busy: 'another transfer is in progress',
  };
  const message = `Leadership transfer failed: ${texts[reason] ?? `${who} did not take over`}`;
  throw raftError('RAFT_TRANSFER_FAILED', message, { details: { reason } });
}

/**
 * Waits until a learner has applied as far as this member, with the same outcomes. Raft promotes a
 * learner that has the log. As a voter, one that is still replaying it would not respond, and one
 * with other outcomes could tie the vote and stop the cluster (R96).
 */
async function reachesOwnState(parts: LeaderParts, id: MemberId): Promise<boolean> {
  const { agreement, clock, attemptMs } = parts;
  const index = agreement.appliedIndex;
  const giveUpMs = clock.monotonicMs() + attemptMs / 2;
  for (let poll = 0; !agreement.hasMatched(id, index) && clock.monotonicMs() < giveUpMs; poll++) {
    // A learner that already knows that a majority agrees with it reports nothing by itself.
    if (poll % POLLS_PER_QUESTION === 0) agreement.ask(id);
    await delay(clock, POLL_MS);
  }
  return agreement.hasMatched(id, index);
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
      '"join: true" and the same program, and call addMember again, or remove it',
  );
}
