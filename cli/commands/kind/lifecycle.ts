/** `kind create` and `kind delete`. */
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { readFile } from 'node:fs/promises';
import { quoteForShell } from '../../../base/encoding/shell';
import { decodeTextFile } from '../../../base/encoding/text-file';
import { CommandError, describeFailure } from '../../../base/failure';
import { formatFindings } from '../../../admin/api/format-findings';
import { findControlTarget } from '../../../admin/api/target';
import { KindCluster, type ClusterRecord } from '../../../testing/kind/cluster';
import { DEFAULT_CONFIG } from '../../../testing/kind/config-file';
import { planCluster } from '../../../testing/kind/plan';
import { serverEnvironment } from '../../../testing/kind/server-environment';
import type { FindingFlags } from '../../flags/finding-flags';
import { withPullVariable } from '../../flags/pull-variable';
import { fetchFindings, isFailure, needsFindings } from '../findings/findings';
import { startDetached } from '../up/detach';
import { printError, printErrorLines } from '../../output/print';
import { withApiFlags } from './api-flags';
import { exportKubeconfig, type Call } from './call';
import { loadFromTool } from './load';

/** A server that hangs must not hold up its deletion. */
const FINDINGS_TIMEOUT_MS = 5_000;
const FAILED = 'the cluster is deleted, but its findings fail the run (--fail-on-findings)';
const LOST = 'lost its server before its deletion, and with it its findings.';

/** Resolves when the Nodes are Ready, so `--wait` has nothing to wait for. */
export async function createCluster(call: Call): Promise<void> {
  try {
    const record = await recordOf(call);
    const cluster = new KindCluster(record.name);
    if ((await cluster.state()) === 'ended') {
      // Not through `say`: `--quiet` must not hide that findings were lost.
      printError(`keelson: warning: The previous cluster "${cluster.name}" ${LOST}`);
    }
    await cluster.create(record, () => start({ ...call, cluster }));
  } catch (cause) {
    throw new CommandError(`failed to create cluster: ${(cause as Error).message}`, { cause });
  }
}

async function recordOf({ flags, settings, kubeconfig }: Call): Promise<ClusterRecord> {
  const { config, name, image } = flags;
  const read = async (file: string): Promise<string> =>
    decodeTextFile(await (file === '-' ? buffer(process.stdin) : readFile(file)));
  const text = config === undefined ? DEFAULT_CONFIG : await read(config);
  const ips = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.map((each) => each.address),
  );
  const plan = withApiFlags(planCluster(text, { ...settings, name, image }, ips));
  const { cwd = '/' } = settings;
  const server = withPullVariable({ ...settings, ...plan.server });
  return { ...plan, server, cwd, kubeconfigs: kubeconfig.files };
}

async function start(call: Call): Promise<void> {
  const { cluster, flags, settings, say } = call;
  say(`Creating cluster "${cluster.name}" ...`);
  for (const warning of cluster.record.warnings) say(`keelson: warning: ${warning}`);
  try {
    const show = (line: string): void => say(`keelson: ${line}`);
    const caller = { cwd: process.cwd(), env: process.env };
    const setting = serverEnvironment(caller, cluster.record.server.pull === true);
    await startDetached(cluster.paths.root, ['kind-server', cluster.name], show, setting);
    for (const image of settings.preload ?? []) await loadFromTool(call, image);
    await exportKubeconfig(call);
  } catch (error) {
    const log = join(cluster.paths.logs, 'up.log');
    if (describeFailure(error).includes(log)) say(await readFile(log, 'utf8'));
    if (!flags.retain) await cluster.discard();
    throw error;
  }
  const file = flags.kubeconfig ? ` --kubeconfig ${quoteForShell(flags.kubeconfig)}` : '';
  say(
    `You can now use your cluster with:\n\nkubectl cluster-info --context ${cluster.context}${file}`,
  );
}

/** A cluster that does not exist is no error. */
export async function deleteCluster(call: Call): Promise<void> {
  call.say(`Deleting cluster "${call.cluster.name}" ...`);
  if (await remove(call)) throw new CommandError(FAILED);
}

export async function deleteClusters(call: Call): Promise<void> {
  const { flags, operands, say } = call;
  if (!flags.all && operands.length === 0) throw new CommandError('no cluster names provided');
  const clusters = flags.all ? KindCluster.list() : operands.map((name) => new KindCluster(name));
  let hasFailed = false;
  for (const cluster of clusters) if (await remove({ ...call, cluster })) hasFailed = true;
  say(`Deleted clusters: ${goList(clusters.map(({ name }) => name))}`);
  if (hasFailed) throw new CommandError(FAILED);
}

/**
 * A suite deletes its cluster last, so this is where it learns what the server saw. Resolves with
 * whether that fails the run.
 */
async function remove({ cluster, kubeconfig, settings, say }: Call): Promise<boolean> {
  const nodes = await cluster.nodeNames();
  const { text = '', hasFailed = false } = await findingsOf(cluster, settings);
  // `--quiet` must not hide why the run fails.
  if (hasFailed) printErrorLines(`keelson: findings\n\n${text}\n`);
  else if (text !== '') say(`keelson: findings\n\n${text}\n`);
  for (const note of await cluster.delete()) say(`keelson: ${note}`);
  if (nodes.length > 0) say(`Deleted nodes: ${goList(nodes)}`);
  await kubeconfig.remove(cluster.context);
  return hasFailed;
}

async function findingsOf(
  cluster: KindCluster,
  flags: FindingFlags,
): Promise<{ text?: string; hasFailed?: boolean }> {
  const state = await cluster.state();
  if (state === 'absent') return {};
  try {
    if (state === 'ended') throw new CommandError(`The cluster "${cluster.name}" ${LOST}`);
    const target = findControlTarget({ dataDir: cluster.paths.root });
    const options = { ...flags, acrossResets: true, idleTimeoutMs: FINDINGS_TIMEOUT_MS };
    const page = await fetchFindings(target, options);
    return { text: formatFindings(page), hasFailed: isFailure(page, flags) };
  } catch (error) {
    return { text: describeFailure(error), hasFailed: needsFindings(flags) };
  }
}

function goList(names: readonly string[]): string {
  return `[${names.map((name) => `"${name}"`).join(' ')}]`;
}
