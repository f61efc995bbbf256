/**
 * The processes of one container, in the namespaces of its Pod:
 *
 *     nsenter                      exits with the command's code
 *      └─ sh, then bwrap           the shell mounts a loaded image; bwrap builds the stage
 *          └─ bwrap                below `script`, if the container has a terminal
 *              └─ bwrap            process 1 for a mapped command, which may not expect that role
 *                  └─ the command  receives the signals
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import type { Duplex, Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { spawn } from '../../../base/node/process/child-process';
import { withoutInherited } from '../../../base/node/process/inherited-descriptors';
import { ContainerStartError } from '../../../workloads';
import { familyOf, readProc } from '../../command/process-table';
import { sendSignal } from '../../command/process-tree';
import { exitCodeOf, type CommandExit } from '../../command/start-command';
import type { Container, Started } from '../level';
import type { ConsoleParts } from './console';
import { openStdio, type ContainerStdio } from './container-stdio';

/** How to start a container. */
export interface ProcessPlan {
  /** The launcher's command line, up to and including the container's command. */
  readonly words: readonly string[];
  /** The launcher's environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Bubblewrap's options: for the stage, for the first process alone, and for each process. */
  readonly stageOptions: readonly string[];
  readonly firstOptions: readonly string[];
  readonly processOptions: readonly string[];
  /** With real users: the words before bubblewrap in the stage, and its two user namespaces. */
  readonly asUser:
    { readonly words: readonly string[]; readonly descriptors: readonly number[] } | undefined;
  /** The seccomp filter. */
  readonly filterPath: string | undefined;
  /** The descriptors that the stage's options name, from {@link FIRST_DESCRIPTOR} on. */
  readonly descriptors: readonly number[];
  readonly hasOwnPids: boolean;
  readonly hasInit: boolean;
  readonly hasTerminal: boolean;
}

/** A container's first process. */
export interface FirstProcess extends Pick<Started, 'command' | 'pid'> {
  /** A process in its stage. */
  readonly stagePid: number | undefined;
  readonly streams: Pick<ConsoleParts, 'stdin' | 'stdout' | 'stderr'>;
}

/** Descriptor 3 carries a process's options, 4 its status, 5 its filter, and 6 the stage's. */
export const FIRST_DESCRIPTOR = 7;
/** The words between bubblewrap's path and a command. */
export const PROCESS_WORDS: readonly string[] = ['--args', '3', '--json-status-fd', '4', '--'];
const POLL_MS = 5;
/**
 * The wait for the end of the output, which another container of the Pod may hold open. It is long,
 * so that a busy server does not cut a log.
 */
const DRAIN_TIMEOUT_MS = 15_000;

/** Resolves once the command runs or has exited. */
export async function startContainer(
  plan: ProcessPlan,
  container: Container,
  killOrphans: (utsNamespace: string) => void,
): Promise<FirstProcess> {
  const stdio = await openStdio(container, plan.hasTerminal);
  const child = await spawnLauncher(plan, stdio);
  const [writer = child, reader = child, errorReader] = stdio.relays;
  const streams = {
    stdin: writer.stdin ?? undefined,
    stdout: reader.stdout as Readable,
    stderr: errorReader?.stdout ?? reader.stderr ?? undefined,
  };
  // Until the command runs, any output is a complaint of the launcher.
  let early: Buffer[] | undefined = [];
  for (const stream of [streams.stdout, streams.stderr]) {
    stream?.on('data', (chunk: Buffer) => (early ? early.push(chunk) : container.onOutput(chunk)));
  }
  const [input, status, , stage] = child.stdio.slice(3) as [Duplex, Duplex, null, Duplex];
  sendOptions(stage, plan.stageOptions);
  sendOptions(input, [...plan.firstOptions, ...plan.processOptions]);
  let report = '';
  status.on('data', (chunk: Buffer) => (report += chunk.toString()));
  const reported = once(status, 'close');
  const command = commandOf(child, [reader, errorReader ?? reader]);
  void command.exited.then(() => streams.stdin?.destroy());
  if (!plan.hasOwnPids) {
    void command.exited.then(() => killOrphans(/"uts-namespace": *(\d+)/.exec(report)?.[1] ?? ''));
  }
  await Promise.race([once(status, 'data'), reported]);
  const depth = 3 + Number(plan.hasInit) + Number(plan.hasTerminal);
  const { 2: stagePid, [depth]: pid } = await findProgram(command, depth);
  if (pid === undefined) {
    await reported;
    await command.kill();
    // bubblewrap reports an exit code only for a command that it could execute.
    if (!report.includes('"exit-code"')) throw startError(Buffer.concat(early).toString());
  }
  for (const chunk of early) container.onOutput(chunk);
  early = undefined;
  return { command, pid, stagePid, streams };
}

/** Pipes options to bubblewrap: they may hold Secrets, and any user can read a command line. */
export function sendOptions(pipe: Duplex, options: readonly string[]): void {
  pipe.on('error', () => undefined).resume();
  pipe.end(options.map((each) => `${each}\0`).join(''));
}

async function spawnLauncher(
  { words: [program = '', ...words], env, filterPath, descriptors }: ProcessPlan,
  { stdio, relays, close }: ContainerStdio,
): Promise<ChildProcess> {
  const filter = filterPath === undefined ? 'ignore' : openSync(filterPath, 'r');
  try {
    const child = withoutInherited(
      [...stdio, 'pipe', 'pipe', filter, 'pipe', ...descriptors] as const,
      (all) => spawn(program, words, { cwd: '/', env, detached: true, stdio: all }),
    );
    await once(child, 'spawn');
    return child;
  } catch (error) {
    for (const relay of relays) relay?.kill();
    const isTooLong = (error as NodeJS.ErrnoException).code === 'E2BIG';
    throw isTooLong ? startError('argument list too long') : error;
  } finally {
    close();
    if (filter !== 'ignore') closeSync(filter);
  }
}

function commandOf(child: ChildProcess, readers: readonly ChildProcess[]): Started['command'] {
  const pid = child.pid as number;
  const drained = Promise.all(readers.map((reader) => once(reader, 'close')));
  let hasExited = false;
  const exited = new Promise<CommandExit>((resolve) => {
    child.once('exit', (code, signal) => {
      hasExited = true;
      // Without a PID namespace of its own, this is what ends the command's children.
      sendSignal(-pid, 'SIGKILL');
      resolve({ code: signal === null ? (code ?? 0) : exitCodeOf(signal) });
    });
  });
  return {
    exited,
    processIds: () => (hasExited ? [] : familyOf(pid)),
    kill: async () => {
      if (!hasExited) sendSignal(-pid, 'SIGKILL');
      await Promise.race([drained, sleep(DRAIN_TIMEOUT_MS, undefined, { ref: false })]);
      for (const reader of readers) reader.kill('SIGKILL');
      if (!readers.includes(child)) await drained;
      for (const stream of child.stdio) stream?.destroy();
    },
  };
}

/** The ids down to the command's, once it has replaced bubblewrap's child; none after its exit. */
async function findProgram(command: Started['command'], depth: number): Promise<readonly number[]> {
  const exited = command.exited.then(() => true);
  let family: readonly number[] = [];
  while (!(await Promise.race([exited, sleep(POLL_MS, false)]))) {
    if (family.length <= depth) family = command.processIds();
    const [own, launcher] = [depth, depth - 1].map((index) =>
      readProc(`${family[index] ?? 0}/cmdline`),
    );
    if (own !== '' && launcher !== '' && own !== launcher) return family;
  }
  return [];
}

function startError(complaint: string): Error {
  return new ContainerStartError(`The container could not be started: ${complaint.trim()}`);
}
