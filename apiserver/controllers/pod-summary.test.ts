/** The built-in controllers work with the summaries of Pods. */
import t from 'tap';
import { startTestApi } from '../test-support/test-api';
import { CONTROLLER_NAMES } from './controllers';

const PODS = '/api/v1/namespaces/default/pods';

t.test('budgets and claims see what they need of a Pod without simulated workloads', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES, kubernetesVersion: '1.37' });
  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
  const claims = '/api/v1/namespaces/default/persistentvolumeclaims';
  const metadata = { name: 'a' };
  await api.post(budgets, { metadata, spec: { selector: {}, minAvailable: 1 } });
  const resources = { requests: { storage: '1Gi' } };
  await api.post(claims, { metadata, spec: { accessModes: ['ReadWriteOnce'], resources } });
  await api.patch(`${claims}/a/status`, 'merge', { status: { phase: 'Bound' } });
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'a' } }];
  await api.post(PODS, { metadata, spec: { volumes, containers: [{ name: 'c', image: 'i' }] } });
  const shows = (path: string, text: string): Promise<void> =>
    api.until(async () => JSON.stringify((await api.get(`${path}/a`)).json).includes(text));
  await api.patch(`${PODS}/a/status`, 'merge', {
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
  await t.resolves(shows(budgets, '"currentHealthy":1'));
  await t.resolves(shows(claims, '"PodUsingPVC"'));
  await api.patch(`${PODS}/a/status`, 'merge', { status: { phase: 'Succeeded' } });
  await t.resolves(shows(claims, '"NoPodsUsingPVC"'));
});
