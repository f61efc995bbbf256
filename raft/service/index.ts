/**
 * What any service on top of `RaftNode` needs: proposals with results, linearizable reads, and
 * a member table with its rules and peers. Shared by the store and `startRaftNode`; not public.
 */
export type { Demand } from '../../base/async/admission/admission';
export type { CreateError, FailureKind, ServiceErrors } from './failures';
export { decodeFencedProposal, encodeFencedProposal, withFence } from './fenced-proposal';
export { LinearizableRead } from './linearizable-read';
export { logMark, type MemberLog } from './log-mark';
export { MemberPeers, peersOf, type LogIdRecord } from './member-peers';
export { judgeChange, type ChangeVerdict, type MemberChange } from './member-rules';
export * from './member-table';
export { ProposalTracker, type ProposalTrackerOptions } from './proposal-tracker';
export type { LeaderLog, Leadership, OnOffered, Proposer } from './proposer';
