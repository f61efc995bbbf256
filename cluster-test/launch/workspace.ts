/**
 * The base of the launchers in tests and benchmarks: a temporary directory and the programs that
 * run in it. Neither keeps this process alive, and neither outlives it, however it ends.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Guard } from '../../testing/faults/guard';
import { waitFor } from '../fault-injection/harness/processes';

const LOG_TAIL_LENGTH = 2000;

/** How a program runs. */
export interface ProgramOptions {
  /** By default the workspace's directory. */
  readonly cwd?: string | undefined;
  /** Added to this process's environment. */
  readonly env?: NodeJS.ProcessEnv;
  /** Called when it exits without having been killed through its `Program`. */
  readonly onExit?: (logTail: string) => void;
}

/** A temporary directory and its programs. */
export class Workspace {
  readonly directory: string;
  readonly #guard = new Guard();
  readonly #programs: Program[] = [];
  #closed: Promise<void> | undefined;

  constructor(name: string, parent = tmpdir()) {
    this.directory = mkdtempSync(join(parent, `keelson-${name}-`));
    this.#guard.temporary(this.directory);
  }

  /** Starts a program, with its log in the directory. */
  run(command: string, flags: readonly string[], options: ProgramOptions = {}): Program {
    const { cwd = this.directory } = options;
    const logFile = join(this.directory, `${basename(command)}-${this.#programs.length}.log`);
    const program = new Program({ ...options, command, flags, cwd, logFile, guard: this.#guard });
    this.#programs.push(program);
    return program;
  }

  /** Ends the programs and removes the directory. It may be called twice. */
  close(signal?: NodeJS.Signals): Promise<void> {
    this.#closed ??= Promise.all(this.#programs.map((each) => each.kill(signal))).then(() =>
      this.#guard.release(),
    );
    return this.#closed;
  }
}

interface ProgramSpec extends ProgramOptions {
  readonly command: string;
  readonly flags: readonly string[];
  readonly cwd: string;
  readonly logFile: string;
  readonly guard: Guard;
}

/** A program of a workspace, which may be killed and started again. */
export class Program {
  readonly #spec: ProgramSpec;
  #child: ChildProcess;

  constructor(spec: ProgramSpec) {
    this.#spec = spec;
    this.#child = this.#spawn();
  }

  get pid(): number {
    if (this.#child.pid === undefined) throw new Error(`Cannot start ${this.#spec.command}`);
    return this.#child.pid;
  }

  /** All that it has written to its standard error. */
  get log(): string {
    return readFileSync(this.#spec.logFile, 'utf8');
  }

  /** Starts it again with the same flags. */
  start(): void {
    this.#child = this.#spawn();
  }

  /** Retries `check` until it resolves. Fails at once, with the log, if the program exits. */
  async ready(check: () => Promise<unknown>): Promise<void> {
    const { command } = this.#spec;
    try {
      await waitFor(`${command} is ready`, () => (this.#isRunning ? check() : Promise.resolve()));
      if (!this.#isRunning) throw new Error('It is not running');
    } catch (cause) {
      throw new Error(`${command} did not start. Its log ends with:\n${this.#logTail()}`, {
        cause,
      });
    }
  }

  /** Resolves when it has exited. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (!this.#isRunning) return Promise.resolve();
    const child = this.#child;
    return new Promise((resolve) => {
      child.ref();
      child.once('exit', () => resolve());
      child.kill(signal);
    });
  }

  get #isRunning(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  #logTail(): string {
    return this.log.slice(-LOG_TAIL_LENGTH);
  }

  #spawn(): ChildProcess {
    const { command, flags, cwd, logFile, guard, env, onExit } = this.#spec;
    const log = openSync(logFile, 'a');
    const stderr = process.env['KEELSON_BENCH_VERBOSE'] === undefined ? log : 'inherit';
    const child = spawn(command, flags, {
      cwd,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'ignore', stderr],
    });
    closeSync(log);
    child.unref();
    child.on('error', (error) => onExit?.(error.message));
    const { pid } = child;
    if (pid === undefined) return child;
    guard.started(pid);
    child.once('exit', () => {
      guard.ended(pid);
      if (!child.killed) onExit?.(this.#logTail());
    });
    return child;
  }
}
