/** Store clients of three replicas on virtual time. */
import { SimReplicas } from '../test-support/sim-replicas';
import { StoreClient } from './store-client';

/** Resolves once the replicas have a leader. */
export async function startReplicas(seed: string) {
  const cluster = new SimReplicas(seed, 3);
  await cluster.startAll();
  await cluster.leader();
  const { simulator, network } = cluster;
  const connect = (endpoints = cluster.endpoints) => {
    const { kv, process } = cluster.client(endpoints);
    const replicas = cluster.members.map(({ name }) => name);
    const isolate = () => network.partition([process.name], replicas);
    return { store: new StoreClient(kv, process.clock), kv, process, isolate };
  };
  const run = <T>(promise: Promise<T>) => simulator.runUntilSettled(promise);
  const killLeader = async (downMs = 2_000) => {
    const leader = await cluster.leader();
    cluster.kill(leader);
    await simulator.runFor(downMs);
    await cluster.start(leader);
  };
  return { cluster, simulator, connect, run, killLeader };
}
