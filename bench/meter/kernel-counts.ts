/** What all threads of a process ask of the kernel and the CPU, from Linux's `perf` and /proc. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';

/** NaN without perf or its permission to trace, and where the hardware has no counter. */
export interface KernelCounts {
  readonly systemCalls: number;
  readonly syncs: number;
  readonly instructions: number;
  /** To files and sockets. This count needs only /proc. */
  readonly writtenBytes: number;
}

const EVENTS = {
  systemCalls: 'raw_syscalls:sys_enter',
  fsync: 'syscalls:sys_enter_fsync',
  fdatasync: 'syscalls:sys_enter_fdatasync',
  instructions: 'instructions',
} as const;

/** Resolves once it counts, with the function that ends the count. */
export async function startKernelCounts(pid: number): Promise<() => Promise<KernelCounts>> {
  const flags = ['-x,', '-e', Object.values(EVENTS).join(), '-p', String(pid)];
  // perf counts while its command runs.
  const perf = spawn('perf', ['stat', ...flags, '--', 'sh', '-c', 'echo; cat']);
  const output = text(perf.stderr).catch(() => '');
  perf.stdin.on('error', () => undefined);
  await Promise.race([once(perf.stdout, 'data'), once(perf, 'exit')]).catch(() => undefined);
  const bytesBefore = await writtenBytes(pid);
  return async () => {
    perf.stdin.end();
    const rows = (await output).split('\n').map((line) => line.split(','));
    const count = (event: string): number =>
      Number(rows.find((row) => row[2]?.startsWith(event))?.[0]);
    return {
      systemCalls: count(EVENTS.systemCalls),
      syncs: count(EVENTS.fsync) + count(EVENTS.fdatasync),
      instructions: count(EVENTS.instructions),
      writtenBytes: (await writtenBytes(pid)) - bytesBefore,
    };
  };
}

async function writtenBytes(pid: number): Promise<number> {
  const counts = await readFile(`/proc/${pid}/io`, 'utf8').catch(() => '');
  return Number(/^wchar: (\d+)/m.exec(counts)?.[1]);
}
