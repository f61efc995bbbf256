/** Simulated clock, network and disk on virtual time, reproducible from a seed. */
export { entry, hardState, LOG_CLUSTER, LOG_MEMBER, LogMachine } from './log-machine';
export { ListStorage, RaftCluster, type MemberLife } from './raft-cluster';
export { EmbeddedCluster } from './embedded/embedded-cluster';
export { FaultyProcess } from './engine/faulty-process';
export { SimDisk } from './devices/sim-disk';
export { SimNetwork } from './devices/sim-network';
export { SimProcess, Simulator } from './engine/simulator';
