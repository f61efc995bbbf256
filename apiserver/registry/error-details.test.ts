/** The kind and group in the details of errors. The expected values are kube-apiserver's. */
import t from 'tap';
import type { Status } from '../machinery/status';
import { startTestApi } from '../test-support/test-api';

t.test('an error names the kind or resource that Kubernetes names (K39)', async (t) => {
  const api = await startTestApi(t);
  const metadata = { name: 'a' };
  const events = '/apis/events.k8s.io/v1/namespaces/default/events';
  const controllers = '/api/v1/namespaces/default/replicationcontrollers';
  const event = {
    ...{ metadata, eventTime: '2020-01-01T00:00:00.000000Z', type: 'Normal', reason: 'a' },
    ...{ action: 'a', reportingController: 'a', reportingInstance: 'a' },
  };
  const spec = { containers: [{ name: 'c', image: 'i' }] };
  await api.post(events, event);
  await api.post('/api/v1/namespaces', { metadata });
  await api.post(controllers, {
    metadata,
    spec: { template: { metadata: { labels: { a: 'b' } }, spec } },
  });
  const otherUid = { preconditions: { uid: 'x' } };
  const responses = [
    await api.post(events, event),
    await api.delete(`${events}/b`),
    await api.delete(`${events}/a`, otherUid),
    await api.delete('/api/v1/namespaces/a', otherUid),
    await api.patch(`${controllers}/a/scale`, 'merge', { metadata: { uid: 'x' } }),
  ];
  t.strictSame(
    responses.map(({ status, text }) => [status, (JSON.parse(text) as Status).details]),
    [
      [409, { name: 'a', group: 'events.k8s.io', kind: 'events' }],
      [404, { name: 'b', group: 'events.k8s.io', kind: 'events' }],
      [409, { name: 'a', kind: 'Event' }],
      [409, { name: 'a', kind: 'namespaces' }],
      [409, { name: 'a', kind: 'replicationcontrollers/scale' }],
    ],
  );
});
