/**
 * `keelson run`: an in-memory server around one command. The server runs in this process, so it
 * cannot outlive it. Standard output belongs to the command.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { describeFailure } from '../../../base/failure';
import { outsideOfPod } from '../../../testing/command/environment';
import { CommandStartError, startCommand } from '../../../testing/command/start-command';
import type { ControlTarget } from '../../../setup/kubeconfig/control-target';
import { formatFindings } from '../../../admin/api/format-findings';
import { findControlTarget } from '../../../admin/api/target';
import {
  startMemoryCluster,
  type MemoryCluster,
  type MemoryClusterOptions,
} from '../../../testing/memory/memory-cluster';
import { DATA_DIR_VARIABLE } from '../../../setup/settings/cluster-settings';
import type { ImageOptions } from '../../../setup/settings/options';
import type { FindingFlags } from '../../flags/finding-flags';
import { reportFailure } from '../../output/failure';
import { fetchFindings, isFailure, needsFindings, warnIfUnfindable } from '../findings/findings';
import { imagesLine, imagesOf } from '../up/images';
import { loggingContext, withStandardInput } from '../up/memory';
import { printError, printErrorLines } from '../../output/print';
import { SignalRelay } from './signal-relay';

export interface RunFlags
  extends
    Omit<MemoryClusterOptions, 'dataDir' | 'apiservers' | 'restart'>,
    ImageOptions,
    FindingFlags {
  readonly dataDir?: string;
}

interface Run {
  readonly words: readonly string[];
  readonly flags: RunFlags;
  readonly dataDir: string;
  readonly relay: SignalRelay;
}

const FALSE_PASS_CAUSE = 'to allow a false-pass, pass --fail-on-findings=none';

/** Sets the exit code. */
export async function runRun(words: readonly string[], flags: RunFlags): Promise<void> {
  const manifests = await withStandardInput(flags.manifests ?? []);
  const relay = new SignalRelay({ sharesTerminal: isatty(0) });
  const dataDir = resolve(flags.dataDir ?? mkdtempSync(join(tmpdir(), 'keelson-run-')));
  const { context, flush } = loggingContext(flags);
  let server: MemoryCluster | undefined;
  try {
    const options = { ...flags, dataDir, manifests, apiservers: 1, restart: false };
    const images = await imagesOf(options);
    server = await startMemoryCluster({ ...options, podRuntime: images?.open }, context);
    if (images !== undefined) printError(`keelson: ${imagesLine(images)}`);
    process.exitCode =
      relay.earlyExitCode ?? (await runAgainst(server, { words, flags, dataDir, relay }));
    for (const line of images?.unused() ?? []) printError(`keelson: ${line}`);
    if (process.exitCode === 0 && images?.hasMissedTag() === true && failsOnFalsePass(flags)) {
      printError('keelson: So the run fails. Correct the tag, or pass --unknown-images simulate.');
      process.exitCode = 1;
    }
  } catch (error) {
    if (!(error instanceof CommandStartError)) throw error;
    reportFailure(error);
    process.exitCode = error.exitCode;
  } finally {
    await server?.close();
    if (flags.dataDir === undefined) rmSync(dataDir, { recursive: true, force: true });
    await flush();
  }
}

function failsOnFalsePass({ failOnFindings = true }: RunFlags): boolean {
  return failOnFindings === true || failOnFindings.includes('false-pass');
}

/** Resolves with the exit code, once all processes of the command have ended. */
async function runAgainst(server: MemoryCluster, run: Run): Promise<number> {
  const { words, flags, dataDir, relay } = run;
  const { kubeconfig } = server;
  // Read now, because the command may edit the file.
  const target = findControlTarget({ dataDir, kubeconfig, context: 'keelson' });
  const command = await startCommand(words, {
    env: environmentOf(kubeconfig, dataDir),
    sharesTerminal: relay.sharesTerminal,
    ...(flags.dataDir === undefined && { temporaryDirectory: dataDir }),
  });
  relay.attach(command);
  try {
    await Promise.race([command.exited, server.ended]);
  } finally {
    await command.stop();
  }
  const { code } = await command.exited;
  const hasFailed = await reportFindings(target, flags, code);
  return code === 0 && hasFailed ? 1 : code;
}

function environmentOf(kubeconfig: string, dataDir: string): NodeJS.ProcessEnv {
  return { ...outsideOfPod(process.env), KUBECONFIG: kubeconfig, [DATA_DIR_VARIABLE]: dataDir };
}

/** Prints the findings of the whole run, and resolves with whether they fail it. */
async function reportFindings(
  target: ControlTarget,
  flags: RunFlags,
  code: number,
): Promise<boolean> {
  try {
    const all = await fetchFindings(target, { ...flags, acrossResets: true }, code !== 0);
    await warnIfUnfindable(target, flags);
    const hasFailed = isFailure(all, { failOnFindings: flags.failOnFindings ?? ['false-pass'] });
    // A run that passes may have left a Pod failing on purpose.
    const isShown = (kind: string): boolean => kind !== 'not-ready' || code !== 0 || hasFailed;
    const workloads = (all.workloads ?? []).filter(({ kind }) => isShown(kind));
    const page = { ...all, workloads, truncated: all.truncated.filter(isShown) };
    const count = page.items.length + workloads.length + (page.differences?.length ?? 0);
    if (count === 0) return false;
    const heading = `${count} ${count === 1 ? 'finding' : 'findings'}`;
    const cause = flags.failOnFindings === undefined ? FALSE_PASS_CAUSE : '--fail-on-findings';
    const effect = hasFailed ? `, so the run fails (${cause})` : '';
    printErrorLines(`\nkeelson: ${heading}${effect}\n\n${formatFindings(page)}`);
    return hasFailed;
  } catch (error) {
    printError(`keelson: Cannot read the findings: ${describeFailure(error)}`);
    return needsFindings(flags);
  }
}
