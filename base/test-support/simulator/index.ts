/** Simulated clock, network and disk on virtual time, reproducible from a seed. */
export { FaultyProcess } from './faulty-process';
export { SimDisk } from './sim-disk';
export { SimNetwork } from './sim-network';
export { SimProcess, Simulator } from './simulator';
