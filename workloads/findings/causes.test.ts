/** Root causes and remedies that resemble others, and those of objects that are gone. */
import t from 'tap';
import type { FindingPage } from '../../apiserver/control';
import { DEPLOYMENTS, kindOf, PODS, type StoredObject } from '../../apiserver/controllers';
import { SIMULATED_CONTROLLER_NAMES } from '..';
import { app, crd, job, mounting, web, type Manifest } from '../test-support/manifests';
import { startPodSimulation } from '../test-support/pods';

async function start(t: Parameters<typeof startPodSimulation>[0]) {
  const sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
  const create = async ([apiVersion, kind, name, rest]: Manifest): Promise<StoredObject> => {
    const namespace = kind === 'CustomResourceDefinition' ? undefined : 'default';
    const type = kindOf<StoredObject>(apiVersion, kind, `${kind.toLowerCase()}s`);
    const object = await sim.client.create(type, { ...rest, metadata: { name, namespace } });
    await sim.idle();
    return object;
  };
  const read = async (query = ''): Promise<string[]> => {
    await sim.idle();
    const { json } = await sim.api.get(`/keelson/v1/findings?workloads=true${query}`);
    const { workloads = [] } = json as unknown as FindingPage;
    return workloads.map(({ message, remedy }) => `${message} ${remedy}`);
  };
  return { ...sim, create, read };
}

const needsTls = mounting({ secret: { secretName: 'tls' } });

t.test('the remedy fits the cause', async (t) => {
  const { create, read, rule } = await start(t);
  await rule({ action: 'crash', match: { image: 'crashes' }, message: 'its config is invalid' });
  await rule({ action: 'slow-stop', ms: 1000 });
  await create(web(app({ image: 'crashes' })));
  await create(job('gpu', app({ resources: { limits: { 'a.io/gpu': '1' } } })));
  await create(job('self', app({ args: ['tls'], envFrom: [{ secretRef: { name: 'tls' } }] })));
  t.match(await read(), [
    /is invalid\. The Pod rule 1 \(crash\)/,
    /Insufficient a.io\/gpu.*Add the extended resource/,
    /Secret tls is missing\. A Job or an operator/,
  ]);
  await create(crd('Certificate', 'cert-manager.io'));
  await create(['cert-manager.io/v1', 'Certificate', 'serving', { spec: { secretName: 'tls' } }]);
  t.match((await read())[2], /The Certificate serving .*--cert-manager/);
});

t.test('a rolled back workload is explained only to a caller that asks', async (t) => {
  const { create, read, client } = await start(t);
  const deployment = await create(web(needsTls));
  t.match(await read('&deleted=true'), [/^Deployment default\/web is not Ready/]);
  await client.delete(DEPLOYMENTS, deployment);
  t.same(await read(), []);
  t.match(await read('&deleted=true'), [/^Pod .* was deleted; .*"tls" not found.*ignore-missing/]);
});

t.test('a failed Job of a CronJob counts until a later one completes', async (t) => {
  const { create, read, rule, advance } = await start(t);
  const remove = await rule({ action: 'crash' });
  const [, , , jobTemplate] = job('', {}, { backoffLimit: 0 });
  await create(['batch/v1', 'CronJob', 'a', { spec: { schedule: '* * * * *', jobTemplate } }]);
  for (const ms of [60_000, 2000]) await advance(ms);
  t.match(await read(), [/has failed/]);
  await remove();
  for (const ms of [60_000, 2000]) await advance(ms);
  t.same(await read(), []);
});

t.test('a conversion webhook without its Service', async (t) => {
  const { create, read } = await start(t);
  const clientConfig = { service: { namespace: 'default', name: 'gone' } };
  const webhook = { clientConfig, conversionReviewVersions: ['v1'] };
  await create(crd('Database', 'a.io', { conversion: { strategy: 'Webhook', webhook } }));
  t.match(await read(), [
    /^CustomResourceDefinition databases.a.io .*default\/gone, which does not/,
  ]);
});

t.test('the list of what is not Ready says that it is cut short', async (t) => {
  const { api, client, idle } = await startPodSimulation(t, { controllers: [] });
  for (let index = 0; index < 102; index++) {
    await client.create(PODS, {
      metadata: { namespace: 'default', name: `p${index}` },
      spec: app({}),
    });
  }
  await idle();
  const { json } = await api.get('/keelson/v1/findings?workloads=true');
  t.match(json, { workloads: { length: 100 }, truncated: ['not-ready'] });
});
