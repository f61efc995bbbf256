/** Paged and selected lists of ConfigMaps, and of Events, which kube-apiserver does not cache. */
import { ApiClient, type ApiCluster } from '../harness/api-cluster';
import { runLoad } from '../harness/workload';
import { USER } from '../kubernetes/measure';
import { expectCount, type MixedSubject } from './subject';

interface List {
  readonly items: readonly unknown[];
  readonly metadata: { readonly continue?: string };
}

const LISTED = '/api/v1/namespaces/default';
const WRITTEN = '/api/v1/namespaces/kube-public/configmaps';
const OBJECTS = 1_000;
/** A selector matches one of this many objects. */
const GROUPS = 10;
const PAGE_SIZE = 250;
const WRITTEN_OBJECTS = 100;
const IN_FLIGHT = 20;

/** Fills a cluster that has the user {@link USER}. */
export async function apiSubject(cluster: ApiCluster): Promise<MixedSubject> {
  const client = new ApiClient(cluster.target(USER));
  const create = (path: string, requests: number, objectOf: (number: number) => object) => {
    const post = async (number: number): Promise<void> => {
      const status = await client.send('POST', path, objectOf(number));
      if (status !== 201) throw new Error(`POST ${path} returned status ${status}`);
    };
    return runLoad(post, { inFlight: IN_FLIGHT, requests });
  };
  await create(`${LISTED}/configmaps`, OBJECTS, configMapOf);
  await create(`${LISTED}/events`, OBJECTS, eventOf);
  await create(WRITTEN, WRITTEN_OBJECTS, configMapOf);
  const list = (query: string, expected: number) => async (): Promise<void> => {
    let count = 0;
    let token = '';
    do {
      const page = (await client.get(`${LISTED}/${query}&continue=${token}`)) as List;
      count += page.items.length;
      token = encodeURIComponent(page.metadata.continue ?? '');
    } while (token !== '');
    expectCount('items', count, expected);
  };
  const writer = new ApiClient(cluster.target(USER));
  let writes = 0;
  const paged = `limit=${PAGE_SIZE}`;
  const selected = OBJECTS / GROUPS;
  return {
    reads: {
      // The selector leaves out the ConfigMap that keelson's controllers create.
      'pages of ConfigMaps': list(`configmaps?${paged}&labelSelector=group`, OBJECTS),
      'ConfigMaps by label': list(`configmaps?${paged}&labelSelector=group%3D0`, selected),
      'pages of Events': list(`events?${paged}`, OBJECTS),
      'Events by field': list(`events?${paged}&fieldSelector=reason%3DGroup0`, selected),
    },
    write: async () => {
      const name = `object-${writes % WRITTEN_OBJECTS}`;
      const body = { metadata: { name }, data: { count: String(writes++) } };
      const status = await writer.send('PUT', `${WRITTEN}/${name}`, body);
      if (status !== 200) throw new Error(`Updating a ConfigMap returned status ${status}`);
    },
    close: () => {
      for (const each of [client, writer]) each.close();
      return cluster.close();
    },
  };
}

function configMapOf(number: number): object {
  const metadata = { name: `object-${number}`, labels: { group: String(number % GROUPS) } };
  return { metadata, data: { text: 'x'.repeat(100) } };
}

function eventOf(number: number): object {
  return {
    metadata: { name: `object-${number}` },
    involvedObject: { kind: 'ConfigMap', namespace: 'default', name: `object-${number}` },
    reason: `Group${number % GROUPS}`,
  };
}
