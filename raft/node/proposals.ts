/**
 * Proposals that wait for a turn (Raft §10.2.2). All that wait share one call of the core and one
 * append.
 */
import { assert } from '../../base/assert';
import type { Proposal, ProposeResult } from '../core';
import { raftError, type RaftError } from '../errors';
import { RAFT_LIMITS } from '../limits';
import type { OnOffered } from '../service';
import type { Transport } from '../transport';
import type { Leadership } from './leadership';

/** Limits of one call to the core, small enough for one frame if forwarded. */
const GROUP_BYTES_MAX = RAFT_LIMITS.walBatchBytesMax;
const GROUP_PROPOSALS_MAX = RAFT_LIMITS.entriesPerMessageMax;

interface Group {
  readonly proposals: Proposal[];
  bytes: number;
  readonly listeners: OnOffered[];
}

/** Collects proposals between turns. */
export class ProposalQueue {
  readonly #bytesMax: number;
  #groups: Group[] = [];
  #bytes = 0;

  /** Rejects proposals that would grow the queue beyond `bytesMax`. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  /** Queues one proposal. */
  add(data: Uint8Array, onOffered: OnOffered): void {
    assert(data.length <= RAFT_LIMITS.entryBytesMax, 'a command is within limits', {
      bytes: data.length,
    });
    if (this.#bytes > 0 && this.#bytes + data.length > this.#bytesMax) {
      onOffered(dropped('too many pending WAL writes'));
      return;
    }
    let group = this.#groups.at(-1);
    const isFull =
      group === undefined ||
      group.bytes + data.length > GROUP_BYTES_MAX ||
      group.proposals.length >= GROUP_PROPOSALS_MAX;
    if (group === undefined || isFull) {
      group = { proposals: [], bytes: 0, listeners: [] };
      this.#groups.push(group);
    }
    group.proposals.push({ kind: 'normal', data });
    group.bytes += data.length;
    this.#bytes += data.length;
    group.listeners.push(onOffered);
  }

  /** Passes all queued proposals to the core. */
  flush(propose: (proposals: readonly Proposal[]) => ProposeResult): void {
    for (const { proposals, listeners } of this.#take()) {
      const result = propose(proposals);
      const refusal = result.kind === 'dropped' ? proposalError(result.reason) : undefined;
      for (const tell of listeners) tell(refusal);
    }
  }

  /** Rejects all queued proposals. */
  rejectAll(error: RaftError): void {
    for (const group of this.#take()) for (const tell of group.listeners) tell(error);
  }

  #take(): Group[] {
    const groups = this.#groups;
    this.#groups = [];
    this.#bytes = 0;
    return groups;
  }
}

type DropReason = Extract<ProposeResult, { readonly kind: 'dropped' }>['reason'];

/** The error for a dropped proposal, which is certainly in no log. */
export function proposalError(reason: DropReason): RaftError {
  switch (reason) {
    case 'noLeader':
      return raftError('RAFT_NO_LEADER', 'Proposal rejected: no leader');
    case 'forwardingOff':
      return raftError('RAFT_NOT_LEADER', 'Proposal rejected: not the leader');
    case 'uncommittedBytes':
      return dropped('too many uncommitted entries');
    case 'transferring':
      return dropped('leadership transfer in progress');
  }
}

/**
 * A restarted follower receives from the leader before it can send to it (N3). A proposal forwarded
 * then would be lost silently and time out, whereas a rejected one can be retried.
 */
export function forwardingError(
  { isLeader, leaderId }: Leadership,
  transport: Transport,
): RaftError | undefined {
  if (isLeader) return undefined;
  const leader = transport.peers().find(({ id }) => id === leaderId);
  return leader?.isConnected === false ? dropped('no connection to the leader') : undefined;
}

/** The error for any request to a node that does not run. */
export function stopped(): RaftError {
  return raftError('RAFT_STOPPED', 'The Raft node is not running');
}

function dropped(why: string): RaftError {
  return raftError('RAFT_PROPOSAL_DROPPED', `Proposal dropped: ${why}`);
}
