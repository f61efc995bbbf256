/**
 * Detects messages that no correct member sends, before they affect any state (R93): those that
 * claim to come from the receiver, request another member's read, or carry entries from after their
 * own term. They say nothing about the receiver's state, so it drops them and keeps running.
 *
 * This is no defence against Byzantine members; Raft has none. A *leader's* claims about the log
 * are trusted. If they contradict a committed entry (R24), another leader of the same term (R13) or
 * what this member's disk kept across a restart (R23, R65), one of the two has lost durable state.
 * It is impossible to know which, so those cases remain assertions. See `lost-state.ts`.
 */
import { RAFT_LIMITS } from '../limits';
import type { AppendEntries, InstallSnapshot, Message } from './message';

/** Whether a correct member could have sent this. */
export function isPlausible(message: Message): boolean {
  const { from, to, term } = message;
  // A member sends only its own vote to itself; see `send` in `state.ts`.
  if (from === to && message.kind !== 'requestVoteResponse') return false;
  // Each term takes an election, so no real cluster gets this far.
  if (term > RAFT_LIMITS.termMax) return false;
  switch (message.kind) {
    case 'preVote':
    case 'requestVote':
      return message.lastTerm < term;
    case 'appendEntries':
      return term > 0 && arePlausible(message);
    case 'heartbeat':
    case 'timeoutNow':
      return term > 0;
    case 'installSnapshot':
      return isPlausibleSnapshot(message);
    case 'readIndex':
      // The response goes to the member named in the key (R82).
      return message.key.memberId === from;
    default:
      return true;
  }
}

/** Terms never decrease along a log, and none exceeds the leader's (Raft figure 3.2). */
function arePlausible({ term, prevIndex, prevTerm, entries }: AppendEntries): boolean {
  if ((prevIndex === 0) !== (prevTerm === 0)) return false;
  let before: number = prevTerm;
  for (const entry of entries) {
    if (entry.term < before || entry.term === 0) return false;
    before = entry.term;
  }
  return before <= term;
}

function isPlausibleSnapshot({ term, meta }: InstallSnapshot): boolean {
  const { voters, votersOutgoing } = meta.confState;
  return (
    meta.index > 0 &&
    meta.term > 0 &&
    meta.term <= term &&
    voters.length > 0 &&
    voters.length <= RAFT_LIMITS.votersMax &&
    votersOutgoing.length <= RAFT_LIMITS.votersMax
  );
}
