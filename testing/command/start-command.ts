/** Starts a user's command so that none of its processes outlives this one. */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync } from 'node:fs';
import { constants } from 'node:os';
import { resolve as resolvePath } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { spawn } from '../../base/node/process/child-process';
import { CommandError } from '../../base/failure';
import { openPipe } from './output-pipe';
import { findProcess } from './process-table';
import { ProcessTree, sendSignal, type TreeRoot } from './process-tree';
import { startWatchdog, type Watchdog } from './watchdog';

export interface CommandOptions {
  /** The whole environment; that of this process by default. */
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Receives the output, and closes the input. By default all three streams are inherited. */
  readonly onOutput?: (text: string, stream: 'stdout' | 'stderr') => void;
  /**
   * Keeps the command in this process group, so that it has the terminal and gets its signals. By
   * default it leads a session of its own.
   */
  readonly sharesTerminal?: boolean;
  /** Removed along with the command's processes if this process is killed. */
  readonly temporaryDirectory?: string;
  /** The encoding of the output. Latin-1 keeps any bytes. */
  readonly encoding?: 'utf8' | 'latin1';
  /** With `onOutput`, an unused path. Both streams then go in order through one true pipe. */
  readonly outputPath?: string;
}

/** How the command's first process ended. */
export interface CommandExit {
  /** 128 plus the signal's number if a signal ended it, as in a shell. */
  readonly code: number;
  readonly signal?: NodeJS.Signals;
}

/** A command could not be started. */
export class CommandStartError extends CommandError {
  /** As in a shell: 127 if it was not found, otherwise 126. */
  readonly exitCode: number;

  constructor(exitCode: number, message: string) {
    super(message);
    this.exitCode = exitCode;
  }
}

const GRACE_MS = 5000;

/** A process that escaped from the tree may hold the output pipes open. */
const DRAIN_TIMEOUT_MS = 1000;

/** A started command. Call `stop` or `kill` even after it has exited: descendants may be left. */
export class RunningCommand {
  readonly pid: number;
  /** Never rejects. */
  readonly exited: Promise<CommandExit>;
  readonly #child: ChildProcess;
  /** Delivers the output. */
  readonly #reader: ChildProcess;
  readonly #isGroupLeader: boolean;
  readonly #tree: ProcessTree;
  readonly #closed: Promise<unknown>;
  readonly #watchdog: Watchdog;
  #hasEnded = false;

  constructor(child: ChildProcess, root: TreeRoot, watchdog: Watchdog, reader = child) {
    this.pid = root.pid;
    this.#child = child;
    this.#reader = reader;
    this.#isGroupLeader = root.isGroupLeader;
    this.#tree = new ProcessTree(root);
    this.#watchdog = watchdog;
    this.#closed = new Promise((resolve) => reader.once('close', resolve));
    this.exited = new Promise((resolve) => {
      child.once('exit', (code, signal) =>
        resolve(signal === null ? { code: code ?? 0 } : { code: exitCodeOf(signal), signal }),
      );
    });
  }

  /** The ids of its live processes. */
  processIds(): readonly number[] {
    return this.#hasEnded ? [] : this.#tree.members();
  }

  /** Signals the command's process group, or only the command if it shares the terminal. */
  signal(name: NodeJS.Signals): void {
    if (this.#hasEnded) return;
    if (this.#isGroupLeader) sendSignal(-this.pid, name);
    else this.#child.kill(name);
  }

  /** Sends SIGTERM to all its processes, and SIGKILL to those that are left after `graceMs`. */
  async stop(graceMs = GRACE_MS): Promise<{ readonly wasKilled: boolean }> {
    const wasKilled = !this.#hasEnded && !(await this.#tree.terminate(graceMs));
    await this.kill();
    return { wasKilled };
  }

  /** Sends SIGKILL before it returns, and resolves once the processes and their output end. */
  async kill(): Promise<void> {
    if (this.#hasEnded) return;
    const killed = this.#tree.kill();
    this.signal('SIGKILL');
    await killed;
    await Promise.race([this.#closed, sleep(DRAIN_TIMEOUT_MS, undefined, { ref: false })]);
    for (const stream of this.#child.stdio) stream?.destroy();
    this.#reader.kill('SIGKILL');
    this.#watchdog.dismiss();
    // Its process id may now be given to another process.
    this.#hasEnded = true;
  }
}

/** `exited with code 1`, or `was ended by SIGSEGV`. */
export function describeExit({ code, signal }: CommandExit): string {
  return signal === undefined ? `exited with code ${code}` : `was ended by ${signal}`;
}

/** The exit code by which a shell reports that a signal ended a process. */
export function exitCodeOf(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/** Runs a program without a shell. Rejects with a {@link CommandStartError} if it cannot. */
export async function startCommand(
  [program = '', ...words]: readonly string[],
  options: CommandOptions = {},
): Promise<RunningCommand> {
  if (process.platform === 'win32') {
    throw new CommandStartError(126, 'Running a command needs Linux or macOS.');
  }
  const { env = process.env, cwd, onOutput, sharesTerminal = false, temporaryDirectory } = options;
  const pipe = options.outputPath ? await openPipe(options.outputPath, 'output') : undefined;
  const output = pipe?.descriptor ?? 'pipe';
  const marker = `KEELSON_COMMAND_${randomBytes(8).toString('hex')}`;
  // Until the command has a process id, only the marker identifies it.
  const ownStart = findProcess(process.pid)?.startTime ?? 0;
  const watchdog = startWatchdog();
  watchdog.assign({
    root: { pid: 0, startTime: ownStart, isGroupLeader: false, marker },
    temporaryDirectory,
  });
  let child: ChildProcess;
  try {
    child = spawn(program, words, {
      cwd,
      env: { ...env, [marker]: '1' },
      detached: !sharesTerminal,
      stdio: onOutput === undefined ? 'inherit' : ['ignore', output, output],
    });
    if (child.pid === undefined) await once(child, 'spawn');
  } catch (error) {
    watchdog.dismiss();
    throw startError(program, cwd ?? '.', error as NodeJS.ErrnoException);
  } finally {
    if (pipe !== undefined) closeSync(pipe.descriptor);
  }
  const reader = pipe?.relay ?? child;
  for (const stream of ['stdout', 'stderr'] as const) {
    reader[stream]
      ?.setEncoding(options.encoding ?? 'utf8')
      .on('data', (text: string) => onOutput?.(text, stream));
  }
  const pid = child.pid as number;
  // If it has already exited, its descendants are still no older than this process.
  const startTime = findProcess(pid)?.startTime ?? ownStart;
  const root = { pid, startTime, isGroupLeader: !sharesTerminal, marker };
  watchdog.assign({ root, temporaryDirectory });
  return new RunningCommand(child, root, watchdog, reader);
}

function startError(program: string, cwd: string, error: NodeJS.ErrnoException): CommandStartError {
  const failure = (exitCode: number, why: string): CommandStartError =>
    new CommandStartError(exitCode, `Cannot run "${program}": ${why}.`);
  if (program === '') return failure(127, 'the command is empty');
  if (!existsSync(cwd)) return failure(126, `the directory ${cwd} does not exist`);
  if (error.code === 'EACCES') return failure(126, 'it is not an executable file');
  if (error.code !== 'ENOENT') return failure(126, error.message);
  if (program.includes('/') && existsSync(resolvePath(cwd, program))) {
    return failure(126, 'the interpreter that it names does not exist');
  }
  const hint = /[\s=]/.test(program) ? `. For shell syntax, use sh -c '${program} ...'` : '';
  return failure(127, `command not found${hint}`);
}
