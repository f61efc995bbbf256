/**
 * A replica's figures for metrics and health checks. They are read on demand, so the hot paths do
 * no reporting.
 */
import type { Clock } from '../../base/ports/clock';
import type { DiskState, MemberId, RaftNode } from '../../raft';
import type { Proposer } from '../../raft/service';
import type { Revision } from '../kv';
import type { KvServer, RequestCount } from '../wire';
import type { Applier } from './applier';
import type { AssembledStore } from './assemble-store';
import { indexBytesOf } from '../state';
import type { ReplicaState } from './replica-state';

/** A point-in-time sample of a replica's figures. */
export interface ReplicaFigures {
  readonly term: number;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  /** How often this member has learned of another leader since it started. */
  readonly leaderChanges: number;
  readonly commitIndex: number;
  /** How long the samples have shown the same first uncommitted entry. */
  readonly uncommittedMs: number;
  readonly appliedIndex: number;
  /** On the leader: the committed entries that each other member lacks or has yet to apply. */
  readonly lags: readonly (readonly [memberId: string, entries: number])[];
  readonly proposalsPending: number;
  /** Proposals that were abandoned, whether definitely not applied or of unknown outcome. */
  readonly proposalsFailed: number;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly keys: number;
  /** The keys that this member has put and deleted since it started. */
  readonly changedKeys: Readonly<Applier['changedKeys']>;
  readonly quotaBytes: number;
  /** What the index counts against its memory budget, and that budget. */
  readonly indexBytes: number;
  readonly indexBudgetBytes: number;
  readonly watchers: number;
  /** Watchers that are catching up or blocked. */
  readonly slowWatchers: number;
  /** The client requests that this member has served, by kind and outcome. */
  readonly answers: readonly RequestCount[];
  /** Whether there is a state: a member that joins waits for its first snapshot. */
  readonly hasState: boolean;
  readonly isReceivingSnapshot: boolean;
  /** The state of the log's disk. */
  readonly disk: DiskState;
  /** How long that disk has been working on one batch; 0 while it is idle. */
  readonly syncStuckMs: number;
  /** The size of the released log that is kept for lagging members. */
  readonly retainedLogBytes: number;
}

/** The parts that the figures are read from. */
export interface FiguresParts {
  readonly memberId: string;
  readonly clock: Clock;
  readonly node: RaftNode;
  readonly wal: { readonly syncStuckMs: number; readonly retained: { readonly bytes: number } };
  readonly proposer: Proposer;
  readonly state: ReplicaState;
  readonly quotaBytes: number;
  readonly indexBytes: number;
  readonly assembled: Pick<AssembledStore, 'load'>;
  readonly applier: Applier;
  readonly server: KvServer;
}

/** Returns a function that samples the figures. Leader changes are counted from this call on. */
export function figuresOf(parts: FiguresParts): () => ReplicaFigures {
  const { memberId, node, proposer, state, assembled, applier, server, quotaBytes } = parts;
  let lastLeader: string | undefined;
  let leaderChanges = 0;
  proposer.onLeadershipChange(({ leaderId }) => {
    if (leaderId === undefined || leaderId === lastLeader) return;
    lastLeader = leaderId;
    leaderChanges += 1;
  });
  let waiting: { readonly commitIndex: number; readonly sinceMs: number } | undefined;
  return () => {
    const status = node.status();
    const { term, leaderId, role, commitIndex, appliedIndex, confState, disk } = status;
    const nowMs = parts.clock.monotonicMs();
    if (status.lastIndex <= commitIndex) waiting = undefined;
    else if (waiting?.commitIndex !== commitIndex) waiting = { commitIndex, sinceMs: nowMs };
    const { voters } = confState;
    return {
      term,
      hasLeader: leaderId !== undefined,
      isLeader: role === 'leader',
      isLearner: !voters.includes(memberId as MemberId),
      leaderChanges,
      commitIndex,
      uncommittedMs: nowMs - (waiting?.sinceMs ?? nowMs),
      appliedIndex,
      lags: status.progress
        .filter(({ id }) => id !== memberId)
        .map(({ id, match, unapplied }) => [id, Math.max(0, commitIndex - match + unapplied)]),
      ...assembled.load(),
      answers: server.answers,
      revision: state.current.revision(),
      compactRevision: state.current.compactRevision(),
      keys: state.current.index.keys,
      changedKeys: { ...applier.changedKeys },
      quotaBytes,
      indexBytes: indexBytesOf({ index: state.current.index, tables: state.current.tableSizes() }),
      indexBudgetBytes: parts.indexBytes,
      hasState: voters.length > 0,
      isReceivingSnapshot: state.isReceiving,
      disk,
      syncStuckMs: parts.wal.syncStuckMs,
      retainedLogBytes: parts.wal.retained.bytes,
    };
  };
}
