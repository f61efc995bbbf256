/** Many objects of one built-in kind, or many watches, and one request among them. */
import { constant, expectCount, freshName, linear, type Job, type Scene } from '../scene';
import type { Api } from '../subjects/api';
import { CONFIG_MAPS, DEFAULT, NAMESPACES, objectScene, otherWrite, POD_SPEC } from './api-kinds';

const RBAC = '/apis/rbac.authorization.k8s.io/v1';
const PODS = `${DEFAULT}/pods`;

function bindingOf(name: string): object {
  return { roleRef: { kind: 'ClusterRole', name: 'view' }, subjects: [{ kind: 'User', name }] };
}

/** A change of RBAC, and a request that needs the new state. */
function authorizedAfterChange(collection: string): Job<Api> {
  return constant(async (api) => {
    const annotations = { changed: freshName() };
    await api.patch('merge', `${collection}/n0`, { metadata: { annotations } });
    await api.get(CONFIG_MAPS, { authorization: 'Bearer user' });
  });
}

function watchScene(things: string, queryOf: (index: number) => string): Scene<Api> {
  return {
    things,
    size: 370,
    add: (api, index) => api.watch(`${CONFIG_MAPS}?watch=1&${queryOf(index)}`),
    jobs: { 'a write that none selects': otherWrite },
  };
}

/** One of 256 equal shards. */
function shardQuery(index: number): string {
  const bound = (at: number): string => `'0x${at.toString(16).padStart(2, '0')}${'0'.repeat(14)}'`;
  const selector = `shardRange(object.metadata.uid, ${bound(index)}, ${bound(index + 1)})`;
  return `shardSelector=${encodeURIComponent(selector)}`;
}

const podWrite: Job<Api> = constant(async (api) => {
  await api.create(PODS, 'extra', { spec: POD_SPEC }, { labels: { app: 'extra' } });
  await api.remove(`${PODS}/extra`);
});

/** Objects and watches. */
export const API_OBJECT_SCENES: readonly Scene<Api>[] = [
  objectScene(
    {
      things: 'ConfigMaps',
      size: 700,
      jobs: {
        get: constant((api) => api.get(`${CONFIG_MAPS}/n0`)),
        'list the first 20': constant((api) => api.get(`${CONFIG_MAPS}?limit=20`)),
        'list one by its label': constant(async (api) => {
          expectCount((await api.get(`${CONFIG_MAPS}?labelSelector=app=n0`)).items?.length, 1);
        }),
        'list all': linear((api) => api.get(CONFIG_MAPS)),
        'list all as a table': linear((api) =>
          api.get(CONFIG_MAPS, { accept: 'application/json;as=Table;g=meta.k8s.io;v=v1' }),
        ),
      },
    },
    CONFIG_MAPS,
    (name) => ({ metadata: { name, labels: { app: name } } }),
  ),
  objectScene({ things: 'namespaces', size: 170 }, NAMESPACES),
  objectScene({ things: 'Nodes', size: 230 }, '/api/v1/nodes'),
  objectScene({ things: 'Services', size: 310 }, `${DEFAULT}/services`, () => ({
    spec: { ports: [{ port: 80 }] },
  })),
  objectScene({ things: 'NodePort Services', size: 170 }, `${DEFAULT}/services`, () => ({
    spec: { type: 'NodePort', ports: [{ port: 80 }] },
  })),
  objectScene(
    { things: 'PriorityClasses', size: 130, jobs: { 'create and delete a Pod': podWrite } },
    '/apis/scheduling.k8s.io/v1/priorityclasses',
    () => ({ value: 1 }),
  ),
  objectScene(
    { things: 'disruption budgets', size: 130, jobs: { 'create and delete a Pod': podWrite } },
    '/apis/policy/v1/namespaces/default/poddisruptionbudgets',
    (app) => ({ spec: { minAvailable: 1, selector: { matchLabels: { app } } } }),
  ),
  objectScene(
    {
      things: 'Pods under a quota',
      size: 230,
      setUp: async (api) => {
        await api.create(`${DEFAULT}/resourcequotas`, 'quota', { spec: { hard: { pods: '1M' } } });
        await api.until(`${DEFAULT}/resourcequotas/quota`, ({ status = {} }) => 'used' in status);
      },
    },
    PODS,
    () => ({ spec: POD_SPEC }),
  ),
  ...(
    [
      ['RoleBindings', `${RBAC}/namespaces/default/rolebindings`, bindingOf],
      ['ClusterRoleBindings', `${RBAC}/clusterrolebindings`, bindingOf],
      ['ClusterRoles', `${RBAC}/clusterroles`, () => ({})],
    ] as const
  ).map(([things, collection, fieldsOf]) => {
    const jobs = { 'change one, and authorize': authorizedAfterChange(collection) };
    return objectScene({ things, size: 370, jobs }, collection, fieldsOf);
  }),
  watchScene('watches of a label value', (index) => `labelSelector=app=n${index}`),
  watchScene('watches of a label key', (index) => `labelSelector=key${index}`),
  {
    ...watchScene('shards of a watch', shardQuery),
    size: 25,
    flags: ['--memory', '--kubernetes-version=1.38'],
    jobs: { 'a write': otherWrite },
  },
  {
    ...watchScene('watches of everything', () => ''),
    size: 70,
    jobs: { 'a write': { ...otherWrite, needs: 10 } },
  },
];
