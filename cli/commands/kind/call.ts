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

/** Throws unless there is a kubeconfig to get or export. */
export async function checked(call: Call): Promise<Call> {
  const { cluster, flags } = call;
  if (!(await cluster.isRunning())) {
    throw new CommandError(
      `could not locate any control plane nodes for cluster named '${cluster.name}'. Use the --name option to select a different cluster`,
    );
  }
  if (flags.internal)
    throw new CommandError("--internal cannot work: keelson's clusters share no Docker network");
  return call;
}

/** The text of `kind get kubeconfig`. */
export function kubeconfigOf({ cluster }: Call): string {
  return renamedKubeconfig(readFileSync(cluster.paths.kubeconfig, 'utf8'), cluster.context);
}

/** Makes the cluster the user's current context. */
export async function exportKubeconfig(call: Call): Promise<void> {
  const { cluster, kubeconfig, say } = call;
  await kubeconfig.add(kubeconfigOf(call), cluster.context, (text) =>
    say(`keelson: warning: ${text}`),
  );
  say(`Set kubectl context to "${cluster.context}"`);
}
