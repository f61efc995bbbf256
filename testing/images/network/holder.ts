/** A process that keeps a network namespace open. It exits when its pipes to the server close. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from '../../../base/node/process/child-process';
import { sendSignal } from '../../command/process-tree';
import type { Programs } from './programs';

/** Runs a command that prints its process id when it is ready. */
export class Holder {
  /** Rejects with the command's complaint. */
  readonly pid: Promise<number>;
  readonly ended: Promise<void>;
  readonly child: ChildProcess;

  constructor({ env }: Programs, [program = '', ...words]: readonly string[], channel?: 'ipc') {
    const child = spawn(program, words, {
      cwd: '/',
      env,
      // Ctrl-C must not reach it before the server has stopped the containers.
      detached: true,
      stdio: ['pipe', 'pipe', 'pipe', channel ?? 'ignore'],
    });
    this.child = child;
    let complaint = '';
    child.stderr?.on('data', (chunk: Buffer) => (complaint += chunk.toString()));
    child.on('error', (error) => (complaint += error.message));
    this.ended = new Promise((resolve) => child.once('close', () => resolve()));
    this.pid = new Promise((resolve, reject) => {
      child.stdout?.once('data', (line: Buffer) => resolve(Number(line.toString())));
      void this.ended.then(() => reject(new Error(complaint.trim() || `${program} has exited`)));
    });
  }

  close(): Promise<void> {
    const { pid, exitCode, signalCode } = this.child;
    // The whole group: just after its start, a command would not end with bubblewrap.
    if (pid !== undefined && exitCode === null && signalCode === null) sendSignal(-pid, 'SIGKILL');
    return this.ended;
  }
}
