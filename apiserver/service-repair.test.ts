/** Claims of Services that kube-apiserver, `keelson undelete` or an earlier release has stored. */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { storeError } from '../store/errors';
import { newClaim } from './registry/resources/networking/service/claim';
import { startTestApi, type TestApi } from './test-support/test-api';
import {
  ADDRESSES,
  claimFaults,
  serverBeside,
  service,
  SERVICES,
  untilSound,
} from './test-support/service-claims';

const MINUTE_MS = 60_000;

function numbered(n: number) {
  const ports = [{ port: 80, nodePort: 30_000 + n }];
  return { type: 'NodePort', clusterIP: `10.96.0.${n}`, ports };
}

/** Stores a Service without touching claims. */
async function storeService({ kv }: TestApi, name: string, n: number): Promise<void> {
  const metadata = { name, namespace: 'default', uid: name };
  const object = { kind: 'Service', apiVersion: 'v1', metadata, spec: numbered(n) };
  const key = utf8(`/registry/services/specs/default/${name}`);
  await kv.commit([{ key, value: utf8(JSON.stringify(object)) }]);
}

/** Stores the claim on a node port without its Service, as 0.9.0 does first. */
async function storeClaim({ kv }: TestApi, name: string, n: number, annotations?: object) {
  const port = String(30_000 + n);
  const claim = newClaim(port, `default/${name}`, { uid: port, time: '2000-01-01T00:00:00Z' });
  const value = utf8(JSON.stringify({ ...claim, metadata: { ...claim.metadata, annotations } }));
  await kv.commit([{ key: utf8(`/registry/ranges/servicenodeports/${port}`), value }]);
}

/** Lets the servers work for some minutes. */
async function pass(api: TestApi, minutes: number): Promise<void> {
  let steps = 0;
  await api.until(() => {
    api.clock.advance(MINUTE_MS / 10);
    return Promise.resolve(++steps >= 10 * minutes);
  });
}

t.test('starting servers give each Service its claims before they allocate', async (t) => {
  const api = await startTestApi(t);
  await api.post(SERVICES, service('a', numbered(11)));
  await api.post(SERVICES, service('b', numbered(12)));
  const parentRef = { name: 'absent', namespace: 'default', resource: 'services' };
  await api.post(ADDRESSES, { metadata: { name: '10.96.0.20' }, spec: { parentRef } });
  await api.close();
  // 11 is leaked, 12 has the wrong owner, and 13 has two Services and no claim.
  await storeService(api, 'a', 12);
  await storeService(api, 'b', 13);
  await storeService(api, 'duplicate', 13);

  const first = serverBeside(t, api);
  const second = serverBeside(t, api);
  const creates = [first, second].flatMap((server) =>
    [numbered(12), numbered(13)].flatMap(({ type, ports, clusterIP }) => [
      server.post(SERVICES, service('port', { type, ports })),
      server.post(SERVICES, service('address', { clusterIP })),
    ]),
  );
  for (const { json } of await Promise.all(creates)) t.match(json.message, /already allocated/);
  await Promise.all([first.server.start(), second.server.start()]);
  await first.delete(`${SERVICES}/b`);
  await pass(first, 6);
  t.strictSame(await claimFaults(api.kv), ['leaked 10.96.0.20'], "a user's IPAddress stays");
});

t.test('a Service that is restored into a running cluster gets its claims', async (t) => {
  const api = await startTestApi(t);
  const txn = api.kv.txn.bind(api.kv);
  api.kv.txn = () => {
    api.kv.txn = txn;
    return Promise.reject(storeError('STORE_UNREACHABLE', 'away'));
  };
  await storeService(api, 'a', 11);
  await untilSound(api);
});

t.test('deleting a duplicate leaves the claims of the other Service', async (t) => {
  const api = await startTestApi(t);
  await api.post(SERVICES, service('a', numbered(11)));
  await storeService(api, 'duplicate', 11);
  const { uid } = (await api.get(`${ADDRESSES}/10.96.0.11`)).json.metadata;
  await api.delete(`${SERVICES}/duplicate`);
  await untilSound(api);
  t.equal((await api.get(`${ADDRESSES}/10.96.0.11`)).json.metadata.uid, uid);
});

t.test('an address whose IPAddress a user has deleted is not given away', async (t) => {
  const api = await startTestApi(t);
  await api.post(SERVICES, service('a', numbered(11)));
  await pass(api, 1);
  await api.delete(`${ADDRESSES}/10.96.0.11`);
  t.equal((await api.post(SERVICES, service('b', { clusterIP: '10.96.0.11' }))).status, 422);
  await untilSound(api);
});

t.test('a Service that is deleted while its claims are rebuilt leaves none', async (t) => {
  const api = await startTestApi(t);
  await api.close();
  await storeService(api, 'a', 11);
  const next = serverBeside(t, api, async (send) => {
    await api.kv.commit([{ key: utf8('/registry/services/specs/default/a'), value: undefined }]);
    return send();
  });
  t.equal((await next.post(SERVICES, service('b', numbered(11)))).status, 201);
});

t.test('a claim without a Service is freed only after five unchanged minutes', async (t) => {
  const api = await startTestApi(t);
  for (const n of [11, 12, 13]) await storeClaim(api, `s${n}`, n);
  await serverBeside(t, api).server.start();
  await pass(api, 4);
  t.equal((await claimFaults(api.kv)).length, 3, 'their creation time does not count');
  await storeService(api, 's12', 12);
  await storeClaim(api, 's13', 13);
  await pass(api, 2);
  t.strictSame(await claimFaults(api.kv), ['leaked 30013'], 'a claim that was renewed');
  await pass(api, 5);
  t.strictSame(await claimFaults(api.kv), []);
});

t.test('a claim stays if its Service is stored just before the release', async (t) => {
  const api = await startTestApi(t);
  await api.close();
  await storeClaim(api, 'a', 11);
  const next = serverBeside(t, api, async (send, { success }) => {
    if (success[0]?.kind === 'deleteRange') await storeService(api, 'a', 11);
    return send();
  });
  await next.server.start();
  await pass(next, 6);
  const { keyValue } = await api.kv.get(utf8('/registry/ranges/servicenodeports/30011'));
  t.match(JSON.parse(Buffer.from(keyValue?.value ?? '{}').toString()), {
    metadata: { uid: '30011' },
  });
  t.equal((await next.get(`${SERVICES}/a`)).status, 200);
});

t.test('a request for a leaked value has it freed', async (t) => {
  const api = await startTestApi(t);
  await storeClaim(api, 'gone', 11);
  t.equal((await api.post(SERVICES, service('a', numbered(11)))).status, 422);
  await pass(api, 6);
  t.equal((await api.post(SERVICES, service('a', numbered(11)))).status, 201);
});

t.test('a deletion frees a claim that 0.9.0 has left marked', async (t) => {
  const api = await startTestApi(t);
  await storeClaim(api, 'a', 11, { 'keelson.dev/writes-in-flight': '1' });
  t.equal((await api.post(SERVICES, service('a', numbered(11)))).status, 201);
  await api.delete(`${SERVICES}/a`);
  t.strictSame(await claimFaults(api.kv), []);
});
