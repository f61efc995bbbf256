/**
 * The processes of one container, in the namespaces of its Pod:
 *
 *     nsenter                  exits with the command's code
 *      └─ sh, then bwrap       the shell mounts a loaded image
 *          └─ bwrap            only as process 1 for a mapped command, which may not expect that role
 *              └─ the command  receives the signals
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { ContainerStartError } from '../../../workloads';
import { openOutputPipe } from '../../command/output-pipe';
import { listProcesses, readProc } from '../../command/process-table';
import { sendSignal } from '../../command/process-tree';
import { exitCodeOf, type CommandExit } from '../../command/start-command';
import type { Container, Started } from '../level';

/** How to start a container. */
export interface ProcessPlan {
  /** The words up to and with bubblewrap's path. */
  readonly launcher: readonly string[];
  /** Of the launcher. */
  readonly env: Readonly<Record<string, string>>;
  /** Of bubblewrap. */
  readonly options: readonly string[];
  /** Those that the options name, from {@link FIRST_DESCRIPTOR} on. */
  readonly descriptors: readonly number[];
  readonly command: readonly string[];
  readonly hasInit: boolean;
}

/** Descriptor 3 carries bubblewrap's options, and 4 its status. */
export const FIRST_DESCRIPTOR = 5;
const POLL_MS = 5;
/** In a shared PID namespace, a daemon may outlive its container and hold the output open. */
const DRAIN_TIMEOUT_MS = 1000;

/** Resolves once the command runs or has exited. */
export async function startContainer(
  plan: ProcessPlan,
  container: Container,
): Promise<Pick<Started, 'command' | 'pid'>> {
  const { child, reader } = await spawnLauncher(plan, container);
  // Until the command runs, any output is a complaint of the launcher.
  let early: Buffer[] | undefined = [];
  for (const stream of [reader.stdout, reader.stderr]) {
    stream?.on('data', (chunk: Buffer) => (early ? early.push(chunk) : container.onOutput(chunk)));
  }
  const [input, status] = child.stdio.slice(3) as [Duplex, Duplex];
  // Through a pipe, because any user can read a command line, and variables may hold Secrets.
  input.on('error', () => undefined).end(plan.options.map((each) => `${each}\0`).join(''));
  let report = '';
  status.on('data', (chunk: Buffer) => (report += chunk.toString()));
  const reported = once(status, 'close');
  const command = commandOf(child, reader);
  await Promise.race([once(status, 'data'), reported]);
  const pid = await findProgram(command, plan.hasInit ? 3 : 2);
  if (pid === undefined) {
    await reported;
    await command.kill();
    // bubblewrap reports an exit code only for a command that it could execute.
    if (!report.includes('"exit-code"')) throw startError(Buffer.concat(early).toString());
  }
  for (const chunk of early) container.onOutput(chunk);
  early = undefined;
  return { command, pid };
}

async function spawnLauncher(
  { launcher, command, env, descriptors }: ProcessPlan,
  { folder }: Container,
): Promise<{ readonly child: ChildProcess; readonly reader: ChildProcess }> {
  const [program, ...words] = [...launcher, '--args', '3', '--json-status-fd', '4', '--'];
  const pipe = await openOutputPipe(join(folder, 'output'));
  const output = pipe?.descriptor ?? 'pipe';
  try {
    const child = spawn(program, [...words, ...command], {
      cwd: '/',
      env,
      detached: true,
      stdio: ['ignore', output, output, 'pipe', 'pipe', ...descriptors],
    });
    await once(child, 'spawn');
    return { child, reader: pipe?.reader ?? child };
  } catch (error) {
    const isTooLong = (error as NodeJS.ErrnoException).code === 'E2BIG';
    throw isTooLong ? startError('argument list too long') : error;
  } finally {
    if (pipe !== undefined) closeSync(pipe.descriptor);
  }
}

function commandOf(child: ChildProcess, reader: ChildProcess): Started['command'] {
  const pid = child.pid as number;
  const drained = once(reader, 'close');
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
      reader.kill('SIGKILL');
      if (reader !== child) await drained;
      for (const stream of child.stdio) stream?.destroy();
    },
  };
}

/** A process and its descendants, by generation and then by age. */
function familyOf(root: number): readonly number[] {
  const all = [...listProcesses()].sort((a, b) => a.startTime - b.startTime || a.pid - b.pid);
  const family = [root];
  for (const pid of family) for (const each of all) if (each.parent === pid) family.push(each.pid);
  return family;
}

/** The command's id, once it has replaced bubblewrap's child. Undefined if that has exited. */
async function findProgram(
  command: Started['command'],
  depth: number,
): Promise<number | undefined> {
  const exited = command.exited.then(() => true);
  let family: readonly number[] = [];
  while (!(await Promise.race([exited, sleep(POLL_MS, false)]))) {
    if (family.length <= depth) family = command.processIds();
    const [own, launcher] = [depth, 1].map((index) => readProc(`${family[index] ?? 0}/cmdline`));
    if (own !== '' && launcher !== '' && own !== launcher) return family[depth];
  }
  return undefined;
}

function startError(complaint: string): Error {
  return new ContainerStartError(`The container could not be started: ${complaint.trim()}`);
}
