import t from 'tap';
import { startTestApi } from '../../test-support/test-api';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles';

t.test('an Event explains an owner in another namespace, and only that (K87)', async (t) => {
  const api = await startTestApi(t, { controllers: ['garbage-collection'] });
  const parent = { metadata: { name: 'parent' } };
  const { uid } = (await api.post('/api/v1/namespaces/kube-system/configmaps', parent)).json
    .metadata;
  const owned = (name: string, uid: string) => ({
    metadata: {
      name,
      ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'parent', uid }],
    },
  });
  for (const [name, ownerUid] of [
    ['ownerless', 'gone'],
    ['child', uid],
  ] as const) {
    await api.post(CONFIG_MAPS, owned(name, ownerUid));
    await api.untilGone(`${CONFIG_MAPS}/${name}`);
  }
  await Promise.all(['role-a', 'role-b'].map((name) => api.post(ROLES, owned(name, uid))));
  const events = async () => (await api.get('/api/v1/namespaces/default/events')).json.items;
  await api.until(async () => (await events()).length >= 3);
  const reason = 'OwnerRefInvalidNamespace';
  t.match(await events(), [
    {
      type: 'Warning',
      reason,
      involvedObject: { kind: 'ConfigMap', namespace: 'default', name: 'child' },
      message: `ownerRef [v1/ConfigMap, namespace: default, name: parent, uid: ${uid}] does not exist in namespace "default"`,
    },
    { reason, involvedObject: { kind: 'ClusterRole', name: 'role-a' } },
    { reason, involvedObject: { kind: 'ClusterRole', name: 'role-b' } },
  ]);
  t.equal((await api.get(`${ROLES}/role-a`)).status, 200, 'a cluster-scoped dependent stays');
});
