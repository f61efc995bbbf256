/** A cluster under measurement whose members are killed, started again and asked to hand over. */
import { spawn, type ChildProcess } from 'node:child_process';
import { REPLICA_ENV } from '../../runtime/cluster/processes';

/** One member: a process and a client that talks to it alone. */
export interface FaultMember {
  readonly name: string;
  readonly process: MemberProcess;
  /** A put through this member, leader or not. */
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
}

/** A running cluster of three. */
export interface FaultCluster {
  /** Product, version and the settings that matter here. */
  readonly name: string;
  readonly members: readonly FaultMember[];
  /** A put through any member, as a client with all addresses makes it: it may move on. */
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  /** The member that leads, and its term. */
  leader(): Promise<{ readonly member: FaultMember; readonly term: number }>;
  /** How far a member has applied the log; rejects while it cannot be asked. */
  appliedIndex(member: FaultMember): Promise<number>;
  /** Planned hand-over to any other member; resolves when it is done. */
  transfer(): Promise<void>;
  close(): Promise<void>;
}

/** Kills all at once and starts them again. */
export async function restartAll(members: readonly MemberProcess[]): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
  for (const member of members) member.start();
}

/** The process of a member, which may be ended and started again. */
export class MemberProcess {
  readonly #command: string;
  readonly #flags: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  #child: ChildProcess;

  constructor(command: string, flags: readonly string[], env: NodeJS.ProcessEnv = REPLICA_ENV) {
    this.#command = command;
    this.#flags = flags;
    this.#env = env;
    this.#child = this.#spawn();
  }

  get pid(): number {
    if (this.#child.pid === undefined) throw new Error(`Cannot start ${this.#command}`);
    return this.#child.pid;
  }

  /** Starts it again with the same flags. */
  start(): void {
    this.#child = this.#spawn();
  }

  /** Resolves when it is gone. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#child;
    if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve();
    return new Promise((resolve) => {
      child.once('exit', () => resolve());
      child.kill(signal);
    });
  }

  #spawn(): ChildProcess {
    const keepErrors = process.env['KEELSON_BENCH_VERBOSE'] === undefined ? 'ignore' : 'inherit';
    // By the channel it learns that this process is gone, however that ended.
    const stdio = ['ignore', 'ignore', keepErrors, 'ipc'] as const;
    const env = { ...process.env, ...this.#env };
    return spawn(this.#command, [...this.#flags], { stdio: [...stdio], env });
  }
}
