/** `keelson up`: runs a supervised cluster until a signal stops it. */
import { CommandError, describeFailure } from '../../../base/failure';
import { serverArguments } from '../../../base/node/process/inheritance';
import { packageVersion } from '../../../base/node/package-info';
import { apiFileSummary } from '../../../supervisor/api-file-summary';
import type { ClusterInfo } from '../../../supervisor/cluster';
import { providerWarnings } from '../../../supervisor/login-warnings';
import type { ClusterOptions } from '../../../setup/settings/cluster-options';
import { checkProcessOptions } from '../../../supervisor/preparation';
import { prepareCluster } from '../../../supervisor/start-cluster';
import { undecodableObjects } from '../../../admin/api/undecodable';
import type { MemoryClusterOptions } from '../../../testing/memory/memory-cluster';
import type { ImageOptions } from '../../../setup/settings/options';
import { runsImages } from '../../../setup/settings/settings';
import { quoteForShell } from '../../../base/encoding/shell';
import { planSettings, type SettingsPlan } from '../../flags/remembered/plan-settings';
import { STORABLE } from '../../flags/remembered/rules';
import { exitAtOnce, hasHungFileCall } from '../../hung-exit';
import { serverOutput } from '../../output/server-output';
import { undecodableLines } from '../../output/undecodable';
import { workloadsLine } from '../../output/workloads';
import { isDetached, reportStart, startDetached } from './detach';
import { onStopRequest, stopHint, type StopFlags } from './stopping';

const FLUSH_TIMEOUT_MS = 1_000;

export interface UpFlags extends MemoryClusterOptions, ImageOptions, StopFlags {
  readonly detach?: boolean;
  readonly memory?: boolean;
}

/** Runs the cluster in this process, or with `--detach` in a background process. */
export async function runUp(flags: UpFlags, isGiven: (name: string) => boolean): Promise<void> {
  if (flags.manifests !== undefined && flags.memory !== true) {
    throw new CommandError(
      '--manifests requires --memory. Use kubectl apply on a durable cluster.',
    );
  }
  if ((runsImages(flags) || flags.imageLevel !== undefined) && flags.memory !== true) {
    throw new CommandError(
      '--image requires --memory: a durable cluster runs no processes for Pods.',
    );
  }
  if (flags.exitOnStdinClose === true && flags.manifests?.includes('-') === true) {
    throw new CommandError('--manifests - cannot be used with --exit-on-stdin-close. Use a file.');
  }
  const plan = (): SettingsPlan<UpFlags> => {
    const settings = planSettings(STORABLE.up, flags, isGiven);
    settings.check(checkProcessOptions);
    return settings;
  };
  if (flags.detach === true && !isDetached()) {
    // Wrong flags must not leave a directory with a log behind.
    if (flags.memory === true) checkProcessOptions(flags);
    else plan();
    return startDetached(flags.dataDir);
  }
  try {
    if (flags.memory !== true) await supervise(plan());
    else await (require('./memory') as typeof import('./memory')).serveFromMemory(flags);
  } catch (error) {
    reportStart({ kind: 'failed', message: describeFailure(error) });
    throw error;
  }
}

/** The first signal stops it gracefully; a second one kills its processes. */
async function supervise(settings: SettingsPlan<ClusterOptions & StopFlags>): Promise<void> {
  const flags = settings.options;
  const startMs = performance.now();
  const out = serverOutput((count) => `(${count} lines dropped: stdout is blocked)`);
  const log = (line: string): void => {
    out.write(line);
    reportStart({ kind: 'line', line });
  };
  const nodeArgs = serverArguments();
  const cluster = await prepareCluster(flags, { log, nodeArgs });
  const undoSettings = settings.remember(log);
  let signals = 0;
  let outlivesParent = false;
  const stopRequested = new Promise<undefined>((resolve) => {
    const stop = (): void => {
      signals += 1;
      if (signals === 1) out.write('stopping');
      else cluster.kill();
      resolve(undefined);
    };
    onStopRequest(flags, stop, () => outlivesParent);
  });
  try {
    const started = cluster.start().catch((error: unknown) => {
      undoSettings();
      throw error;
    });
    const info = await Promise.race([started, stopRequested, cluster.lost]);
    if (info === undefined) return;
    const elapsedMs = performance.now() - startMs;
    for (const line of banner(info, settings, elapsedMs, await warningsOf(info, flags))) log(line);
    outlivesParent = isDetached();
    reportStart({ kind: 'ready' });
    await Promise.race([stopRequested, cluster.lost]);
  } finally {
    await cluster
      .close()
      .then(() => signals > 0 && out.write('stopped'))
      .finally(() => out.flush(FLUSH_TIMEOUT_MS))
      // Not awaited, so that an error is printed and sets the exit code first.
      .finally(() => void exitIfHung());
  }
}

async function exitIfHung(): Promise<void> {
  if (await hasHungFileCall()) exitAtOnce(Number(process.exitCode ?? 0));
}

async function warningsOf({ api, dataDir }: ClusterInfo, flags: ClusterOptions): Promise<string[]> {
  if (api === undefined) return [];
  const [failures, ofProviders] = await Promise.all([
    undecodableObjects({ dataDir, kubeconfig: api.kubeconfig }),
    providerWarnings(flags),
  ]);
  return [
    ...undecodableLines(failures, { dataDir, isEtcd: flags.etcdServers !== undefined }),
    ...ofProviders,
  ];
}

function* banner(
  info: ClusterInfo,
  { options: flags, ...settings }: SettingsPlan<ClusterOptions>,
  elapsedMs: number,
  warnings: readonly string[],
): Generator<string> {
  const seconds = (elapsedMs / 1000).toFixed(1);
  const stop = stopHint(flags.dataDir);
  yield `keelson ${packageVersion()}: cluster ${info.clusterId} in ${info.dataDir}`;
  for (const { name, addresses, pid } of info.processes) {
    yield `  ${name.padEnd(12)} ${addresses.join(' ').padEnd(22)} process ${pid}`;
  }
  if (flags.etcdServers !== undefined) yield `  storage: etcd at ${flags.etcdServers.join(' ')}`;
  if (info.backups !== undefined) yield info.backups;
  yield* apiFileSummary(flags);
  yield* settings.summary;
  for (const line of settings.warnings) yield `WARNING: ${line}`;
  if (info.api === undefined) {
    yield `Ready in ${seconds} s, without an API server. ${stop} to stop.`;
    return;
  }
  const front = flags.apiservers > 1 ? ' (load balancer for all API servers)' : '';
  const caveat = warnings.length === 0 ? '' : ', with a warning';
  yield `Ready in ${seconds} s${caveat}. Kubernetes API: ${info.api.url}${front}`;
  yield* warnings;
  yield workloadsLine(flags);
  yield `${stop} to stop; data is kept. For kubectl:`;
  yield `export KUBECONFIG=${quoteForShell(info.api.kubeconfig)}`;
}
