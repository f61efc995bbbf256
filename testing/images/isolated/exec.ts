/** A container's further process, with the user, capabilities, variables and files of its first. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { spawn } from '../../../base/node/process/child-process';
import type { ClientStreams, TerminalSize } from '../../../apiserver/workbench-surface';
import { onAbort } from '../../../base/async/abortable';
import { withoutInherited } from '../../../base/node/process/inherited-descriptors';
import { MissingProgramError, type ExecSupervisor } from '../../../workloads';
import { familyOf } from '../../command/process-table';
import { sendSignal } from '../../command/process-tree';
import { exitCodeOf } from '../../command/start-command';
import { PROCESS_WORDS, sendOptions, type ProcessPlan } from './container-process';
import { podWords, type Bubblewrap } from './pod-namespaces';
import { WITH_UMASK } from './recipe';
import {
  asJob,
  hasScript,
  hasShell,
  NO_TERMINAL,
  onTerminal,
  resizer,
  TERMINAL_OPTIONS,
} from './terminal';

/** The running container in which a command is executed. */
export interface ExecTarget {
  readonly plan: ProcessPlan;
  readonly programs: Bubblewrap;
  /** The words that enter the Pod's network. */
  readonly network: readonly string[];
  /** A process in its stage. */
  readonly stagePid: number;
  readonly pid: number;
  /** Aborts when it has exited. */
  readonly signal: AbortSignal;
}

/**
 * Node.js gives a child sockets, on which `/dev/stdin` and its siblings cannot be opened, so each
 * stream goes through a pipe. The status ends with a mark, as the first `cat` outlives the command.
 */
const WITH_PIPES = 'cat | { { "$@" 2>&1 >&9 9>&-; echo end >&4; } | cat >&2; } 9>&1 | cat';
const STOPPED = 'cannot exec in a stopped container';
const COMPLAINT_LENGTH_MAX = 1024;
/** How long a hook's daemon, or a container's last output, may keep the streams open. */
const DRAIN_MS = 1000;
/** A client sends its terminal's size just after the handshake, if it has one. */
const FIRST_SIZE_MS_MAX = 100;

/** See `ContainerEntry.exec`. */
export async function execIn(
  target: ExecTarget,
  command: readonly string[],
  client: ClientStreams,
  supervisor?: ExecSupervisor,
): Promise<number> {
  const child = await launch(target, await wordsOf(target, command, client));
  const { plan, programs } = target;
  const [options, status] = child.stdio.slice(3) as [Duplex, Duplex];
  const terminal = client.onResize ? TERMINAL_OPTIONS : [];
  sendOptions(options, [...namespaceOptions(plan), ...terminal, ...processOptions(plan)]);
  // Not nsenter itself: it must collect its child, or the Pod's PID namespace could not end.
  const family = (): readonly number[] =>
    (child.exitCode ?? child.signalCode) === null ? familyOf(child.pid as number).slice(1) : [];
  const end = (): void => family().forEach((pid) => sendSignal(pid, 'SIGKILL'));
  const releases = [
    onAbort(plan.hasOwnPids ? undefined : target.signal, end),
    onAbort(client.onResize && client.signal, end),
    connect(child, client),
  ];
  const closed = once(child, 'close').finally(() => releases.forEach((release) => release()));
  let complaint = '';
  (client.onResize ? child.stdout : child.stderr).on('data', (chunk: Buffer) => {
    if (complaint.length < COMPLAINT_LENGTH_MAX) complaint += chunk.toString();
  });
  let keepAlive = (): void => undefined;
  const code = await exitCodeIn(status, () => {
    keepAlive = onAbort(supervisor?.signal, end);
    supervisor?.onStart?.();
    client.onResize?.(resizer(() => family()[1], programs));
  });
  keepAlive();
  child.stdin.destroy();
  await Promise.race(supervisor ? [closed, sleep(DRAIN_MS, undefined, { ref: false })] : [closed]);
  if (code !== undefined) return code;
  if (child.signalCode !== null) return exitCodeOf(child.signalCode);
  if (target.signal.aborted) throw new Error(STOPPED);
  throw startError(command[0] ?? '', complaint);
}

/** The namespaces to join. bubblewrap has the host's files, so it must be no container's peer. */
function namespaceOptions({ asUser, hasOwnPids }: ProcessPlan): readonly string[] {
  const pids = hasOwnPids ? ['--pidns', '6'] : [];
  if (asUser !== undefined) return [...pids, '--userns', '7', '--userns2', '8'];
  return hasOwnPids ? [...pids, '--userns', '7'] : ['--unshare-user'];
}

/**
 * To join a PID namespace, bubblewrap forks and lets the parent exit. On a busy machine that can be
 * so late that `--die-with-parent` would kill the command. The namespace's end does so anyway.
 */
function processOptions({ processOptions: options, hasOwnPids }: ProcessPlan): readonly string[] {
  const at = options.indexOf('--die-with-parent');
  return options.filter((_, index) => !hasOwnPids || index !== at);
}

async function wordsOf(
  { plan, programs, pid }: ExecTarget,
  command: readonly string[],
  { onResize }: ClientStreams,
): Promise<readonly string[]> {
  if (command.length === 0) throw new Error('args must not be empty');
  if (command.some((word) => word.includes('\0'))) throw new Error('an argument has a NUL byte');
  const bwrap = [...(plan.asUser?.words ?? []), programs.bwrap, ...PROCESS_WORDS];
  if (onResize === undefined) return ['/bin/sh', '-c', WITH_PIPES, 'sh', ...bwrap, ...command];
  if (!hasScript(programs)) throw new Error(NO_TERMINAL);
  const size = await Promise.race([
    new Promise<TerminalSize>(onResize),
    sleep(FIRST_SIZE_MS_MAX, undefined),
  ]);
  return onTerminal([...bwrap, ...(hasShell(pid) ? asJob(command) : command)], size);
}

/** Descriptors 3 to 5 are as for the container's first process; the rest are its namespaces. */
async function launch(
  { plan, programs, network, stagePid, pid, signal }: ExecTarget,
  words: readonly string[],
): Promise<ChildProcessWithoutNullStreams> {
  if (signal.aborted) throw new Error(STOPPED);
  const namespaces = ['--mount', '--ipc', '--pid', `--uts=/proc/${pid}/ns/uts`];
  const [program = '', ...args] = [
    ...network,
    ...podWords(programs, stagePid, namespaces),
    ...WITH_UMASK,
    ...words,
  ];
  const descriptors: number[] = [];
  let child;
  try {
    const paths = [plan.filterPath ?? '/dev/null', `/proc/${pid}/ns/pid`];
    if (plan.asUser === undefined) paths.push(`/proc/${pid}/ns/user`);
    for (const path of paths) descriptors.push(openSync(path, 'r'));
    const passed = [...descriptors, ...(plan.asUser?.descriptors ?? [])];
    child = withoutInherited([...Array<'pipe'>(5).fill('pipe'), ...passed], (stdio) =>
      spawn(program, args, { cwd: '/', env: plan.env, detached: true, stdio }),
    );
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ENOENT' ? new Error(STOPPED) : error;
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
  await once(child, 'spawn');
  return child as ChildProcessWithoutNullStreams;
}

/** A command whose client has left finds its input ended, and its output closed. */
function connect(child: ChildProcessWithoutNullStreams, client: ClientStreams): () => void {
  const { stdin, onResize, signal } = client;
  child.stdin.on('error', () => undefined).once('close', () => stdin?.unpipe().resume());
  if (stdin !== undefined) stdin.once('close', () => child.stdin.end()).pipe(child.stdin);
  else if (onResize === undefined) child.stdin.end();
  const outputs = [
    [child.stdout, client.stdout],
    [child.stderr, onResize ? client.stdout : client.stderr],
  ] as const;
  for (const [own, wanted] of outputs) {
    own.on('error', () => undefined);
    if (wanted === undefined) own.resume();
    else own.pipe(wanted, { end: false }).once('close', () => own.destroy());
  }
  return onAbort(signal, () => outputs.forEach(([own]) => own.destroy()));
}

/** bubblewrap reports an exit code only for a command that it could execute. */
function exitCodeIn(status: Duplex, onStart: () => void): Promise<number | undefined> {
  let report = '';
  return new Promise((resolve) => {
    status.once('data', onStart).once('close', () => resolve(undefined));
    status.on('data', (chunk: Buffer) => {
      report += chunk.toString();
      const code = /"exit-code": *(\d+) /.exec(report)?.[1];
      if (code !== undefined) resolve(Number(code));
      else if (report.endsWith('end\n')) resolve(undefined);
    });
  });
}

/** In the words of runc, which suites and `kubectl cp` users know. */
function startError(program: string, complaint: string): Error {
  const cause = /execvp .*: (.*)/.exec(complaint)?.[1]?.toLowerCase();
  const failure = 'unable to start container process';
  if (cause === undefined) return new Error(`${failure}: ${complaint.trim()}`);
  const isOffPath = cause.startsWith('no such file') && !program.includes('/');
  const why = isOffPath ? 'executable file not found in $PATH' : cause;
  return new MissingProgramError(`${failure}: exec: ${JSON.stringify(program)}: ${why}`);
}
