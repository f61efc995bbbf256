/** The clusters whose work is counted, each with one kind of request. */
import { EtcdClient } from '../clients/etcd-client';
import { ApiClient, startApiCluster } from '../harness/api-cluster';
import { LARGE_QUOTA, startEtcdMembers } from '../harness/etcd-cluster';
import { groupKey, VALUE } from '../harness/keys';
import { oldLists } from '../mixed/store-subjects';
import {
  catchUps,
  pastLists,
  updates,
  type PrepareLoad,
  type StoreLoad,
} from '../updates/store-loads';

/** A `keelson` command, and the Node.js with its flags that runs it. */
export interface Launch {
  readonly command: string;
  readonly node: readonly [string, ...string[]];
}

/** A running cluster. */
export interface Subject extends StoreLoad {
  /** Process ids by role. The followers count as their mean. */
  readonly roles: Readonly<Record<string, readonly number[]>>;
}

/** A kind of request, and how many of them make one load. */
export interface WorkPart {
  readonly start: (launch: Launch) => Promise<Subject>;
  readonly requests: number;
}

const puts = calls((client, number) => client.put(groupKey('work', number), VALUE));
const gets = calls((client) => client.get(groupKey('work', 0)));

/** Creates go to `keelson up`, and the others to the leader of `keelson etcd`. */
export const WORK_PARTS: Readonly<
  Record<
    'put' | 'get' | 'create' | 'update' | 'large-update' | 'list' | 'old-list' | 'watch',
    WorkPart
  >
> = {
  put: { start: (launch) => startStore(launch, 3, puts), requests: 500 },
  get: { start: (launch) => startStore(launch, 3, gets), requests: 500 },
  create: { start: startCreates, requests: 500 },
  update: { start: (launch) => startStore(launch, 1, updates(500)), requests: 300 },
  'large-update': { start: (launch) => startStore(launch, 1, updates(100_000)), requests: 60 },
  list: { start: (launch) => startStore(launch, 1, pastLists), requests: 5 },
  'old-list': { start: (launch) => startStore(launch, 1, oldLists), requests: 2 },
  watch: {
    start: (launch) => startStore(launch, 1, catchUps(2_000, { prevKv: true })),
    requests: 2,
  },
};

function calls(request: (client: EtcdClient, number: number) => Promise<void>): PrepareLoad {
  return async (urls) => {
    const client = new EtcdClient(urls);
    await client.put(groupKey('work', 0), VALUE);
    let number = 0;
    return { request: () => request(client, ++number), close: () => client.close() };
  };
}

async function startStore(
  { command, node: [execPath, ...flags] }: Launch,
  count: number,
  prepare: PrepareLoad,
): Promise<Subject> {
  const leadingArgs = [...flags, command, 'etcd'];
  const members = await startEtcdMembers(count, {
    command: execPath,
    leadingArgs,
    flags: [LARGE_QUOTA],
  });
  const clients = members.map(({ url }) => new EtcdClient([url]));
  const leads = await Promise.all(clients.map((each) => each.isLeader()));
  for (const each of clients) each.close();
  const load = await prepare(members.filter((_, i) => leads[i]).map(({ url }) => url));
  const pids = members.map(({ process }) => process.pid);
  const leader = pids.filter((_, i) => leads[i]);
  const follower = pids.filter((_, i) => !leads[i]);
  return {
    ...load,
    roles: count === 1 ? { 'sole member': leader } : { leader, follower },
    close: async () => {
      await load.close();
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
