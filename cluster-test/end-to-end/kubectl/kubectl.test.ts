/**
 * Runs every kubectl case against one cluster, checking its exit code, output and warnings.
 * `test:long` uses every tested kubectl release; other runs use the newest.
 */
import { join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { findHelm, kubectlReleases, newestKubectl, run } from '../../launch/kubectl';
import { ProcessCluster } from '../../launch/process-cluster';
import { writeChart } from './helm-chart';
import { compatibilityPage, kubectlGroups } from './page';
import { runGroup } from './run-group';

t.setTimeout(300_000);
// The editor that `kubectl edit` starts.
process.env['KUBE_EDITOR'] = 'sed -i s/value/other/';

t.test('kubectl and helm work against a real cluster', async (t) => {
  const cluster = await ProcessCluster.start(['--replicas', '1']);
  t.teardown(() => cluster.destroy());

  for (const release of isLongRun ? kubectlReleases : [newestKubectl]) {
    await t.test(`every command works with kubectl ${release} (K82, T2, T14)`, async (t) => {
      const kubectl = cluster.kubectl(release);
      const minor = Number(release.slice(1));
      const results = await Promise.all(
        kubectlGroups.map((group, index) =>
          runGroup(kubectl, group, { namespace: `${release}-${String(index)}`, minor }),
        ),
      );
      for (const result of results.flat()) {
        t.same(result.complaints, [], `kubectl ${result.command}`, { result });
      }
    });
  }

  for (const release of isLongRun ? (['v27', 'v36'] as const) : [newestKubectl]) {
    await t.test(`helm of ${release} installs, upgrades, rolls back (K62, K86)`, async (t) => {
      const directory = join(cluster.dataDir, `helm-${release}`);
      writeChart(directory);
      const env = {
        KUBECONFIG: cluster.upFile().kubeconfig,
        HELM_CACHE_HOME: directory,
        HELM_CONFIG_HOME: directory,
        HELM_DATA_HOME: directory,
      };
      const namespace = ['-n', `helm-${release}`];
      const helm = async (...args: readonly string[]): Promise<string> => {
        const result = await run(findHelm(release), [...args, ...namespace], { env });
        t.match(result, { exitCode: 0, stderr: '' }, `helm ${args.join(' ')}`);
        return result.stdout;
      };
      const greetings = (): Promise<string> => {
        const both = 'jsonpath={.items[*].data.greeting} {.items[*].spec.greeting}';
        return cluster.kubectl().ok(['get', 'cm/r', 'greeter/r', ...namespace, '-o', both]);
      };
      t.match(await helm('install', 'r', directory, '--create-namespace'), 'STATUS: deployed');
      await helm('upgrade', 'r', directory, '--set', 'greeting=bye');
      t.equal(await greetings(), 'bye bye');
      await helm('rollback', 'r', '1');
      t.equal(await greetings(), 'hello hello');
      t.match(await helm('list', '-q'), /^r\n$/);
      await helm('uninstall', 'r');
      t.equal(await helm('list', '-q'), '');
      const left = ['get', 'deployments,greeters,secrets', ...namespace, '-o', 'name'];
      t.equal(await cluster.kubectl().ok(left), '');
    });
  }
});

t.test('docs/kubernetes/compatibility.md says what is tested (npm run docs:kubectl)', (t) => {
  const { committed, generated } = compatibilityPage();
  t.equal(committed, generated);
  t.end();
});
