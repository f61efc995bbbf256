/**
 * Tracks proposed membership changes from the leader's log until they are applied (Raft §4). At
 * most one is unapplied (R51), but the core enforces that.
 */
import type { ConfChangeRefusal, ConfState, Entry, Index, ProposeConfChangeResult } from '../core';
import { raftError, type RaftError } from '../errors';
import type { Leadership } from './leadership';
import { proposalError } from './proposals';

interface Waiting {
  readonly index: Index;
  readonly term: number;
  readonly resolve: (confState: ConfState) => void;
  readonly reject: (error: RaftError) => void;
}

/** Membership changes that are appended but not applied yet. */
export class PendingConfChanges {
  #waiting: Waiting[] = [];

  /** Turns the core's result into a promise that settles when the change is applied. */
  add(result: ProposeConfChangeResult): Promise<ConfState> {
    switch (result.kind) {
      case 'refused':
        return Promise.reject(refused(result.reason));
      case 'dropped':
        return Promise.reject(proposalError(result.reason));
      case 'forwarded':
        // The outcome of a forwarded change cannot be tracked: the caller must ask the leader.
        return Promise.reject(leaderChanged());
      case 'appended': {
        const { lastIndex: index, term } = result;
        return new Promise((resolve, reject) => {
          this.#waiting.push({ index, term, resolve, reject });
        });
      }
    }
  }

  /** Settles the changes up to the applied entry. */
  onApplied(confState: ConfState, { index, term }: Entry): void {
    this.#end((each) => {
      if (each.index > index) return false;
      if (each.index === index && each.term === term) each.resolve(confState);
      else each.reject(leaderChanged());
      return true;
    });
  }

  /** This member's term as leader ended, so the outcome of pending changes is unknown. */
  onLeaderChange(): void {
    this.rejectAll(leaderChanged());
  }

  /** Rejects all pending changes. */
  rejectAll(error: RaftError): void {
    this.#end((each) => {
      each.reject(error);
      return true;
    });
  }

  #end(isOver: (each: Waiting) => boolean): void {
    this.#waiting = this.#waiting.filter((each) => !isOver(each));
  }
}

/** The error for a change proposed on a non-leader: only the leader can report the outcome. */
export function leaderRefusal({ isLeader, leaderId }: Leadership): RaftError | undefined {
  if (isLeader) return undefined;
  return leaderId === undefined
    ? raftError('RAFT_NO_LEADER', 'Membership change rejected: no leader')
    : raftError(
        'RAFT_NOT_LEADER',
        `Membership change rejected: not the leader (the leader is ${leaderId})`,
      );
}

const WHY: Readonly<Record<ConfChangeRefusal, string>> = {
  inheritedEntries: 'the new leader has not applied the entries of earlier terms',
  unappliedChange: 'a previous change is still pending',
  memberIdUsed: 'the ID of a removed member cannot be reused',
  quorumUnreachable: 'the active voters would not form a quorum',
  notCaughtUp: 'the learner has not caught up',
  joint: 'a joint configuration is still active',
  notJoint: 'there is no joint configuration to leave',
  memberTwice: 'it lists a member twice',
  alreadyVoter: 'the member is already a voter',
  alreadyLearner: 'the member is already a learner',
  notMember: 'member not found',
  noVoters: 'no voter would be left',
  tooManyVoters: 'there would be too many voters',
  tooManyLearners: 'there would be too many learners',
};

function refused(reason: ConfChangeRefusal): RaftError {
  const isPassing = reason === 'inheritedEntries' || reason === 'unappliedChange';
  const code = isPassing ? 'RAFT_CONF_CHANGE_BUSY' : 'RAFT_CONF_CHANGE_REFUSED';
  const message = `Membership change rejected: ${WHY[reason]}`;
  return raftError(code, message, { details: { reason } });
}

function leaderChanged(): RaftError {
  const message = 'Membership change outcome unknown: the leader changed';
  return raftError('RAFT_LEADER_CHANGED', message);
}
