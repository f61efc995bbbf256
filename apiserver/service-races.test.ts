/** Concurrent writes of Services, with random delays in the store, never share or leak a value. */
import t from 'tap';
import { SeededRandom } from '../base/ports/random';
import { numberAt, objectsAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { startTestApi, type TestApi } from './test-support/test-api';

const SERVICES = '/api/v1/namespaces/default/services';
const PORTS = [30_001, 30_002];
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

for (const failAsKubernetes of [false, true]) {
  t.test(failAsKubernetes ? 'a test server' : 'a durable server', async (t) => {
    const api = await startTestApi(t, { failAsKubernetes });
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
}
