/** Simulated clock, network and disk on virtual time, reproducible from a seed. */
export { entry, hardState, LOG_CLUSTER, LOG_MEMBER, LogMachine } from './log-machine';
export { ListMachine, ListStorage, RaftCluster, type MemberLife } from './raft-cluster';
export { FaultyProcess } from './engine/faulty-process';
export { SimClock } from './engine/sim-clock';
export { SimDisk, type SimDiskConditions } from './devices/sim-disk';
export type { SimNetworkConditions } from './devices/network-conditions';
export { SimNetwork } from './devices/sim-network';
export { SimProcess, Simulator } from './engine/simulator';
