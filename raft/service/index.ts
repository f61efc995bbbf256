/**
 * What any service on top of `RaftNode` needs: proposals with results, linearizable reads, and
 * peers that follow a member table. Shared by the store and `startRaftNode`; not public.
 */
export type { CreateError, FailureKind } from './failures';
export { decodeFencedProposal, encodeFencedProposal, withFence } from './fenced-proposal';
export { LinearizableRead } from './linearizable-read';
export {
  MemberPeers,
  peersOf,
  type LogIdRecord,
  type PeerAddress,
  type PeerRecord,
  type PeerTable,
} from './member-peers';
export { ProposalTracker, type ProposalTrackerOptions } from './proposal-tracker';
export type { Leadership, LeaseUse, Proposer } from './proposer';
