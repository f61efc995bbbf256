/**
 * `kubectl apply --server-side` against a running cluster, with the oldest and the newest supported
 * kubectl: create, no change, conflict, force, and migration from client-side apply (K54, K55,
 * T16).
 */
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import type { Kubectl } from '../../launch/kubectl';
import { ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(240_000);

const deployment = (name: string, image: string): string =>
  JSON.stringify({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: {
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ name: 'c', image, ports: [{ containerPort: 80 }] }] },
      },
    },
  });

async function field(kubectl: Kubectl, name: string, path: string): Promise<string> {
  const shown = ['--show-managed-fields', '-o', `jsonpath={${path}}`];
  return kubectl.ok(['get', 'deployment', name, ...shown]);
}

t.test('server-side apply works with old and new kubectl releases', async (t) => {
  const cluster = await ProcessCluster.start(['--replicas', '1']);
  t.teardown(() => cluster.destroy());
  for (const release of isLongRun ? (['v27', 'v36'] as const) : (['v36'] as const)) {
    await t.test(`kubectl ${release}`, async (t) => {
      const kubectl = cluster.kubectl(release);
      const clientSide = ['apply', '-f', '-'];
      const serverSide = [...clientSide, '--server-side'];
      const name = `new-${release}`;
      t.match(await kubectl.ok(serverSide, deployment(name, 'a')), 'serverside-applied');
      const version = await field(kubectl, name, '.metadata.resourceVersion');
      await kubectl.ok(serverSide, deployment(name, 'a'));
      t.equal(await field(kubectl, name, '.metadata.resourceVersion'), version, 'no write');
      t.equal(await field(kubectl, name, '.metadata.managedFields[*].manager'), 'kubectl');

      const other = [...serverSide, '--field-manager', 'other'];
      const refused = await kubectl.run(other, deployment(name, 'b'));
      t.not(refused.exitCode, 0);
      t.match(refused.stderr, /1 conflict: conflict with "kubectl": .*\[name="c"\]\.image/);
      await kubectl.ok([...other, '--force-conflicts'], deployment(name, 'b'));
      const image = '.spec.template.spec.containers[*].image';
      t.equal(await field(kubectl, name, image), 'b');

      const old = `old-${release}`;
      await kubectl.ok(clientSide, deployment(old, 'a'));
      t.match(await kubectl.ok(serverSide, deployment(old, 'b')), 'serverside-applied');
      t.equal(await field(kubectl, old, image), 'b');
      t.notMatch(
        await field(kubectl, old, '.metadata.managedFields[*].manager'),
        'kubectl-client-side-apply',
        'kubectl has moved its ownership',
      );
      t.match(await kubectl.ok(clientSide, deployment(old, 'c')), /configured/);
      t.equal(await field(kubectl, old, image), 'c', 'and there is a way back');
    });
  }
});
