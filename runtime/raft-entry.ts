/**
 * `startRaftNode`, and the core, WAL, transport and driver with their ports.
 * @module keelson/raft
 */
export * from '../raft';
export type {
  MemberStatus,
  ProposeOptions,
  RaftMember,
  RaftMemberStatus,
  RaftStateMachine,
  SalvagedState,
} from '../raft/embedded';
export type { RaftLogger, StartRaftNodeOptions } from './library/raft/options';
export { salvageRaftState, type SalvageRaftStateOptions } from './library/raft/salvage-raft-state';
export { startRaftNode } from './library/raft/start-raft-node';

export type { Cancel, Clock } from '../base/ports/clock';
export type { DirectoryLock, Disk, DiskFile } from '../base/ports/disk';
export { nullLogger, type LogFields, type Logger } from '../base/ports/logger';
export type {
  Acceptor,
  CloseReason,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../base/ports/network';
export { SeededRandom, type Random } from '../base/ports/random';

export { RealClock } from '../base/node/real-clock';
export { RealDisk } from '../base/node/disk/real-disk';
export { systemRandom } from '../base/node/crypto/real-random';
export { createNetwork, type NetworkOptions, type RaftTls } from './library/raft/create-network';
