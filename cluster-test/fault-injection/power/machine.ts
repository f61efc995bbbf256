/** A simulated machine: one command with its children, on a disk of its own that can lose power. */
import { spawn, type ChildProcess } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { listProcesses } from '../../../testing/command/process-table';
import type { Guard } from '../../../testing/faults/guard';
import { VolatileDisk } from '../../../testing/faults/disk/volatile-disk';

/** What the machines of a run share. */
export interface MachineRoom {
  /** From `compileLibrary`. */
  readonly library: string;
  readonly guard: Guard;
}

const POLL_MS = 2;

/** Keeps its journal and its output beside `root`. */
export class Machine {
  readonly name: string;
  readonly root: string;
  readonly disk: VolatileDisk;
  /** Standard output and error since the last start. */
  output = '';
  /** The exit code or signal, once the command has ended. */
  exit: number | string | undefined;
  readonly #guard: Guard;
  #running: { readonly pid: number; readonly closed: Promise<void> } | undefined;

  constructor(root: string, { library, guard }: MachineRoom) {
    mkdirSync(root, { recursive: true });
    this.name = basename(root);
    this.root = root;
    this.disk = new VolatileDisk({ root, records: `${root}.journal`, library });
    this.#guard = guard;
  }

  /** True from `start` to `kill`, even if the command has ended. */
  get isOn(): boolean {
    return this.#running !== undefined;
  }

  /** Runs Node.js with these arguments, in a process group of its own. */
  start(args: readonly string[]): ChildProcess {
    const child = spawn(process.execPath, args, {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      // Parsing a CA bundle would slow down every start.
      env: { ...process.env, ...this.disk.environment, NODE_EXTRA_CA_CERTS: undefined },
    });
    const { pid } = child;
    if (pid === undefined) throw new Error(`Cannot start a process for ${this.name}`);
    this.#guard.started(-pid);
    this.output = '';
    this.exit = undefined;
    this.log(`$ node ${args.join(' ')}\n`);
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output += text;
        this.log(text);
      });
    }
    const closed = new Promise<void>((resolve) => {
      child.once('close', (code, signal) => {
        this.exit = code ?? String(signal);
        resolve();
      });
    });
    this.#running = { pid, closed };
    return child;
  }

  /** Stops all its processes at once. `kill` must follow. */
  freeze(): void {
    if (this.#running !== undefined) signalGroup(this.#running.pid, 'SIGSTOP');
  }

  /** Sends SIGKILL to all its processes, and waits for them. Then cut or settle the disk. */
  async kill(): Promise<void> {
    if (this.#running === undefined) return;
    const { pid, closed } = this.#running;
    this.#running = undefined;
    // Listed while they are stopped, because the table omits a process that has begun to exit.
    signalGroup(pid, 'SIGSTOP');
    const members = listProcesses().filter(({ group }) => group === pid);
    signalGroup(pid, 'SIGKILL');
    await closed;
    while (members.some((member) => hasThreads(member.pid))) await sleep(POLL_MS);
    this.#guard.ended(-pid);
  }

  /** The output, and what a supervisor's children have logged in `directory`. */
  messages(directory: string): string {
    const logs = join(directory, 'logs');
    const names = existsSync(logs) ? readdirSync(logs) : [];
    return [this.output, ...names.map((name) => readFileSync(join(logs, name), 'utf8'))].join('\n');
  }

  /** Appends to the machine's transcript, which no power cut affects. */
  log(text: string): void {
    appendFileSync(`${this.root}.log`, text);
  }
}

function signalGroup(group: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-group, signal);
  } catch {
    // All its processes have exited.
  }
}

/** A process is a zombie as soon as its first thread ends, while others may still be writing. */
function hasThreads(pid: number): boolean {
  try {
    return !/State:\tZ[^]*Threads:\t1\n/.test(readFileSync(`/proc/${pid}/status`, 'latin1'));
  } catch {
    // It has been reaped.
    return false;
  }
}
