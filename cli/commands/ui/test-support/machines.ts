/** Three machines of `keelson init` on loopback, whose store has mutual TLS and users. */
import { join } from 'node:path';
import type { Test } from 'tap';
import { freePorts } from '../../../../base/test-support/free-ports';
import { Kubectl } from '../../../../cluster-test/launch/kubectl';
import { KEELSON, keelson } from '../../../../cluster-test/launch/process-cluster';
import { Workspace } from '../../../../cluster-test/launch/workspace';
import { accessWith, withClient } from '../../../../cluster-test/upgrade/frozen/forms/etcd-client';

/** Only `a` runs an API server. The user `eve:apple` may use the keys below `/group/`. */
export async function startMachines(t: Test) {
  const workspace = new Workspace('page-machines');
  t.teardown(() => workspace.close('SIGTERM'));
  const admin = join(workspace.directory, 'admin');
  const [api = 0, ...ports] = await freePorts(4);
  const names = ['a', 'b', 'c'];
  const members = names.map((name, index) => `${name}=127.0.0.${index + 1}:${ports[index] ?? 0}`);
  await keelson([
    'init',
    `--data-dir=${admin}`,
    `--members=${members.join()}`,
    `--api-port=${api}`,
  ]);
  const bundleOf = (name: string): string => join(admin, 'bundles', name);
  const machines = names.map((name) =>
    workspace.run(process.execPath, [
      KEELSON,
      'serve',
      `--data-dir=${bundleOf(name)}`,
      `--apiservers=${name === 'a' ? 1 : 0}`,
    ]),
  );
  const kubectl = new Kubectl(join(admin, 'kubeconfig'));
  await machines[0]?.ready(() => kubectl.ok(['get', '--raw=/readyz']));
  await withClient(accessWith(admin, `127.0.0.1:${ports[0] ?? 0}`), undefined, async (client) => {
    await client.put('/group/key', 'shared');
    await client.enableAuthentication();
  });
  return { admin, bundleOf, machines, kubectl };
}
