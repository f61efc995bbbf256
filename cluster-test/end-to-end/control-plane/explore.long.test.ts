/** The control for `keelson explore`: Kubernetes' own controllers must raise no alarm. */
import { join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { explore } from '../../../testing';
import { missingPrograms } from '../../launch/programs';

const skip = missingPrograms('kube-controller-manager');

const labels = { app: 'a' };
const pod = (image: string) => ({ containers: [{ name: 'main', image }] });
const replicated = (kind: string, image: string, replicas: number) => ({
  apiVersion: 'apps/v1',
  kind,
  metadata: { name: 'a' },
  spec: {
    replicas,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod(image) },
  },
});
const job = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'a' },
  spec: { template: { spec: { ...pod('one'), restartPolicy: 'Never' } } },
};

const STEPS = {
  deployment: [
    { apply: replicated('Deployment', 'one', 1) },
    { apply: replicated('Deployment', 'two', 1) },
    { delete: 'deployment/a' },
  ],
  statefulset: [
    { apply: replicated('StatefulSet', 'one', 2) },
    { apply: replicated('StatefulSet', 'one', 1) },
    { delete: 'statefulset/a' },
  ],
  job: [{ apply: job }, { wait: 'job/a', for: 'condition=Complete' }, { delete: 'job/a' }],
};

for (const [controller, steps] of Object.entries(STEPS).slice(0, isLongRun ? undefined : 1)) {
  t.test(controller, { skip }, async (t) => {
    // The Job controller batches Pod events for a second.
    const quiet = controller === 'job' ? '1500ms' : '500ms';
    const scenario = { workloads: ['nodes', 'scheduler', 'kubelet'], quiet, steps };
    const cwd = t.testdir({ 'scenario.yaml': JSON.stringify(scenario) });
    const flags = `--secure-port=0 --flex-volume-plugin-dir=. --controllers=${controller},replicaset`;
    const report = await explore({
      scenario: join(cwd, 'scenario.yaml'),
      command: ['sh', '-c', `exec kube-controller-manager --kubeconfig="$KUBECONFIG" ${flags}`],
      cwd,
      jobs: 3,
      ...(!isLongRun && { steps: [1] }),
    });
    t.comment(report.text);
    t.same(report.findings, []);
    t.ok(report.plans.filter(({ status }) => status === 'passed').length > report.plans.length / 2);
  });
}
