/**
 * Runs `keelson up` as a user does, in a temporary directory and on free ports, for tests of the
 * commands and of other releases. Its processes and files are cleaned up however the test ends.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open1, type Http1Request } from '../../apiserver/test-support/tls-client';
import { builtPath } from '../../base/node/package-info';
import type { UpFile } from '../../setup/connect/up-file';
import type { SupervisedProcess } from '../../setup/connect/up-file';
import type { MemberFormat } from '../../store';
import { Kubectl, run, type CommandResult, type KubectlRelease } from './kubectl';

/** The built command; tests run what users run. */
export const KEELSON = builtPath('bin/keelson.ts');

/** A row of `keelson status -o json`. */
export interface StatusRow {
  readonly name: string;
  readonly role: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly databaseBytes: number;
  readonly address: string;
  readonly rebuilt: string | null;
  readonly format: MemberFormat | null;
}

/** Runs a `keelson` command to completion. */
export function keelson(args: readonly string[], ms = 60_000): Promise<CommandResult> {
  return run(process.execPath, [KEELSON, ...args], { ms });
}

/** Whether a process exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/**
 * Polls until `condition` returns a value; throws at the deadline. If `what` is a function, it is
 * called then, so that it can report the last state.
 */
export async function eventually<T>(
  what: string | (() => string),
  condition: () => T | undefined | Promise<T | undefined>,
  ms = 120_000,
): Promise<T> {
  const deadline = Date.now() + ms;
  for (;;) {
    const value = await condition();
    if (value !== undefined && value !== false) return value;
    if (Date.now() > deadline) {
      throw new Error(`Not within ${ms} ms: ${typeof what === 'string' ? what : what()}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Where and how `keelson up` runs. */
export interface ProcessClusterOptions {
  /** By default a temporary directory, which `destroy` removes. */
  readonly dataDir?: string | undefined;
  /** The script; by default the built one. */
  readonly command?: string;
  /** A Node.js and its flags; by default this one, with source maps. */
  readonly node?: readonly [string, ...string[]];
}

/** A running `keelson up`. */
export class ProcessCluster {
  readonly dataDir: string;
  #supervisor: ChildProcess | undefined;
  #output = '';
  readonly #options: ProcessClusterOptions;

  private constructor(options: ProcessClusterOptions) {
    this.dataDir = options.dataDir ?? mkdtempSync(join(tmpdir(), 'keelson-test-'));
    this.#options = options;
  }

  /** Starts `keelson up`, and resolves when it reports that it is ready. */
  static async start(
    args: readonly string[] = [],
    options: ProcessClusterOptions = {},
  ): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(options);
    await cluster.up(args);
    return cluster;
  }

  /** Starts the supervisor again on the same directory. */
  async up(args: readonly string[] = []): Promise<void> {
    const all = ['up', '--data-dir', this.dataDir, '--port', '0', ...args];
    const { command = KEELSON, node = [process.execPath, '--enable-source-maps'] } = this.#options;
    const [execPath, ...nodeFlags] = node;
    const child = spawn(execPath, [...nodeFlags, command, ...all], {
      // The IPC channel closes however this process ends, which stops the supervisor.
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    this.#supervisor = child;
    this.#output = '';
    const collect = (chunk: Buffer): void => {
      this.#output += chunk.toString();
    };
    child.stdout?.on('data', collect);
    child.stderr?.on('data', collect);
    const what = (): string => `keelson up is ready; it printed: ${this.#output}`;
    await eventually(what, () => {
      if (child.exitCode !== null) throw new Error(`keelson up ended: ${this.#output}`);
      const last = /export KUBECONFIG=|without an API server/;
      return last.test(this.#output) ? true : undefined;
    });
  }

  /** The supervisor's output since it last started. */
  get output(): string {
    return this.#output;
  }

  get supervisorPid(): number {
    return this.#supervisor?.pid ?? -1;
  }

  /** Reads the current `up.json`. */
  upFile(): UpFile {
    return JSON.parse(readFileSync(join(this.dataDir, 'up.json'), 'utf8')) as UpFile;
  }

  hasUpFile(): boolean {
    return existsSync(join(this.dataDir, 'up.json'));
  }

  replicas(): readonly SupervisedProcess[] {
    return this.upFile().processes.filter((process) => process.role === 'replica');
  }

  kubectl(release?: KubectlRelease): Kubectl {
    return new Kubectl(this.upFile().kubeconfig, release);
  }

  /** Sends a request to the first API server as the administrator, and awaits the headers. */
  async request(options: Http1Request): Promise<IncomingMessage> {
    const server = this.upFile().processes.find(({ role }) => role === 'apiserver');
    const port = Number(server?.addresses[0]?.split(':').at(-1));
    const pki = (name: string): string => readFileSync(join(this.dataDir, 'pki', name), 'utf8');
    const pair = { certificate: pki('admin.crt'), key: pki('admin.key') };
    return (await open1({ port, authority: pki('api-ca.crt') }, { ...options, pair })).response;
  }

  /** `keelson status -o json` of this cluster. */
  async status(): Promise<readonly StatusRow[]> {
    const result = await keelson(['status', '-o', 'json', '--data-dir', this.dataDir]);
    return JSON.parse(result.stdout) as readonly StatusRow[];
  }

  /** The status, once all members respond and one of them is the leader. */
  async wholeStatus(): Promise<readonly StatusRow[]> {
    let rows: readonly StatusRow[] = [];
    const what = (): string => `all members answer, and one leads; status: ${JSON.stringify(rows)}`;
    return eventually(what, async () => {
      rows = await this.status();
      const leaders = rows.filter(({ role }) => role === 'leader');
      const isWhole = leaders.length === 1 && rows.every((row) => row.appliedIndex > 0);
      return isWhole ? rows : undefined;
    });
  }

  /** The process of the current leader. */
  async leader(): Promise<SupervisedProcess> {
    return eventually('there is a leader', async () => {
      const row = (await this.status()).find((status) => status.role === 'leader');
      return this.replicas().find((replica) => replica.name === row?.name);
    });
  }

  kv(...args: readonly string[]): Promise<CommandResult> {
    return keelson(['kv', ...args, '--data-dir', this.dataDir]);
  }

  /** Stops as a user does, with SIGTERM; resolves with the exit code. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const child = this.#supervisor;
    if (child === undefined) return 0;
    const ended = new Promise<number | null>((resolve) => {
      if (child.exitCode !== null || child.signalCode !== null) resolve(child.exitCode);
      else child.once('exit', (code) => resolve(code));
    });
    child.kill(signal);
    const exitCode = await ended;
    this.#supervisor = undefined;
    return exitCode;
  }

  /**
   * Closes the IPC channel, as the end of this process would; resolves on the supervisor's exit.
   */
  async abandon(): Promise<void> {
    const child = this.#supervisor;
    if (child === undefined) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.disconnect();
    await ended;
    this.#supervisor = undefined;
  }

  /** Stops all processes, and removes the directory if this object created it. */
  async destroy(): Promise<void> {
    const pids = this.hasUpFile() ? this.upFile().processes.map((process) => process.pid) : [];
    await this.stop();
    for (const pid of pids) if (isAlive(pid)) process.kill(pid, 'SIGKILL');
    if (this.#options.dataDir === undefined) rmSync(this.dataDir, { recursive: true, force: true });
  }
}
