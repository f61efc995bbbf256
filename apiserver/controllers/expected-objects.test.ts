/** Objects that clients expect in any cluster, or expect to be created (K68, K71, K73). */
import t from 'tap';
import type { AdmissionPlugin } from '../admission';
import { badRequest } from '../machinery/status';
import { startTestApi, type TestBody } from '../test-support/test-api';
import { CONTROLLER_NAMES } from './controllers';

const NAMESPACES = '/api/v1/namespaces';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const SERVICES = '/apis/apiregistration.k8s.io/v1/apiservices';

t.test(
  'a new cluster has the standard priority levels, flow schemas and APIServices (K71, K73)',
  async (t) => {
    const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
    const namesAt = async (url: string): Promise<readonly string[]> =>
      (await api.get(url)).json.items.map(({ metadata }) => metadata.name);
    const flows = '/apis/flowcontrol.apiserver.k8s.io/v1';
    t.same(await namesAt(`${flows}/prioritylevelconfigurations`), [
      'catch-all',
      'exempt',
      'global-default',
      'leader-election',
      'node-high',
      'system',
      'workload-high',
      'workload-low',
    ]);
    t.same(await namesAt(`${flows}/flowschemas`), [
      'catch-all',
      'exempt',
      'global-default',
      'kube-controller-manager',
      'kube-scheduler',
      'kube-system-service-accounts',
      'probes',
      'service-accounts',
      'system-leader-election',
      'system-node-high',
      'system-nodes',
    ]);
    t.match((await api.get(`${SERVICES}/v1.`)).json, {
      spec: { version: 'v1', groupPriorityMinimum: 18_000 },
      status: { conditions: [{ type: 'Available', status: 'True', reason: 'Local' }] },
    });
    const groups = (await api.get('/apis')).json as unknown as {
      readonly groups: readonly {
        readonly versions: readonly { readonly groupVersion: string }[];
      }[];
    };
    const served = groups.groups
      .flatMap(({ versions }) => versions.map(({ groupVersion }) => groupVersion))
      .filter((each) => !each.startsWith('apiregistration'))
      .map((each) => each.split('/').reverse().join('.'));
    t.same(await namesAt(SERVICES), ['v1.', ...served].sort(), 'one for each that is served');

    await api.post(DEFINITIONS, {
      metadata: { name: 'widgets.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        names: { plural: 'widgets', kind: 'Widget' },
        versions: [
          {
            name: 'v1',
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: 'object' } },
          },
        ],
      },
    });
    const custom = `${SERVICES}/v1.example.com`;
    await api.until(async () => (await api.get(custom)).status === 200);
    await api.delete(`${DEFINITIONS}/widgets.example.com`);
    await api.untilGone(custom);
  },
);

t.test('a token Secret gets a token that is valid while the Secret exists (K68)', async (t) => {
  // A plugin that rejects token requests must not affect those the server makes for Secrets.
  const refusing: AdmissionPlugin = {
    name: 'NoTokens',
    validate: ({ subresource }) =>
      subresource === 'token' ? Promise.reject(badRequest('no tokens')) : Promise.resolve(),
  };
  const api = await startTestApi(t, {
    controllers: CONTROLLER_NAMES,
    authorities: { serving: 'PEM' },
    admissionPlugins: () => [refusing],
  });
  const secrets = `${NAMESPACES}/default/secrets`;
  const type = 'kubernetes.io/service-account-token';
  const secretFor = (name: string, account: string): TestBody => ({
    metadata: { name, annotations: { 'kubernetes.io/service-account.name': account } },
    type,
  });
  await api.post(`${NAMESPACES}/default/serviceaccounts`, { metadata: { name: 'robot' } });
  const asked = `${NAMESPACES}/default/serviceaccounts/robot/token`;
  t.equal((await api.post(asked, { spec: {} })).status, 400);
  t.equal((await api.post(secrets, secretFor('key', 'robot'))).status, 201);
  const filled = async (): Promise<Readonly<Record<string, string>>> => ({
    ...(await api.get(`${secrets}/key`)).json.data,
  });
  await api.until(async () => (await filled())['token'] !== undefined);
  const { token = '', namespace = '', 'ca.crt': authority = '' } = await filled();
  const text = (value: string): string => Buffer.from(value, 'base64').toString();
  t.same([text(namespace), text(authority)], ['default', 'PEM']);
  const claims = JSON.parse(text(text(token).split('.')[1] ?? '')) as TestBody;
  t.match(claims, {
    sub: 'system:serviceaccount:default:robot',
    'kubernetes.io': { secret: { name: 'key' }, serviceaccount: { name: 'robot' } },
  });
  await api.post(secrets, secretFor('escaped', '%72obot'));
  await t.resolves(api.untilGone(`${secrets}/escaped`), 'the account name is not URL-decoded');
  await api.delete(`${NAMESPACES}/default/serviceaccounts/robot`);
  await api.untilGone(`${secrets}/key`);
  await api.post(secrets, secretFor('lost', 'nobody'));
  await api.untilGone(`${secrets}/lost`);
});
