/**
 * A true pipe for a command's output. Node.js gives a child sockets, which Linux cannot open again,
 * so a write to `/dev/stdout` or `/dev/stderr` would fail.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync, rmSync } from 'node:fs';
import { promisify } from 'node:util';

/** An open pipe. */
export interface OutputPipe {
  /** The writing end. Close it once the command has it. */
  readonly descriptor: number;
  /** Its standard output is the reading end. It exits after the last writer. */
  readonly reader: ChildProcess;
}

/** Uses `path` for a moment. Undefined outside Linux, and on a system without the two programs. */
export async function openOutputPipe(path: string): Promise<OutputPipe | undefined> {
  if (process.platform !== 'linux') return undefined;
  const env = { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? ''}` };
  try {
    await promisify(execFile)('mkfifo', [path], { env });
    const input = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const descriptor = openSync(path, 'w');
    // Not a socket on `input`: a worker thread would close that descriptor a second time.
    const reader = spawn('cat', { env, detached: true, stdio: [input, 'pipe', 'ignore'] });
    closeSync(input);
    if (reader.pid !== undefined) return { descriptor, reader };
    closeSync(descriptor);
    await once(reader, 'error');
  } catch {
    // Sockets suit most programs.
  } finally {
    rmSync(path, { force: true });
  }
  return undefined;
}
