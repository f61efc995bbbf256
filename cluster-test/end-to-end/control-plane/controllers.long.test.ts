/** The real controller manager and scheduler on keelson, set up as in workloads/DETAILS.md. */
import t from 'tap';
import { eventually, ProcessCluster } from '../../launch/process-cluster';
import { missingPrograms, runControllerManager, runScheduler } from '../../launch/programs';

const NODE = `
apiVersion: v1
kind: Node
metadata: {name: node-1}
status:
  capacity: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions: [{type: Ready, status: 'True'}]`;

t.setTimeout(600_000);
const skip = missingPrograms('kube-controller-manager', 'kube-scheduler');

t.test('workloads are created, scheduled and collected', { skip, timeout: 600_000 }, async (t) => {
  const cluster = await ProcessCluster.start([
    '--replicas=1',
    '--controllers=kept-objects,pod-removal',
  ]);
  t.teardown(() => cluster.destroy());
  const { kubeconfig } = cluster.upFile();
  runControllerManager(t, kubeconfig, [
    '--use-service-account-credentials',
    '--controllers=*,-root-ca-certificate-publisher-controller',
    '--node-monitor-grace-period=24h',
  ]);
  runScheduler(t, kubeconfig);
  const client = cluster.kubectl();
  const kubectl = (line: string, input?: string) =>
    client.ok(['-n', 'app', ...line.split(' ')], input);
  const becomes = async (resource: string, path: string, expected: string): Promise<void> => {
    const what = `${resource} have ${path} "${expected}"`;
    const read = () => kubectl(`get ${resource} -o jsonpath={.items[*].${path}}`);
    await t.resolves(
      eventually(what, async () => (await read()) === expected),
      what,
    );
  };

  await kubectl('create namespace app');
  await kubectl('create -f -', NODE);
  await kubectl('create quota pods --hard=pods=10');
  await kubectl('create deployment web --image=web:1 --replicas=2');
  await kubectl('wait deployment/web --for=jsonpath={.status.replicas}=2 --timeout=55s');
  await becomes('pods', 'spec.nodeName', 'node-1 node-1');
  await kubectl('scale deployment web --replicas=1');
  await becomes('pods', 'spec.nodeName', 'node-1');
  await becomes('resourcequotas', 'status.used.pods', '1');

  await kubectl('expose deployment web --port=80');
  const report = async (status: object): Promise<void> => {
    const pod = (await kubectl('get pods -o name')).trim();
    await kubectl(`patch ${pod} --subresource=status -p ${JSON.stringify({ status })}`);
  };
  const conditions = [{ type: 'Ready', status: 'True' }];
  await report({ phase: 'Running', podIP: '192.0.2.1', conditions });
  await becomes('deployments', 'status.availableReplicas', '1');
  await becomes('endpointslices', 'endpoints[*].addresses[0]', '192.0.2.1');
  await kubectl('delete deployment web');
  await becomes('replicasets,pods', 'metadata.name', '');

  await kubectl('create job once --image=job:1');
  await becomes('pods', 'spec.nodeName', 'node-1');
  await report({ phase: 'Succeeded' });
  await becomes('jobs', 'status.succeeded', '1');
  await kubectl('delete namespace app');
  await becomes('jobs,pods,services', 'metadata.name', '');
});
