/** The `kube-apiserver` stand-in. It loads the server late: harnesses run `--help` at each start. */
import { featureGatesOf } from '../../../apiserver/features';
import type { EnvtestFlags } from './envtest';
import { APISERVER_FLAGS } from './flags/apiserver-flags';
import { readFlags, warn } from './stand-in';

/** Runs until it is stopped. `args` are flags of kube-apiserver. */
export async function runApiServer(args: readonly string[], own: EnvtestFlags): Promise<void> {
  const { kubernetesVersion } = featureGatesOf(own);
  const flags = readFlags(
    APISERVER_FLAGS,
    args,
    () => `Kubernetes v${kubernetesVersion}.0+keelson`,
  );
  if (flags === undefined) return;
  const { honouredGates, logOptionsOf, standInOptionsOf } =
    require('./apiserver-options') as typeof import('./apiserver-options');
  const { startApiServerStandIn } =
    require('../../../testing/envtest/start-apiserver') as typeof import('../../../testing/envtest/start-apiserver');
  const { runService } = require('../../run-service') as typeof import('../../run-service');
  // Workloads need garbage collection, service accounts and the rest.
  const controllers = own.workloads !== undefined;
  const featureGates = { ...own.featureGates, ...honouredGates(flags, kubernetesVersion, warn) };
  const options = { ...standInOptionsOf(flags, warn), controllers, ...own, featureGates };
  await runService(
    options.name,
    logOptionsOf(flags),
    (context) => startApiServerStandIn(options, context),
    { throttlesEvents: true },
  );
}
