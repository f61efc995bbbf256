/** The `kube-apiserver` stand-in. It loads the server late: harnesses run `--help` at each start. */
import { readApiFile } from '../../../base/node/api-files';
import type { EnvtestFlags } from './envtest';
import { APISERVER_FLAGS } from './flags/apiserver-flags';
import { readFlags, warn } from './stand-in';

/** Runs until it is stopped. `args` are flags of kube-apiserver. */
export async function runApiServer(args: readonly string[], own: EnvtestFlags): Promise<void> {
  const flags = readFlags(APISERVER_FLAGS, args, version);
  if (flags === undefined) return;
  const { logOptionsOf, standInOptionsOf } =
    require('./apiserver-options') as typeof import('./apiserver-options');
  const { startApiServerStandIn } =
    require('../../../testing/envtest/start-apiserver') as typeof import('../../../testing/envtest/start-apiserver');
  const { runService } = require('../../run-service') as typeof import('../../run-service');
  // Workloads need garbage collection, service accounts and the rest.
  const controllers = own.workloads !== undefined;
  const options = { ...standInOptionsOf(flags, warn), controllers, ...own };
  await runService(options.name, logOptionsOf(flags), (context) =>
    startApiServerStandIn(options, context),
  );
}

function version(): string {
  const api = JSON.parse(readApiFile('resources.json')) as { readonly kubernetesVersion: string };
  return `Kubernetes v${api.kubernetesVersion}.0+keelson`;
}
