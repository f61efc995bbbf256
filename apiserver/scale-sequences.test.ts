/** Verdicts on a Deployment's `/scale` that depend on earlier writes. */
import { named, verdicts } from './test-support/verdicts';

const DEPLOYMENT = '/apis/apps/v1/namespaces/default/deployments/a';

const podSpec = { containers: [{ name: 'c', image: 'i' }] };
const deployment = named(
  {},
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    spec: {
      replicas: 2,
      selector: { matchLabels: { a: 'b' } },
      template: { metadata: { labels: { a: 'b' } }, spec: podSpec },
    },
  },
);
const scale = (spec?: object) => named({}, { apiVersion: 'autoscaling/v1', kind: 'Scale', spec });

verdicts(
  'a conflict through /scale names the version of the Scale',
  {
    kubernetes:
      'Apply failed with 1 conflict: conflict with "b" using autoscaling/v1: .spec.replicas',
  },
  async (api) => {
    await api.post(`${DEPLOYMENT.slice(0, -2)}?fieldManager=b`, deployment);
    return (await api.apply(`${DEPLOYMENT}/scale`, 'a', scale({ replicas: 3 }))).json.message;
  },
);

verdicts(
  'a manager that applies a Scale without replicas keeps them',
  { kubernetes: 409 },
  async (api) => {
    await api.apply(DEPLOYMENT, 'b', deployment);
    await api.apply(`${DEPLOYMENT}/scale`, 'a&force=true', scale({ replicas: 3 }));
    await api.apply(`${DEPLOYMENT}/scale`, 'a', scale({}));
    return (await api.apply(`${DEPLOYMENT}/scale`, 'c', scale({ replicas: 1 }))).status;
  },
);

verdicts(
  'whether the creator still owns the replicas after an idle write to /scale',
  { kubernetes: false },
  async (api) => {
    await api.post(`${DEPLOYMENT.slice(0, -2)}?fieldManager=b`, deployment);
    await api.patch(`${DEPLOYMENT}/scale`, 'merge', { spec: { replicas: 2 } });
    const change = { ...deployment, spec: { replicas: 9 } };
    return (await api.apply(DEPLOYMENT, 'c', change)).status === 409;
  },
);

verdicts('a forced apply of null replicas', { kubernetes: 0, keelson: 2 }, async (api) => {
  await api.apply(DEPLOYMENT, 'b', deployment);
  await api.apply(`${DEPLOYMENT}/scale`, 'a&force=true', scale({ replicas: null }));
  return (await api.get(DEPLOYMENT)).json.spec['replicas'];
});

verdicts('an apply of null replicas', { kubernetes: 409, keelson: 200 }, async (api) => {
  await api.apply(DEPLOYMENT, 'b', deployment);
  return (await api.apply(`${DEPLOYMENT}/scale`, 'a', scale({ replicas: null }))).status;
});

verdicts(
  'the only manager of the replicas applies a Scale without them, and then zero',
  { kubernetes: [0, 0], keelson: [3, 0] },
  async (api) => {
    const replicasAfter = async (spec?: object) => {
      await api.apply(`${DEPLOYMENT}/scale`, 'a&force=true', scale(spec));
      return (await api.get(DEPLOYMENT)).json.spec['replicas'];
    };
    await api.apply(DEPLOYMENT, 'b', deployment);
    await replicasAfter({ replicas: 3 });
    return [await replicasAfter(), await replicasAfter({ replicas: 0 })];
  },
);
