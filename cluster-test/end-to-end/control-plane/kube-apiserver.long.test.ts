/** The real kube-apiserver on keelson's replicas, set up as in docs/store/etcd.md. */
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { eventually, ProcessCluster } from '../../launch/process-cluster';
import {
  missingPrograms,
  startKubeApiserver,
  storageFlags,
  type KubeApiserver,
} from '../../launch/programs';

const CONFIG_MAPS = '/api/v1/namespaces/load/configmaps';
const KILLS = isLongRun ? 6 : 2;

interface Item {
  metadata: { name: string; resourceVersion: string };
  items: Item[];
}

const idOf = ({ metadata }: Item): string => `${metadata.name}@${metadata.resourceVersion}`;
const byVersion = (a: Item, b: Item): number =>
  Number(a.metadata.resourceVersion) - Number(b.metadata.resourceVersion);

/** Creates ConfigMaps from four writers. A create that fails may or may not have happened. */
function startWriters(server: KubeApiserver) {
  const acknowledged: string[] = [];
  let next = 0;
  let isStopped = false;
  const writers = Array.from({ length: 4 }, async () => {
    while (!isStopped) {
      const response = await server.send(CONFIG_MAPS, { metadata: { name: `c${next++}` } });
      const body = (await json(response)) as Item;
      if (response.statusCode === 201) acknowledged.push(idOf(body));
    }
  });
  const stop = () => {
    isStopped = true;
    return Promise.all(writers);
  };
  return { acknowledged, stop };
}

t.setTimeout(600_000);
const options = { skip: missingPrograms('kube-apiserver'), timeout: 600_000 };

t.test(
  'kube-apiserver loses no write and no event while leaders are killed',
  options,
  async (t) => {
    const cluster = await ProcessCluster.start(['--apiservers', '0']);
    t.teardown(() => cluster.destroy());
    const server = await startKubeApiserver(t, storageFlags(cluster));
    await server.kubectl.ok(['create', 'namespace', 'load']);
    const watch = await server.send(`${CONFIG_MAPS}?watch=1&resourceVersion=0`);
    const events: string[] = [];
    const lines = createInterface(watch).on('line', (line) => {
      events.push(idOf((JSON.parse(line) as { object: Item }).object));
    });
    const { acknowledged, stop } = startWriters(server);
    t.teardown(stop);
    for (let kill = 0; kill < KILLS; kill++) {
      process.kill((await cluster.leader()).pid, 'SIGKILL');
      const before = acknowledged.length;
      await eventually('writes resume', () => acknowledged.length >= before + 50);
      await cluster.wholeStatus();
    }
    await stop();
    const { items } = (await json(await server.send(CONFIG_MAPS))) as Item;
    const listed = items.sort(byVersion).map(idOf);
    await eventually('the watch catches up', () => events.length >= listed.length);
    t.strictSame(events, listed, 'one event per object, in order');
    lines.close();
    watch.destroy();
    await server.stop();

    // A second reader, since kube-apiserver may have listed from its cache.
    await cluster.stop();
    await cluster.up();
    const stored = JSON.parse(await cluster.kubectl().ok(['get', '--raw', CONFIG_MAPS])) as Item;
    const found = new Set(stored.items.map(idOf));
    const lost = acknowledged.filter((id) => !found.has(id));
    t.strictSame(lost, [], `none of ${acknowledged.length} acknowledged writes is lost`);
  },
);
