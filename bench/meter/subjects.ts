/** The clusters whose work is counted, each with one kind of request. */
import { planEtcdCluster, startMember } from '../../cluster-test/launch/etcd-process';
import { EtcdClient } from '../clients/etcd-client';
import { ApiClient, startApiCluster } from '../harness/api-cluster';
import { groupKey, VALUE } from '../harness/keys';

/** A `keelson` command, and the Node.js with its flags that runs it. */
export interface Launch {
  readonly command: string;
  readonly node: readonly [string, ...string[]];
}

/** A running cluster of three members. */
export interface Subject {
  /** Process ids by role. The followers count as their mean. */
  readonly roles: Readonly<Record<string, readonly number[]>>;
  readonly request: () => Promise<void>;
  readonly close: () => Promise<void>;
}

/** Puts and gets go to the leader of `keelson etcd`, and creates to `keelson up`. */
export const WORK_PARTS = {
  put: (launch: Launch): Promise<Subject> =>
    startStore(launch, (client, number) => client.put(groupKey('work', number), VALUE)),
  get: (launch: Launch): Promise<Subject> =>
    startStore(launch, (client) => client.get(groupKey('work', 0))),
  create: startCreates,
} as const;

async function startStore(
  { command, node: [execPath, ...flags] }: Launch,
  request: (client: EtcdClient, number: number) => Promise<void>,
): Promise<Subject> {
  const plan = await planEtcdCluster(3);
  const options = { command: execPath, leadingArgs: [...flags, command, 'etcd'], isOnDisk: true };
  const members = await Promise.all(plan.map((_, i) => startMember(plan, i, options)));
  const clients = members.map(({ url }) => new EtcdClient([url], 1));
  const leads = await Promise.all(clients.map((each) => each.isLeader()));
  const client = clients[leads.indexOf(true)] as EtcdClient;
  await client.put(groupKey('work', 0), VALUE);
  const pids = members.map(({ process }) => process.pid);
  let number = 0;
  return {
    roles: { leader: pids.filter((_, i) => leads[i]), follower: pids.filter((_, i) => !leads[i]) },
    request: () => request(client, ++number),
    close: async () => {
      for (const each of clients) each.close();
      await Promise.all(members.map((member) => member.close()));
    },
  };
}

async function startCreates(launch: Launch): Promise<Subject> {
  const cluster = await startApiCluster(['user'], launch);
  const client = new ApiClient(cluster.target('user'));
  const leader = await cluster.leader();
  const follower = cluster.pids.filter((pid) => pid !== leader && pid !== cluster.apiServer);
  const body = { metadata: { generateName: 'created-' }, data: { text: 'x'.repeat(840) } };
  return {
    roles: { 'API server': [cluster.apiServer], leader: [leader], follower },
    request: async () => {
      const status = await client.send('POST', '/api/v1/namespaces/default/configmaps', body);
      if (status !== 201) throw new Error(`Creating a ConfigMap returned status ${status}`);
    },
    close: () => {
      client.close();
      return cluster.close();
    },
  };
}
