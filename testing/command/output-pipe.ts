/**
 * A true pipe for a command's output or input. Node.js gives a child sockets, which Linux cannot
 * open again, so a write to `/dev/stdout` or `/dev/stderr` would fail.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync, rmSync } from 'node:fs';
import { runToEnd, spawn } from '../../base/node/process/child-process';

export interface Pipe {
  /** The command's end. Close it once the command has it. */
  readonly descriptor: number;
  /** A process whose standard output or input is the other end. It exits after the last writer. */
  readonly relay: ChildProcess;
}

/** Opens a pipe through a brief FIFO at `path`. Undefined without Linux, `mkfifo` or `cat`. */
export async function openPipe(path: string, use: 'input' | 'output'): Promise<Pipe | undefined> {
  if (process.platform !== 'linux') return undefined;
  const env = { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? ''}` };
  try {
    if ((await runToEnd('mkfifo', [path], { env })).complaint !== undefined) return undefined;
    const reading = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const writing = openSync(path, 'w');
    const [own, descriptor] = use === 'output' ? [reading, writing] : [writing, reading];
    // Not a socket on `own`: a worker thread would close that descriptor a second time.
    const relay = spawn('cat', [], {
      env,
      detached: true,
      stdio: use === 'output' ? [own, 'pipe', 'ignore'] : ['pipe', own, 'ignore'],
    });
    closeSync(own);
    if (relay.pid !== undefined) return { descriptor, relay };
    closeSync(descriptor);
    await once(relay, 'error');
  } catch {
    // Sockets suit most programs.
  } finally {
    rmSync(path, { force: true });
  }
  return undefined;
}
