/** The stand-in for kind. As there, results go to standard output, the rest to standard error. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommandError, describeFailure } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { packageVersion } from '../../../base/node/package-info';
import { KindCluster } from '../../../testing/kind/cluster';
import { exportPodLogs, exportServerLog } from '../../../testing/kind/export-logs';
import { UserKubeconfig } from '../../../testing/kind/kubeconfig';
import { print, printErrorLines, printLines, printValue } from '../../output/print';
import { checked, exportKubeconfig, kubeconfigOf, type Call } from './call';
import { parseCommandLine, USAGE } from './command-line';
import type { KindSettings } from './kind';
import { createCluster, deleteCluster, deleteClusters } from './lifecycle';
import { load } from './load';

/** The release whose commands these are. Scripts compare it with the oldest that they accept. */
const KIND_VERSION = '0.32.0';

const COMMANDS: Readonly<Record<Call['command'], (call: Call) => Promise<void> | void>> = {
  'build node-image': skipBuild,
  'create cluster': createCluster,
  'delete cluster': deleteCluster,
  'delete clusters': deleteClusters,
  'export kubeconfig': async (call) => exportKubeconfig(await checked(call)),
  'export logs': writeLogs,
  'get clusters': printClusters,
  'get kubeconfig': async (call) => printValue(kubeconfigOf(await checked(call))),
  'get nodes': printNodes,
  'load docker-image': load,
  'load image-archive': load,
  help: () => printLines(USAGE),
  version: printVersion,
};

/** Sets the exit code. `settings` is what `keelson kind` wrote into the executable. */
export async function runStandIn(settings: string, args: readonly string[]): Promise<void> {
  try {
    const line = parseCommandLine(args);
    const name = line.flags.name ?? (process.env['KIND_CLUSTER_NAME'] || undefined);
    await COMMANDS[line.command]({
      ...line,
      flags: { ...line.flags, name },
      settings: JSON.parse(settings) as KindSettings,
      cluster: new KindCluster(name ?? 'kind'),
      kubeconfig: new UserKubeconfig(line.flags.kubeconfig, process.env, new RealClock()),
      say: line.flags.quiet ? () => undefined : printErrorLines,
    });
  } catch (error) {
    printErrorLines(`ERROR: ${describeFailure(error)}`);
    process.exitCode = 1;
  }
}

/** Skips a release's build. Rejects one from source, whose suite would pass without testing it. */
function skipBuild({ operands: [source = ''], say }: Call): void {
  if (!/^v?1\.\d+\.\d+/.test(source))
    throw new CommandError('keelson cannot build Kubernetes: name a release, such as v1.34.0');
  say("keelson: nothing is built. The tag of a cluster's image selects its Kubernetes version.");
}

async function printClusters({ say }: Call): Promise<void> {
  const names = [];
  for (const each of KindCluster.list()) if (await each.isRunning()) names.push(each.name);
  if (names.length > 0) names.forEach(print);
  else say('No kind clusters found.');
}

async function printNodes({ cluster, flags, say }: Call): Promise<void> {
  const names = [];
  for (const each of flags.all ? KindCluster.list() : [cluster])
    names.push(...(await each.nodeNames()));
  if (names.length > 0) names.forEach(print);
  else if (flags.all) say('No kind nodes for any cluster.');
  else say(`No kind nodes found for cluster "${cluster.name}".`);
}

async function writeLogs({ cluster, operands, say }: Call): Promise<void> {
  const state = await cluster.state();
  if (state === 'absent') throw new CommandError(`unknown cluster "${cluster.name}"`);
  const directory = operands[0] ?? mkdtempSync(join(tmpdir(), 'kind-logs-'));
  say(`Exporting logs for cluster "${cluster.name}" to:`);
  printValue(directory);
  exportServerLog(cluster, directory);
  if (state === 'running') await exportPodLogs(cluster, directory);
  else say("keelson: warning: The cluster's server has died, so only its own log is left.");
}

function printVersion({ flags }: Call): void {
  const platform = `${process.platform}/${process.arch.replace('x64', 'amd64')}`;
  if (flags.version) print(`kind version ${KIND_VERSION}`);
  else if (flags.quiet) print(KIND_VERSION);
  else print(`kind v${KIND_VERSION} keelson${packageVersion()} ${platform}`);
}
