/**
 * A Service and its claims change together. Several servers write at once, responses are lost and
 * servers crash at each write. Then every revision of the store is checked.
 */
import t from 'tap';
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import { ciphers } from '../base/node';
import { SeededRandom } from '../base/ports/random';
import { storeError } from '../store/errors';
import type { Txn } from '../store/index';
import { CONTROLLER_NAMES } from './controllers';
import { Encryption, parseEncryptionConfig } from './storage';
import { startTestApi, type TestAnswer, type TestApi } from './test-support/test-api';
import {
  ADDRESSES,
  claimFaults,
  DUAL_STACK,
  faultsSince,
  serverBeside,
  service,
  SERVICES,
  untilSound,
  withNodePorts,
  type Disturb,
} from './test-support/service-claims';

const A = `${SERVICES}/a`;
const DUAL = { ipFamilyPolicy: 'RequireDualStack' };
const SMALL = { ...DUAL, ...withNodePorts(2) };
const late = (): Promise<never> => Promise.reject(storeError('STORE_TIMEOUT', 'late'));
const isOfService = ({ success }: Txn): boolean =>
  success.some((each) => each.kind === 'put' && fromUtf8(each.key).includes('/services/specs/'));

/** A store with a limit of 8 operations, so that a dozen node ports need several transactions. */
const limited =
  (disturb: Disturb = (send) => send()): Disturb =>
  (send, txn) =>
    Math.max(txn.compare.length, txn.success.length) > 8
      ? Promise.reject(storeError('STORE_TOO_MANY_OPERATIONS', 'too many'))
      : disturb(send, txn);

/** Runs `first` before the first transaction that stores a Service. */
function beforeCommit(first: () => Promise<unknown>): Disturb {
  let isDue = true;
  return async (send, txn) => {
    if (isDue && isOfService(txn)) {
      isDue = false;
      await first();
    }
    return send();
  };
}

function randomWrite(api: TestApi, random: SeededRandom, portsMax: number): Promise<TestAnswer> {
  const name = random.pick(['a', 'a', 'b']);
  const ports = withNodePorts(random.pick([1, portsMax]), random.pick([30_001, 30_002, undefined]));
  const object = service(name, {
    ...random.pick([ports, ports, {}]),
    ...random.pick([
      { ipFamilyPolicy: 'SingleStack' },
      DUAL,
      { ...DUAL, clusterIPs: ['10.96.0.9', 'fd00::9'], clusterIP: '10.96.0.9' },
    ]),
  });
  return random.pick([
    () => api.post(SERVICES, object),
    () => api.put(`${SERVICES}/${name}`, object),
    () => api.delete(`${SERVICES}/${name}`),
  ])();
}

for (const [portsMax, wrong] of [
  [2, /unclaimed|leaked/],
  [12, /unclaimed/],
] as const) {
  t.test(`concurrent servers never share a value, with up to ${portsMax} ports`, async (t) => {
    const api = await startTestApi(t, DUAL_STACK);
    const random = new SeededRandom('races');
    const disturb = limited(async (send) => {
      for (let turns = random.pick([0, 0, 1, 3, 9]); turns > 0; turns--) {
        await new Promise(setImmediate);
      }
      return random.pick([send, send, send, send, send, send, late, () => send().then(late)])();
    });
    const servers = [api, serverBeside(t, api, disturb), serverBeside(t, api, disturb)];
    const start = await api.kv.currentRevision();
    const codes = new Set<number>();
    for (let round = 0; round < 80; round++) {
      const writes = [1, 2, 3, 4].map(() => randomWrite(random.pick(servers), random, portsMax));
      for (const { status } of await Promise.all(writes)) codes.add(status);
    }
    t.strictSame([...codes].sort(), [200, 201, 404, 409, 422, 504]);
    t.strictSame(await faultsSince(api.kv, start, wrong), []);
  });
}

const FINALIZED = { finalizers: ['example.com/a'] };
/** Each step changes the claims of the Service that the step before has left. */
const life = (spec: object): readonly ((api: TestApi) => Promise<TestAnswer>)[] => [
  (api) => api.post(SERVICES, service('a', spec)),
  (api) => api.put(A, service('a', { ipFamilyPolicy: 'SingleStack' })),
  (api) => api.patch(A, 'merge', { spec }),
  (api) => api.put(A, service('a', { type: 'ExternalName', externalName: 'a.b' })),
  (api) => api.patch(A, 'merge', { spec: { ...spec, externalName: null } }),
  (api) => api.delete(A),
  (api) =>
    api.apply(A, 'm', { apiVersion: 'v1', kind: 'Service', ...service('a', spec, FINALIZED) }),
  (api) => api.delete(A).then(() => api.patch(A, 'merge', { metadata: { finalizers: null } })),
  (api) => api.put(A, service('a', spec)),
  (api) => api.delete(`${SERVICES}?fieldSelector=metadata.name%3Da`),
];

for (const [spec, wrong] of [
  [SMALL, /unclaimed|leaked/],
  [{ ...DUAL, ...withNodePorts(12) }, /unclaimed/],
] as const) {
  for (const isStored of [false, true]) {
    const what = `${spec === SMALL ? 2 : 12} ports, ${isStored ? 'after' : 'before'} each write`;
    t.test(`a server crashes with ${what}`, async (t) => {
      const api = await startTestApi(t, DUAL_STACK);
      const start = await api.kv.currentRevision();
      let writesLeft = 0;
      const crashing = serverBeside(
        t,
        api,
        limited((send) => {
          if (writesLeft-- > 0) return send();
          return isStored && writesLeft === -1 ? send().then(late) : late();
        }),
      );
      const steps = life(spec);
      for (const [i, step] of steps.entries()) {
        for (let writes = 0, hasCrashed = true; hasCrashed; writes++) {
          for (const earlier of steps.slice(i > 5 ? 6 : 0, i)) await earlier(api);
          writesLeft = writes;
          const { status } = await step(crashing);
          hasCrashed = writesLeft < 0;
          if (!hasCrashed) t.ok(status < 300 && writes > 0, `step ${i} has ${writes} writes`);
          await api.patch(A, 'merge', { metadata: { finalizers: null } });
          await api.delete(A);
        }
      }
      t.strictSame(await faultsSince(api.kv, start, wrong), []);
      await serverBeside(t, api).server.start();
      await api.until(async () => {
        api.clock.advance(60_000);
        return (await claimFaults(api.kv)).length === 0;
      });
    });
  }
}

t.test('another server shows the second address of a create whose server crashed', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  const crashing = serverBeside(t, api, (send, txn) => (isOfService(txn) ? send() : late()));
  t.equal((await crashing.post(SERVICES, service('a', DUAL))).status, 201);
  await untilSound(api);
});

t.test('a delete that fails shows the second address again', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  const failing = serverBeside(t, api, (send, { success }) =>
    success[0]?.kind === 'put' ? send() : late(),
  );
  await api.post(SERVICES, service('a', DUAL));
  t.equal((await failing.delete(A)).status, 504);
  await untilSound(api);
});

for (const withoutCache of [false, true]) {
  t.test(
    `a watch that resumes after each event misses none (${String(withoutCache)})`,
    async (t) => {
      const api = await startTestApi(t, { ...DUAL_STACK, withoutCache });
      const start = await api.kv.currentRevision();
      const expected: string[] = [];
      let before: readonly string[] = [];
      for (const step of life(SMALL)) {
        await step(api);
        const { json } = await api.get(A);
        const after = (json.kind === 'Service' ? (json.spec['clusterIPs'] ?? []) : []) as string[];
        expected.push(...after.filter((ip) => !before.includes(ip)).map((ip) => `ADDED ${ip}`));
        expected.push(...before.filter((ip) => !after.includes(ip)).map((ip) => `DELETED ${ip}`));
        before = after;
      }
      await api.post(SERVICES, service('last', { clusterIP: '10.96.0.9' }));
      const seen: string[] = [];
      for (let version = String(start); seen.at(-1) !== 'ADDED 10.96.0.9';) {
        const watch = await api.watch(`${ADDRESSES}?watch=1&resourceVersion=${version}`);
        const { type, object } = await watch.next();
        await watch.close();
        seen.push(`${type} ${object.metadata.name}`);
        if (/hidden/.test(JSON.stringify(object))) t.fail('an event has the hidden state');
        version = object.metadata.resourceVersion;
      }
      t.equal(expected.length, 18);
      t.strictSame(seen.slice(0, -1).sort(), expected.sort());
    },
  );
}

t.test('a hidden address is in no response, and is not free', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  await api.post(
    SERVICES,
    service('a', { ...DUAL, clusterIP: '10.96.0.9', clusterIPs: ['10.96.0.9', 'fd00::9'] }),
  );
  const crashing = serverBeside(t, api, (send, { success }) =>
    fromUtf8(success[0]?.kind === 'put' ? success[0].value : utf8('')).includes('hidden')
      ? send()
      : late(),
  );
  await crashing.delete(A);
  t.strictSame(await claimFaults(api.kv), ['hidden fd00::9']);
  t.equal((await api.get(`${ADDRESSES}/fd00::9`)).status, 404);
  for (const query of ['', '?limit=5']) t.notMatch((await api.get(ADDRESSES + query)).text, 'fd00');
  t.equal((await api.post(SERVICES, service('b', { clusterIP: 'fd00::9' }))).status, 422);
  await untilSound(api);
});

t.test('a value that is taken during a write is drawn again, or else refused', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  const spec = withNodePorts(1, 30_001);
  const slow = serverBeside(
    t,
    api,
    beforeCommit(() => api.post(SERVICES, service('b', spec))),
  );
  t.match((await slow.post(SERVICES, service('a', spec))).json.message, /already allocated/);
  // Both servers draw the same address.
  const random = (): SeededRandom => Object.assign(new SeededRandom('uids'), { below: () => 0 });
  const fast = serverBeside(t, api, undefined, { random: random() });
  const first = beforeCommit(() => fast.post(SERVICES, service('c')));
  const drawing = serverBeside(t, api, first, { random: random() });
  t.equal((await drawing.post(SERVICES, service('d'))).status, 201);
  t.strictSame(await claimFaults(api.kv), []);
});

t.test('a Service of the type ExternalName holds no node port, even if it names one', async (t) => {
  const api = await startTestApi(t);
  const spec = withNodePorts(1, 30_001);
  const alias = { ...spec, type: 'ExternalName', externalName: 'example.com' };
  let writes = 0;
  const counting = serverBeside(t, api, (send) =>
    ++writes > 10 ? Promise.reject(storeError('STORE_UNREACHABLE', 'a loop')) : send(),
  );
  t.equal((await counting.post(SERVICES, service('before', alias))).status, 201);
  t.equal((await counting.post(SERVICES, service('a', spec))).status, 201);
  t.equal((await counting.post(SERVICES, service('after', alias))).status, 201);
  const changed = await counting.put(`${SERVICES}/after`, service('after', spec));
  t.match(changed.json.message, /already allocated/);
});

t.test('concurrent creates on one server draw different values', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  let writes = 0;
  const allSent: PromiseWithResolvers<void> = Promise.withResolvers();
  const counting = serverBeside(t, api, (send) => {
    if (++writes === 60) allSent.resolve();
    return allSent.promise.then(send);
  });
  const creates = Array.from({ length: 60 }, (_, i) => counting.post(SERVICES, service(`s${i}`)));
  t.ok((await Promise.all(creates)).every(({ status }) => status === 201));
  t.equal(writes, 60, 'each is one transaction, so admission has charged each once');
});

t.test('a Service may have every node port, and a rejected one keeps none', async (t) => {
  const api = await startTestApi(t);
  await api.post(SERVICES, service('b'));
  t.equal((await api.post(SERVICES, service('a', withNodePorts(2_768, 30_000)))).status, 201);
  t.strictSame(await claimFaults(api.kv), []);
  await api.delete(A);
  t.strictSame(await claimFaults(api.kv), []);
  const slow = serverBeside(
    t,
    api,
    beforeCommit(() => api.post(SERVICES, service('a'))),
  );
  t.equal((await slow.post(SERVICES, service('a', withNodePorts(300)))).status, 409);
  t.strictSame(await claimFaults(api.kv), []);
});

t.test('ports that were claimed ahead and then released are claimed again', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  const lastPort = withNodePorts(1, 30_012);
  const interfere = beforeCommit(async () => {
    await api.post(SERVICES, service('a', lastPort));
    await api.delete(A);
  });
  const slow = serverBeside(t, api, limited(interfere));
  const start = await api.kv.currentRevision();
  t.equal((await slow.post(SERVICES, service('a', withNodePorts(12, 30_001)))).status, 201);
  t.strictSame(await faultsSince(api.kv, start, /unclaimed/), []);
});

t.test('dry runs change nothing, and the deletion of a namespace releases all', async (t) => {
  const api = await startTestApi(t, { ...DUAL_STACK, controllers: CONTROLLER_NAMES });
  const url = '/api/v1/namespaces/shop';
  await api.post('/api/v1/namespaces', { metadata: { name: 'shop' } });
  const start = await api.kv.currentRevision();
  await api.post(`${url}/services`, service('a', SMALL));
  const dry = serverBeside(t, api, late);
  t.equal((await dry.post(`${url}/services?dryRun=All`, service('b', SMALL))).status, 201);
  t.equal((await dry.put(`${url}/services/a?dryRun=All`, service('a', DUAL))).status, 200);
  t.equal((await dry.delete(`${url}/services/a?dryRun=All`)).status, 200);
  await api.delete(url);
  await api.untilGone(url);
  t.strictSame(await faultsSince(api.kv, start, /unclaimed|leaked/), []);
});

t.test('a full store takes the deletion of a dual-stack Service', async (t) => {
  const api = await startTestApi(t, DUAL_STACK);
  await api.post(SERVICES, service('a', SMALL));
  const full = serverBeside(t, api, (send, { success }) =>
    success.some(({ kind }) => kind === 'put')
      ? Promise.reject(storeError('STORE_NO_SPACE', 'full'))
      : send(),
  );
  t.equal((await full.post(SERVICES, service('b', SMALL))).status, 500);
  t.equal((await full.delete(A)).status, 200);
  t.strictSame(await claimFaults(api.kv), []);
});

t.test('IPAddresses are encrypted if the configuration names them', async (t) => {
  const keys = [{ name: 'k', secret: Buffer.alloc(32, 1).toString('base64') }];
  const config = JSON.stringify({
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['*.*'], providers: [{ aesgcm: { keys } }] }],
  });
  const encryption = new Encryption(ciphers, parseEncryptionConfig(config));
  const api = await startTestApi(t, { ...DUAL_STACK, encryption });
  const addresses = (await api.post(SERVICES, service('a', SMALL))).json.spec['clusterIPs'];
  const stored = () =>
    Promise.all(
      (addresses as string[]).map((ip) => api.kv.get(utf8(`/registry/ipaddresses/${ip}`))),
    );
  for (const { keyValue } of await stored())
    t.match(Buffer.from(keyValue?.value ?? []).toString(), /^k8s:enc:aesgcm/);
  t.equal((await api.get(ADDRESSES)).json.items.length, 3);
  await api.delete(A);
  t.notOk((await stored()).some(({ keyValue }) => keyValue));
});

t.test('servers that start together agree on the Service `kubernetes`', async (t) => {
  const first = await startTestApi(t, { bootstrap: ['defaults'] });
  const spec = { clusterIP: '10.96.0.1', ports: [{ port: 443 }] };
  const create = async () =>
    t.equal((await first.post(SERVICES, service('kubernetes', spec))).status, 201);
  const second = serverBeside(t, first, beforeCommit(create));
  await t.resolves(second.server.start({ host: '127.0.0.1', port: 6443 }));
  t.equal((await second.get(`${SERVICES}/kubernetes`)).status, 200);
});
