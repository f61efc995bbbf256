/** One call of the stand-in for kind, and what its commands share. */
import { readFileSync } from 'node:fs';
import { CommandError } from '../../../base/failure';
import type { KindCluster } from '../../../testing/kind/cluster';
import { renamedKubeconfig, type UserKubeconfig } from '../../../testing/kind/kubeconfig';
import type { CommandLine } from './command-line';
import type { KindSettings } from './kind';

export interface Call extends CommandLine {
  readonly settings: KindSettings;
  readonly cluster: KindCluster;
  readonly kubeconfig: UserKubeconfig;
  /** Writes a line to standard error, unless `--quiet` is set. */
  readonly say: (line: string) => void;
}

/** The text of `kind get kubeconfig`. */
export async function kubeconfigOf({ cluster, flags }: Call): Promise<string> {
  if (!(await cluster.isRunning())) {
    throw new CommandError(
      `could not locate any control plane nodes for cluster named '${cluster.name}'. Use the --name option to select a different cluster`,
    );
  }
  if (flags.internal)
    throw new CommandError("--internal cannot work: keelson's clusters share no Docker network");
  return renamedKubeconfig(readFileSync(cluster.paths.kubeconfig, 'utf8'), cluster.context);
}

/** `kind export kubeconfig`. */
export async function exportKubeconfig(call: Call): Promise<void> {
  await call.kubeconfig.add(await kubeconfigOf(call), call.cluster.context);
  call.say(`Set kubectl context to "${call.cluster.context}"`);
}
