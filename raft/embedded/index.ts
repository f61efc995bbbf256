/** Raft embedded in a program, for its own state machine: what `startRaftNode` runs. */
export type {
  MemberStatus,
  ProposeOptions,
  RaftMember,
  RaftMemberStatus,
  RaftStateMachine,
  SalvagedState,
} from './contract';
export { EmbeddedMember } from './embedded-member';
export type { EmbeddedOptions } from './options';
export { noMemberError, REMEDY } from './open-directory';
export { salvageState } from './salvage';
