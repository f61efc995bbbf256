import t from 'tap';
import type { ReplicaConfig } from '..';
import { SimReplicas } from '../../test-support/sim-replicas';
import { addMember } from './join';

t.test('a joining member does not add itself to another cluster at a listed address', async (t) => {
  const cluster = new SimReplicas('join', 1);
  await cluster.startAll();
  const { address, memberId, name, replica } = await cluster.leader();
  const { simulator } = cluster;
  const process = simulator.process('joiner');
  const { clock } = process;
  const client = { clock, random: simulator.random, network: cluster.network.of(process) };
  const add = (clusterId: string) => {
    const own = { clusterId, memberId: '00000000000000b7', name: 'new', address: 'new:1' };
    const config = { ...own, peers: [{ address, memberId, name }] } as unknown as ReplicaConfig;
    return simulator.runUntilSettled(addMember(config, client, undefined));
  };
  const count = async () => (await replica!.kv.membership.memberList()).members.length;

  await t.rejects(add('00000000000000c2'), /belongs to cluster/);
  t.equal(await count(), 1);
  await add((await simulator.runUntilSettled(replica!.status())).clusterId);
  t.equal(await count(), 2);
});
