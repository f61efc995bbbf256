/** When a client whose requests get no response moves to another replica (S58). */
import type { LeaderView } from '../messages';

/** What a client knows about a replica that it is connected to. */
export interface ReplicaView {
  readonly memberId: string;
  /** False after three election timeouts without a leader (S53). */
  readonly hasLeader: boolean;
  /** As of its last message. A store without elections, or without state, has none. */
  readonly leaderView: LeaderView | undefined;
  /** Stall checks, two per election timeout, since it last sent anything. */
  readonly silentChecks: number;
}

/** A follower is left after two election timeouts of silence. */
const SILENT_FOLLOWER_CHECKS = 4;
/**
 * A leader that the others still follow is probably only slow, and all writes would go through it
 * anyway. After five election timeouts, the client's own link to it is the likelier fault.
 */
const SILENT_LEADER_CHECKS = 10;

/**
 * Why `other`, which has just responded, is the better replica; undefined if it is not. `silenceFactor`
 * multiplies the silence that is tolerated.
 */
export function reasonToMove(
  current: ReplicaView,
  other: ReplicaView,
  silenceFactor: number,
): 'stale' | 'silent' | undefined {
  if (!knowsLeader(other)) return undefined;
  if (!current.hasLeader) return 'stale';
  const here = current.leaderView;
  const there = other.leaderView;
  const isCurrentLeading = there?.leaderId === current.memberId;
  if (here !== undefined && there !== undefined && !isCurrentLeading) {
    if (there.term > here.term) return 'stale';
    if (there.term === here.term && here.leaderId === undefined) return 'stale';
  }
  const tolerated = isCurrentLeading ? SILENT_LEADER_CHECKS : SILENT_FOLLOWER_CHECKS;
  return current.silentChecks >= tolerated * silenceFactor ? 'silent' : undefined;
}

/** Whether a replica follows a leader or is one, as far as it has said. */
export function knowsLeader({ hasLeader, leaderView }: ReplicaView): boolean {
  return hasLeader && (leaderView === undefined || leaderView.leaderId !== undefined);
}
