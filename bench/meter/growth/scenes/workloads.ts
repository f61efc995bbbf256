/** The simulated controllers, scheduler and kubelets. */
import { constant, freshName, linear, type Scene } from '../scene';
import type { Api } from '../subjects/api';
import { DEFAULT, POD_SPEC } from './api-kinds';

const APPS = '/apis/apps/v1/namespaces/default';
const FLAGS = ['--memory', '--workloads', '--nodes=5'];

/** Creates a workload with a Service, and waits until its Pods are ready. */
async function rollOut(api: Api, resource: string, app: string, replicas: number): Promise<void> {
  const template = { metadata: { labels: { app } }, spec: POD_SPEC };
  const spec = { replicas, selector: { matchLabels: { app } }, template };
  await api.create(`${DEFAULT}/services`, app, {
    spec: { selector: { app }, ports: [{ port: 80 }] },
  });
  await api.create(`${APPS}/${resource}`, app, { spec });
  await api.until(
    `${APPS}/${resource}/${app}`,
    ({ status }) => status?.['readyReplicas'] === replicas,
  );
}

async function runOnce(api: Api, resource: string, replicas: number): Promise<void> {
  const app = freshName();
  await rollOut(api, resource, app, replicas);
  await api.remove(`${APPS}/${resource}/${app}`, 'Foreground');
  await api.remove(`${DEFAULT}/services/${app}`);
}

/** Large workloads, and many small ones. */
export const WORKLOAD_SCENES: readonly Scene<Api>[] = [
  {
    things: 'simulated Pods',
    size: 17,
    flags: FLAGS,
    jobs: {
      'run and delete a Deployment': linear((api, size) => runOnce(api, 'deployments', size)),
      'run and delete a StatefulSet': linear((api, size) => runOnce(api, 'statefulsets', size)),
    },
  },
  {
    things: 'simulated Deployments',
    size: 19,
    flags: FLAGS,
    add: (api, index) => rollOut(api, 'deployments', `n${index}`, 1),
    jobs: { 'run and delete one': constant((api) => runOnce(api, 'deployments', 1)) },
  },
];
