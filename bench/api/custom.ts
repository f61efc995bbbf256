/** Custom resources next to built-in ones, server-side apply next to a plain write (K55, K89). */
import { ApiClient, startApiCluster, type ApiCluster } from './cluster';
import { configMap } from './objects';
import type { ApiBenchOptions } from './options';
import { measureRequests, printRequests, type Ask } from './requests';
import type { Figures } from '../store/row';
import { waitFor } from '../../cluster-test/harness/processes';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const FIELDS = 50;
/** With the length that a text of ten fields has in a ConfigMap of 1 KB. */
const TEXT = 'x'.repeat(70);

/** A definition of these names, with a schema of at least `bytes`. */
export function definitionOf(plural: string, bytes = 0): object {
  const description = 'x'.repeat(Math.ceil(bytes / FIELDS));
  const fields = Array.from({ length: FIELDS }, (_, i) => {
    return [
      `f${String(i)}`,
      { type: 'string', default: 'a', maxLength: 100, description },
    ] as const;
  });
  const rules = Array.from({ length: 5 }, (_, i) => {
    const name = `self.f${String(i)}`;
    return { rule: `${name}.startsWith('a') || ${name}.size() > 2 && ${name} != self.f9` };
  });
  const spec = {
    ...{ type: 'object', properties: Object.fromEntries(fields) },
    'x-kubernetes-validations': rules,
  };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  return {
    ...{ apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition' },
    metadata: { name: `${plural}.bench.example` },
    spec: {
      ...{ group: 'bench.example', scope: 'Namespaced' },
      names: { plural, kind: `Kind${plural}` },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
}

/** Where the objects of a definition are. */
export function pathOf(plural: string): string {
  return `/apis/bench.example/v1/namespaces/default/${plural}`;
}

/** Creates, and applies, objects of the same size. */
export async function benchCustom({ seconds }: ApiBenchOptions): Promise<void> {
  const cluster = await startApiCluster(['bench']);
  try {
    const client = new ApiClient(cluster.target('bench'));
    await client.send('POST', DEFINITIONS, definitionOf('things'));
    await waitFor('the CRD is served', async () => {
      if ((await client.send('GET', pathOf('things'))) !== 200) throw new Error('not yet');
    });
    client.close();
    const plain = await measure(cluster, seconds, (i) => [
      'POST',
      CONFIG_MAPS,
      JSON.stringify(configMap(`plain-${String(i)}`)),
    ]);
    const custom = await measure(cluster, seconds, (i) => [
      'POST',
      pathOf('things'),
      JSON.stringify(thing(`custom-${String(i)}`)),
    ]);
    printRequests('create a ConfigMap', plain);
    printRequests('create a custom resource', custom, times(custom, plain));

    const large = (i: number): string =>
      JSON.stringify({ ...configMap(`large-${String(i)}`), data: largeData });
    const written = await measure(cluster, seconds, (i) => ['POST', CONFIG_MAPS, large(i)]);
    const applied = await measure(cluster, seconds, (i) => [
      'PATCH',
      `${CONFIG_MAPS}/large-${String(i)}?fieldManager=bench`,
      large(i),
    ]);
    printRequests('create 3 KB', written);
    printRequests('apply 3 KB', applied, times(applied, written));
  } finally {
    await cluster.close();
  }
}

const largeData = Object.fromEntries(
  Array.from({ length: 30 }, (_, i) => [`key-${String(i)}`, 'x'.repeat(80)]),
);

function thing(name: string): object {
  const fields = Array.from({ length: 10 }, (_, i) => [`f${String(i)}`, `${TEXT}${String(i)}`]);
  return {
    ...{ apiVersion: 'bench.example/v1', kind: 'Kindthings', metadata: { name } },
    spec: Object.fromEntries(fields) as object,
  };
}

function measure(cluster: ApiCluster, seconds: number, ask: Ask): Promise<Figures> {
  // The API server's work alone: the store does the same for all of these.
  const servers = { pids: [cluster.apiServer] };
  return measureRequests(servers, cluster.target('bench'), { seconds, inFlight: 20 }, ask);
}

function times(ours: Figures, other: Figures): string {
  const cpu = (figures: Figures): number => figures['server CPU s/10k'] ?? Number.NaN;
  return `${(cpu(ours) / cpu(other)).toFixed(1)} times the CPU`;
}
