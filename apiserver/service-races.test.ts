/** Concurrent writes of Services, with random delays in the store, never share or leak a value. */
import t from 'tap';
import { SeededRandom } from '../base/ports/random';
import { numberAt, objectsAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { startTestApi, TestApi } from './test-support/test-api';

const SERVICES = '/api/v1/namespaces/default/services';
const PORTS = [30_001, 30_002];
const ADDRESS = { host: '127.0.0.1', port: 6443 };
const ROUNDS = 150;

const service = (name: string, nodePort?: number) => ({
  metadata: { name },
  spec: { type: nodePort ? 'NodePort' : 'ClusterIP', ports: [{ port: 80, nodePort }] },
});

/** Has each write wait for a random number of turns of the event loop. */
function delayWrites({ kv }: TestApi, random: SeededRandom) {
  const delay = async () => {
    for (let turns = random.pick([0, 0, 1, 3, 9]); turns > 0; turns--) {
      await new Promise(setImmediate);
    }
  };
  const put = kv.optimisticPut.bind(kv);
  const remove = kv.optimisticDelete.bind(kv);
  kv.optimisticPut = (...args) => delay().then(() => put(...args));
  kv.optimisticDelete = (...args) => delay().then(() => remove(...args));
}

function write(api: TestApi, random: SeededRandom) {
  const name = random.pick(['a', 'a', 'b']);
  const object = service(name, random.pick([...PORTS, undefined]));
  return random.pick([
    () => api.post(SERVICES, object),
    () => api.post(SERVICES, { ...object, metadata: { name, resourceVersion: '1' } }),
    () => api.put(`${SERVICES}/${name}`, object),
    () => api.delete(`${SERVICES}/${name}`),
  ])();
}

t.test('each node port has at most one holder, and is free without one', async (t) => {
  const api = await startTestApi(t);
  const random = new SeededRandom('races');
  delayWrites(api, random);
  const faults: string[] = [];
  for (let round = 0; round < ROUNDS && faults.length === 0; round++) {
    await Promise.all([1, 2, 3, 4].map(() => write(api, random)));
    const held = (await api.get(SERVICES)).json.items
      .flatMap(({ spec }) => objectsAt(spec as JsonObject, 'ports'))
      .map((port) => numberAt(port, 'nodePort'));
    for (const port of PORTS) {
      const holders = held.filter((each) => each === port).length;
      const { status } = await api.post(`${SERVICES}?dryRun=All`, service('c', port));
      if (holders === (status === 201 ? 0 : 1)) continue;
      faults.push(`round ${round}: ${holders} hold ${port}, and a request gets ${status}`);
    }
  }
  t.strictSame(faults, []);
});

t.test('servers that start together agree on the Service `kubernetes`', async (t) => {
  const first = await startTestApi(t, { bootstrap: ['defaults'] });
  const { kv, clock } = first;
  const second = new TestApi({}, clock, kv);
  t.teardown(() => second.server.close());
  // The other server creates the Service just before this one claims its address.
  const put = kv.optimisticPut.bind(kv);
  kv.optimisticPut = async (key, ...rest) => {
    if (Buffer.from(key).includes('/ipaddresses/')) {
      kv.optimisticPut = put;
      const spec = { clusterIP: '10.96.0.1', ports: [{ port: 443 }] };
      t.equal((await first.post(SERVICES, { metadata: { name: 'kubernetes' }, spec })).status, 201);
    }
    return put(key, ...rest);
  };
  await t.resolves(second.server.start(ADDRESS));
  t.equal((await second.get(`${SERVICES}/kubernetes`)).status, 200);
});
