/** `keelson up --memory`: serves from this process until a signal stops it. */
import { existsSync } from 'node:fs';
import { resolve as resolvePath } from 'node:path';
import { SETTINGS_FILE } from '../../../setup/data-dir/settings-file';
import { buffer } from 'node:stream/consumers';
import { decodeTextFile } from '../../../base/encoding/text-file';
import { CommandError } from '../../../base/failure';
import { droppedLine, LineWriter, RealClock, StderrLogger, systemRandom } from '../../../base/node';
import { packageVersion } from '../../../base/node/package-info';
import { providerWarnings } from '../../../supervisor/login-warnings';
import { ManifestText } from '../../../testing/manifests/manifest';
import type { ManifestSource } from '../../../testing/manifests/read-manifests';
import { throttleWarnings } from '../../../base/node/log/throttled-logger';
import {
  startMemoryCluster,
  type MemoryClusterOptions,
} from '../../../testing/memory/memory-cluster';
import type { ImageOptions, LogOptions } from '../../../setup/settings/options';
import type { ServiceContext } from '../../../runtime/service';
import { serverOutput } from '../../output/server-output';
import { workloadsLine } from '../../output/workloads';
import { quoteForShell } from '../../../base/encoding/shell';
import { isDetached, reportStart } from './detach';
import { imagesLine, imagesOf } from './images';
import { onStopRequest, stopHint, type StopFlags } from './stopping';

const FLUSH_TIMEOUT_MS = 1_000;

/** Prints the banner on standard output, and logs to standard error. */
export async function serveFromMemory(
  flags: MemoryClusterOptions & ImageOptions & StopFlags,
): Promise<void> {
  const manifests = await withStandardInput(flags.manifests ?? []);
  const images = await imagesOf(flags);
  const { context, flush } = loggingContext(flags);
  const out = serverOutput((count) => droppedLine(flags.logFormat, count));
  let outlivesParent = false;
  const stopRequested = new Promise<void>((resolve) =>
    onStopRequest(flags, resolve, () => outlivesParent),
  );
  const server = await startMemoryCluster(
    { ...flags, manifests, podRuntime: images?.open },
    context,
  ).catch(async (error: unknown) => {
    await flush();
    throw error;
  });
  try {
    const settings = resolvePath(flags.dataDir, SETTINGS_FILE);
    const warnings = await providerWarnings(flags);
    for (const line of [
      `keelson ${packageVersion()}: in memory, process ${process.pid}`,
      `Ready in ${process.uptime().toFixed(1)} s. Kubernetes API: ${server.url}`,
      ...warnings,
      ...(existsSync(settings) ? [`WARNING: --memory ignores ${settings}. Pass its flags.`] : []),
      images === undefined ? workloadsLine(flags) : imagesLine(images),
      `${stopHint(flags.dataDir)} to stop; data is not kept. For kubectl:`,
      `export KUBECONFIG=${quoteForShell(server.kubeconfig)}`,
    ]) {
      out.write(line);
      reportStart({ kind: 'line', line });
    }
    outlivesParent = isDetached();
    reportStart({ kind: 'ready' });
    await Promise.race([stopRequested, server.ended]);
  } finally {
    await server.close();
    for (const line of images?.unused() ?? []) context.logger.warn(line);
    out.write('stopped');
    await Promise.all([out.flush(FLUSH_TIMEOUT_MS), flush()]);
  }
}

/** The context of a server that logs to standard error. Call `flush` before the process ends. */
export function loggingContext({ logLevel: level, logFormat: format }: LogOptions): {
  readonly context: ServiceContext;
  readonly flush: () => Promise<unknown>;
} {
  const clock = new RealClock();
  const writer = new LineWriter({ fd: 2, describeDropped: (count) => droppedLine(format, count) });
  const stderr = new StderrLogger({ writer, level, format, wallMs: () => clock.wallMs() });
  const logger = throttleWarnings(stderr, clock, { level });
  return {
    context: {
      clock,
      logger,
      random: systemRandom().random,
      hint: (text) => logger.info(`hint: ${text}`),
    },
    flush: () => {
      logger.close();
      return writer.flush(FLUSH_TIMEOUT_MS);
    },
  };
}

/** Replaces `-` with the text of standard input. */
export async function withStandardInput(
  sources: readonly ManifestSource[],
): Promise<readonly ManifestSource[]> {
  if (!sources.includes('-')) return sources;
  try {
    const input = new ManifestText('standard input', decodeTextFile(await buffer(process.stdin)));
    return [...new Set(sources)].map((source) => (source === '-' ? input : source));
  } catch (cause) {
    throw new CommandError(
      `Cannot read manifests from standard input: ${(cause as Error).message}`,
    );
  }
}
