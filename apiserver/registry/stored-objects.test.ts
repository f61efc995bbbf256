/** Objects that an earlier release stored, and that today's rules reject, stay manageable. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { startTestApi } from '../test-support/test-api';

const template = {
  metadata: { labels: { app: 'a' } },
  spec: { containers: [{ name: 'c', image: 'i' }] },
};

const stored = [
  {
    key: 'persistentvolumeclaims',
    path: '/api/v1/namespaces/default/persistentvolumeclaims',
    object: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', spec: {} },
    worse: { spec: { volumeMode: 'Other' } },
  },
  {
    // Its name has a dot, and it lacks every default.
    key: 'statefulsets',
    path: '/apis/apps/v1/namespaces/default/statefulsets',
    object: {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      spec: { selector: { matchLabels: { app: 'a' } }, template },
    },
    worse: { spec: { serviceName: 'immutable' } },
  },
  {
    key: 'ingress',
    path: '/apis/networking.k8s.io/v1/namespaces/default/ingresses',
    object: {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      spec: { rules: [{ host: 'Bad' }] },
    },
    worse: { spec: { rules: [{ host: 'Worse' }] } },
  },
];

t.test('an invalid stored object can be labelled, finalized and deleted', async (t) => {
  const api = await startTestApi(t);
  for (const { key, path, object, worse } of stored) {
    const url = `${path}/old.one`;
    const created = await api.post(path, { ...object, metadata: { name: 'old.one' } });
    t.equal(created.status, 422, `${key}: rejected as a new object`);
    const finalizers = ['example.com/hold', 'unqualified'];
    const metadata = { name: 'old.one', namespace: 'default', uid: 'u', generation: 1, finalizers };
    const value = utf8(JSON.stringify({ ...object, metadata }));
    await api.kv.commit([{ key: utf8(`/registry/${key}/default/old.one`), value }]);

    const labelled = await api.patch(url, 'merge', { metadata: { labels: { a: 'b' } } });
    t.match(labelled.json, { metadata: { labels: { a: 'b' }, generation: 1 } });
    t.equal((await api.put(url, labelled.json)).status, 200);
    t.equal((await api.patch(url, 'merge', worse)).status, 422, 'a new error is rejected');
    t.equal((await api.delete(url)).status, 200);
    for (const finalizer of finalizers) {
      const removal = [{ op: 'remove', path: '/metadata/finalizers/0' }];
      t.equal((await api.patch(url, 'json', removal)).status, 200, `removes ${finalizer}`);
    }
    t.equal((await api.get(url)).status, 404);
  }
});
