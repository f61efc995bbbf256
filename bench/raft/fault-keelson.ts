/** Three replicas as `keelson replica` runs them, in one of its profiles. */
import { installNativeCrc32, RealClock, systemRandom, WsNetwork } from '../../base/node';
import { packageVersion } from '../../base/node/package-info';
import { createKvClient, type KvClient } from '../../store/wire';
import type { PROFILES } from '../../runtime/replica/start-replica';
import type { FaultCluster, FaultMember } from './fault-cluster';
import { startReplicas } from '../harness/keelson-cluster';
import { waitFor } from '../../cluster-test/harness/processes';

/** How long a client waits for one put: short, so that a lost one does not hold the load back. */
const REQUEST_TIMEOUT_MS = 2_000;

interface Member extends FaultMember {
  readonly address: string;
  readonly client: KvClient;
}

/** Starts a cluster in `profile` and waits until it answers. */
export async function startFaultKeelson(profile: keyof typeof PROFILES): Promise<FaultCluster> {
  installNativeCrc32();
  const replicas = await startReplicas(profile);
  const members = replicas.members.map((member): Member => {
    const client = makeClient([member.address]);
    return { ...member, client, put: (key, value) => put(client, key, value) };
  });
  const any = makeClient(members.map(({ address }) => address));
  await waitFor('keelson answers', () => any.currentRevision());
  return {
    name: `keelson ${packageVersion()}, profile ${profile}`,
    members,
    put: (key, value) => put(any, key, value),
    leader: () => leaderOf(any, members),
    appliedIndex: async (member) => {
      const answers = await any.endpointStatus();
      const answer = answers.find(({ address }) => address === (member as Member).address);
      if (answer?.reachable !== true) throw new Error(`Cannot ask ${member.name}`);
      return answer.status.appliedIndex;
    },
    transfer: async () => {
      const { member } = await leaderOf(any, members);
      const { reason } = await (member as Member).client.transferLeadership();
      if (reason !== undefined) throw new Error(`Cannot transfer leadership: ${reason}`);
    },
    close: async () => {
      any.close();
      for (const { client } of members) client.close();
      await replicas.close();
    },
  };
}

async function leaderOf(
  any: KvClient,
  members: readonly Member[],
): Promise<{ member: FaultMember; term: number }> {
  const answers = await any.endpointStatus();
  const leaders = answers
    .flatMap((answer) => (answer.reachable && answer.status.role === 'leader' ? [answer] : []))
    .sort((a, b) => b.status.term - a.status.term);
  const leader = leaders[0];
  const member = members.find(({ address }) => address === leader?.address);
  if (leader === undefined || member === undefined) throw new Error('No member leads');
  return { member, term: leader.status.term };
}

function makeClient(endpoints: readonly string[]): KvClient {
  return createKvClient({
    network: new WsNetwork({ security: { kind: 'plaintext' } }),
    clock: new RealClock(),
    random: systemRandom().random,
    endpoints,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
  });
}

/** A put without a lease. */
export async function put(client: KvClient, key: Uint8Array, value: Uint8Array): Promise<void> {
  const leaseId = '0000000000000000';
  await client.txn({
    compare: [],
    success: [{ kind: 'put', key, value, leaseId, withPrevious: false }],
    failure: [],
  });
}
