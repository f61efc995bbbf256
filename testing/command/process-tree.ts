/**
 * Finds and ends the processes that a command has started. A process belongs to the tree if it is
 * in the command's process group, descends from a member, or has inherited the command's marker
 * variable. Only the marker finds a daemon, which has left both its group and its parent.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { hasVariable, listProcesses, type ProcessEntry } from './process-table';

/** Identifies a tree, also to another process. */
export interface TreeRoot {
  readonly pid: number;
  /** The root's start time. No process of the tree has started earlier. */
  readonly startTime: number;
  readonly isGroupLeader: boolean;
  /** The name of an environment variable that only this command was given. */
  readonly marker: string;
}

const POLL_MS = 10;

/** SIGKILL does not end a process that is blocked in the kernel, or one of another user. */
const KILL_TIMEOUT_MS = 5000;

/** The live processes of one command. */
export class ProcessTree {
  readonly #root: TreeRoot;
  /** Start times by pid. A member stays one when its parent exits. */
  readonly #known = new Map<number, number>();

  constructor(root: TreeRoot) {
    this.#root = root;
    this.#known.set(root.pid, root.startTime);
  }

  /** Sends SIGTERM to all members. Resolves with whether they exited within `graceMs`. */
  async terminate(graceMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + graceMs;
    let members = this.members();
    for (const pid of members) sendSignal(pid, 'SIGTERM');
    while (members.length > 0 && performance.now() < deadlineMs) {
      await sleep(POLL_MS);
      members = this.members();
    }
    return members.length === 0;
  }

  /** Sends SIGKILL until no member is left: one may fork between a scan and its signal. */
  async kill(): Promise<void> {
    const deadlineMs = performance.now() + KILL_TIMEOUT_MS;
    while (performance.now() < deadlineMs) {
      const members = this.members();
      if (members.length === 0) return;
      for (const pid of members) sendSignal(pid, 'SIGKILL');
      await sleep(POLL_MS);
    }
  }

  /** The ids of its processes. */
  members(): readonly number[] {
    const candidates = listProcesses().filter(({ startTime }) => startTime >= this.#root.startTime);
    const members = new Map(
      candidates.filter((each) => this.#isMember(each)).map((each) => [each.pid, each.startTime]),
    );
    // The iteration also visits the entries that it adds.
    for (const [pid, startTime] of members) {
      this.#known.set(pid, startTime);
      for (const each of candidates) if (each.parent === pid) members.set(each.pid, each.startTime);
    }
    return [...members.keys()];
  }

  #isMember({ pid, group, startTime }: ProcessEntry): boolean {
    const root = this.#root;
    if (this.#known.get(pid) === startTime) return true;
    return (root.isGroupLeader && group === root.pid) || hasVariable(pid, root.marker);
  }
}

/** Signals a process, or for a negative id a group. Ignores one that is gone or not ours. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ESRCH' && code !== 'EPERM') throw error;
  }
}
