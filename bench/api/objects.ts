/** Objects for the benchmarks, written to the store at once and past the API server. */
import { RealClock, systemRandom } from '../../base/node';
import { openStoreAccess } from '../../runtime/client/store-access';
import type { Revision } from '../../store';
import { createKvClient } from '../../store/wire';
import type { ApiCluster } from './cluster';

const IN_FLIGHT = 500;

/** A ConfigMap of about 1 KB. */
export function configMap(name: string, labels: Readonly<Record<string, string>> = {}): object {
  return {
    ...{ kind: 'ConfigMap', apiVersion: 'v1' },
    metadata: { name, namespace: 'default', labels },
    data: { text: 'x'.repeat(840) },
  };
}

/** A Pod of about 3 KB. */
export function pod(name: string): object {
  const env = Array.from({ length: 40 }, (_, i) => ({
    name: `SETTING_${String(i)}`,
    value: 'x'.repeat(32),
  }));
  return {
    ...{ kind: 'Pod', apiVersion: 'v1' },
    metadata: { name, namespace: 'default', labels: { app: 'bench' } },
    spec: {
      containers: [{ name: 'main', image: 'registry.example/app:1', env }],
      nodeName: 'node-1',
    },
    status: { phase: 'Running', podIP: '10.0.0.1', message: 'x'.repeat(300) },
  };
}

/** Writes `count` objects as `/registry/SEGMENT/default/PREFIX-N`. */
export async function storeObjects(
  { directory }: ApiCluster,
  {
    segment,
    prefix,
    count,
  }: { readonly segment: string; readonly prefix: string; readonly count: number },
  make: (name: string, index: number) => object,
): Promise<void> {
  const { network, endpoints } = openStoreAccess({ dataDir: directory });
  const [clock, { random }] = [new RealClock(), systemRandom()];
  const kv = createKvClient({ network, clock, random, endpoints });
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) {
      const index = next++;
      const name = `${prefix}-${String(index)}`;
      const key = Buffer.from(`/registry/${segment}/default/${name}`);
      await kv.optimisticPut(key, Buffer.from(JSON.stringify(make(name, index))), 0 as Revision);
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
  kv.close();
}
