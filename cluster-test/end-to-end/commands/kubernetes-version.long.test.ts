/** A durable cluster remembers its Kubernetes version, and Helm sees the chosen one. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { dataPaths, requireClusterFile } from '../../../setup/data-dir/data-directory';
import { connectStore } from '../../../runtime/store-entry';
import { startCluster, startKeelson, type Cluster, type ClusterOptions } from '../../../testing';
import { findHelm, newestKubectl, run } from '../../launch/kubectl';
import { keelson } from '../../launch/process-cluster';

t.setTimeout(600_000);

const CLAIM_ROLE =
  '/apis/rbac.authorization.k8s.io/v1/clusterroles/system:controller:resource-claim-controller';

async function minorOf(cluster: Cluster): Promise<string> {
  return ((await (await cluster.fetch('/version')).json()) as { minor: string }).minor;
}

/** The minor version of a cluster started on this directory, and the status of a role of 1.34. */
async function startOnce(dataDir: string, options: ClusterOptions = {}): Promise<unknown> {
  await using cluster = await startCluster({ replicas: 1, dataDir, ...options });
  return [await minorOf(cluster), (await cluster.fetch(CLAIM_ROLE)).status];
}

t.test('a cluster keeps its version, also when restored, and moves only up', async (t) => {
  const folder = t.testdir();
  const dataDir = join(folder, 'a');
  const restored = join(folder, 'b');
  const backup = join(folder, 'c');
  {
    await using cluster = await startCluster({ replicas: 1, dataDir, kubernetesVersion: '1.33' });
    t.has(await keelson(['snapshot', 'save', backup, '--data-dir', cluster.dataDir]), {
      exitCode: 0,
    });
  }
  // 1.36 has locked this gate.
  const featureGates = { SELinuxChangePolicy: false };
  t.same(await startOnce(dataDir, { featureGates }), ['33', 404]);
  const down = ['up', '--data-dir', dataDir, '--port', '0', '--kubernetes-version', '1.32'];
  t.match(await keelson(down), {
    exitCode: 1,
    stderr: /at Kubernetes 1.33 and cannot move down to 1.32/,
  });
  t.same(await startOnce(dataDir, { kubernetesVersion: '1.34', apiservers: 2 }), ['34', 200]);
  t.same(await startOnce(dataDir), ['34', 200]);
  t.has(await keelson(['snapshot', 'restore', backup, '--data-dir', restored, '--replicas', '1']), {
    exitCode: 0,
  });
  t.same(await startOnce(restored), ['33', 404]);
});

t.test('a restarted API server follows a cluster that another one has moved up', async (t) => {
  await using cluster = await startCluster({ replicas: 1, kubernetesVersion: '1.33' });
  const store = connectStore({ dataDir: cluster.dataDir });
  t.teardown(() => store.close());
  const key = Buffer.from('/registry/kubernetes-version');
  await store.optimisticPut(key, Buffer.from('1.34'), (await store.get(key)).keyValue!.modRevision);
  t.equal(await minorOf(cluster), '33');
  await cluster.kill('apiserver-1');
  await cluster.restart('apiserver-1');
  t.equal(await minorOf(cluster), '34');
  t.equal(requireClusterFile(dataPaths(cluster.dataDir)).kubernetesVersion, '1.34');
});

t.test('an unknown version is an error before anything is written', async (t) => {
  const dataDir = join(t.testdir(), 'data');
  for (const line of ['up', 'up --memory', 'up --detach', 'apiserver', 'run', 'envtest']) {
    const place = line === 'envtest' ? '--dir' : '--data-dir';
    const rest = line === 'run' ? ['--', 'true'] : [];
    const args = [...line.split(' '), place, dataDir, '--kubernetes-version', '1.30', ...rest];
    t.match(await keelson(args), { exitCode: 1, stderr: /"1.30"; the known ones are 1.32/ }, line);
    t.notOk(existsSync(dataDir), line);
  }
});

t.test("Helm's kubeVersion and capabilities follow the version", async (t) => {
  const chart = t.testdir({
    'Chart.yaml': 'apiVersion: v2\nname: c\nversion: 1.0.0\nkubeVersion: ">= 1.33.0"\n',
    templates: {
      'NOTES.txt':
        '{{ .Capabilities.KubeVersion.Minor }} {{ .Capabilities.APIVersions.Has "resource.k8s.io/v1" }}',
    },
  });
  const outputs = {
    '1.32': /incompatible with Kubernetes v1.32.0/,
    '1.33': /33 false/,
    '1.34': /34 true/,
  };
  for (const [kubernetesVersion, expected] of Object.entries(outputs)) {
    await using k = await startKeelson({ kubernetesVersion });
    const args = ['install', 'c', chart, '--kubeconfig', k.kubeconfigPath];
    const { stdout, stderr } = await run(findHelm(newestKubectl), args);
    t.match(stdout + stderr, expected);
  }
});
