/**
 * One cluster from its first start, with the steps that scenes combine: start, wait, cut and check.
 * A step throws if an acknowledged write is lost, a read is wrong, a member reports corruption, or
 * a member exits or does not serve. Nothing is retried or repaired, since no user would be there.
 */
import type { ChildProcess } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../base/ports/random';
import type { Connection } from './connections';
import { Ledger } from './ledger';
import { Machine, type MachineRoom } from './machine';
import type { Placement, Subject } from './subjects';

/** What a machine was doing when it lost power. `other` is a cut that missed its phase. */
export const PHASES = [
  'first-start',
  'load',
  'restart',
  'recovery',
  'flush',
  'sweep',
  'install',
  'files',
  'backup',
  'restore',
  'restored',
  'other',
] as const;

export type Phase = (typeof PHASES)[number];

/** The cluster of a trial. */
export interface TrialOptions extends MachineRoom {
  readonly subject: Subject;
  readonly build: string;
  /** For the disks and transcripts of the machines. */
  readonly directory: string;
  /** Two for each member. */
  readonly ports: readonly number[];
  readonly random: Random;
  readonly onCut: (phase: Phase, hasLoss: boolean) => void;
}

/** The prefix of the keys that the ledger knows. */
export const CHECKED = '/checked/';

const POLL_MS = 5;
const RETRY_MS = 50;
/** Far longer than any step takes on a busy machine. */
const STEP_TIMEOUT_MS = 60_000;
/** Files that hold no data. Nearly every cut affects one. */
const DISPENSABLE = /\/(lock|LOCK|LOG|logs|up\.json)\b/;
const ALARMING = /^.*\b(corrupt|rebuil|diverge).*$/im;

/** A cluster of simulated machines. */
export class Trial {
  readonly subject: Subject;
  readonly random: Random;
  readonly machines: readonly Machine[];
  readonly ledger = new Ledger();
  /** Below the root of each disk. It has two levels, because both must become durable. */
  dataPath = 'lib/data';
  /** See `Placement`. It takes effect at a member's next start. */
  retainsHistory = true;
  readonly #options: TrialOptions;
  readonly #members: Readonly<Record<string, string>>;
  readonly #servers = new Map<
    Machine,
    { readonly child: ChildProcess; connections?: readonly Connection[] }
  >();

  constructor(options: TrialOptions) {
    const { subject, directory, ports } = options;
    const names = ports.slice(ports.length / 2).map((_, index) => `m${index + 1}`);
    this.subject = subject;
    this.random = options.random;
    this.machines = (subject.isSupervisor === true ? names.slice(0, 1) : names).map(
      (name) => new Machine(join(directory, name), options),
    );
    this.#options = options;
    this.#members = Object.fromEntries(
      names.map((name, index) => [name, this.#address(2 * index)]),
    );
  }

  get membersPerMachine(): number {
    return Object.keys(this.#members).length / this.machines.length;
  }

  placeOf(machine: Machine): Placement {
    const index = this.machines.indexOf(machine);
    return {
      build: this.#options.build,
      name: machine.name,
      directory: join(machine.root, this.dataPath),
      address: this.#address(2 * index),
      clientAddress: this.#address(2 * index + 1),
      members: this.#members,
      retainsHistory: this.retainsHistory,
    };
  }

  /** The directory that a restore creates, and that `keelson verify` reads. */
  filesOf(machine: Machine): string {
    return join(machine.root, this.dataPath, this.subject.subdirectory ?? '');
  }

  /** A machine that runs no member. The caller kills it. */
  spareMachine(name: string): Machine {
    return new Machine(join(this.#options.directory, name), this.#options);
  }

  /** Starts the machines that are off. */
  start(machines: readonly Machine[] = this.machines): void {
    for (const machine of machines.filter(({ isOn }) => !isOn)) {
      this.#servers.set(machine, {
        child: machine.start(this.subject.command(this.placeOf(machine))),
      });
    }
  }

  isReady(machine: Machine): boolean {
    return this.#servers.has(machine) && this.subject.ready.test(machine.output);
  }

  /** Throws unless the machine is ready. */
  connectionsTo(machine: Machine): readonly Connection[] {
    const server = this.#servers.get(machine);
    if (server === undefined || !this.isReady(machine)) throw new Error('it is not ready');
    return (server.connections ??= this.subject.connect(this.placeOf(machine), server.child));
  }

  /** Waits for a condition while watching the members. Returns whether it came true in time. */
  async within(timeoutMs: number, condition: () => boolean): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      for (const machine of this.#servers.keys()) checkHealth(machine);
      if (condition()) return true;
      if (performance.now() > deadlineMs) return false;
      await sleep(POLL_MS);
    }
  }

  /** Like `within`, for a condition that must come true. */
  async until(what: string, condition: () => boolean): Promise<void> {
    if (await this.within(STEP_TIMEOUT_MS, condition)) return;
    throw new Error(`manual step needed: waited ${STEP_TIMEOUT_MS / 1_000} s for ${what}`);
  }

  /** Ends the processes, but keeps the power on. */
  async kill(victims: readonly Machine[]): Promise<void> {
    await this.#stop(victims);
    for (const machine of victims) {
      machine.log('--- SIGKILL\n');
      machine.disk.settle();
    }
  }

  /** Cuts the power. Each transcript lists the losses, and `NAME.cut` keeps what was left. */
  async cut(victims: readonly Machine[], phase: Phase): Promise<void> {
    await this.#stop(victims);
    let hasLoss = false;
    for (const machine of victims) {
      const { disk, root } = machine;
      machine.log(`--- power cut (${phase}) ${disk.control.current.join(' ')}\n`);
      // A stream of its own, since the number of draws depends on timing.
      const losses = disk.cut(this.random.fork(`cut ${this.random.unit()}`));
      machine.log(losses.map((loss) => `    lost ${loss}\n`).join(''));
      hasLoss ||= losses.some((loss) => !DISPENSABLE.test(loss));
      rmSync(`${root}.cut`, { recursive: true, force: true });
      cpSync(root, `${root}.cut`, { recursive: true });
    }
    this.#options.onCut(phase, hasLoss);
  }

  /** Starts what is off, and checks the first read that each member serves. */
  async recover(): Promise<void> {
    this.start();
    const results = new Map<Machine, readonly string[]>();
    for (const machine of this.machines) {
      const reads = Array.from({ length: this.membersPerMachine }, (_, member) =>
        this.#read(machine, member),
      );
      void Promise.all(reads).then((wrong) => results.set(machine, wrong.flat()));
    }
    await this.until('every member to serve a read', () => {
      for (const [{ name }, [first, ...more]] of results) {
        if (first !== undefined)
          throw new Error(`${first} on ${name}, and ${more.length} more batches`);
      }
      return results.size === this.machines.length;
    });
  }

  /** Runs a command on a machine that is off. It must succeed, unless a trap ends it. */
  async run(machine: Machine, command: readonly string[]): Promise<void> {
    machine.start(command);
    try {
      await this.until(command.slice(1).join(' '), () => machine.exit !== undefined);
      if (machine.exit !== 0) checkHealth(machine);
    } finally {
      await machine.kill();
    }
  }

  /** Ends all processes, in any state. */
  async close(): Promise<void> {
    await Promise.all(this.machines.map((machine) => this.#switchOff(machine)));
  }

  async #read(machine: Machine, member: number): Promise<readonly string[]> {
    while (machine.isOn) {
      const judge = this.ledger.read();
      try {
        const connection = this.isReady(machine) ? this.connectionsTo(machine)[member] : undefined;
        if (connection !== undefined) return judge(await connection.list(CHECKED));
      } catch (error) {
        if (ALARMING.test(String(error))) return [String(error)];
        machine.log(`--- a read failed: ${String(error)}\n`);
      }
      await sleep(RETRY_MS);
    }
    return [];
  }

  async #stop(victims: readonly Machine[]): Promise<void> {
    // Killing takes a moment, in which the next victim could finish a sync.
    for (const machine of victims) machine.freeze();
    await Promise.all(victims.map((machine) => this.#switchOff(machine)));
    for (const machine of victims) {
      checkMessages(machine, machine.messages(this.filesOf(machine)));
    }
  }

  async #switchOff(machine: Machine): Promise<void> {
    const server = this.#servers.get(machine);
    this.#servers.delete(machine);
    await machine.kill();
    for (const connection of server?.connections ?? []) connection.close?.();
  }

  #address(index: number): string {
    return `127.0.0.1:${this.#options.ports[index] ?? 0}`;
  }
}

function checkMessages({ name, root }: Machine, messages: string): void {
  const line = ALARMING.exec(messages.replaceAll(`${root}/`, ''))?.[0];
  if (line !== undefined) throw new Error(`${name} reports corruption: ${line}`);
}

function checkHealth(machine: Machine): void {
  const { name, exit, disk, output: messages } = machine;
  checkMessages(machine, messages);
  const childExit = /^.*not restarted.*$/m.exec(messages)?.[0];
  if ((exit ?? childExit) === undefined || disk.control.isSprung) return;
  if (exit === undefined) throw new Error(`manual step needed: ${childExit ?? ''}`);
  const said = /^\w*Error\b.*/m.exec(messages)?.[0] ?? messages.trim().split('\n').at(-1) ?? '';
  throw new Error(`manual step needed: ${name} exited with ${exit}: ${said}`);
}
