/** System calls and instructions of all threads of a process, from Linux's `perf`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';

/** NaN without perf or its permission to trace, and where the hardware has no counter. */
export interface KernelCounts {
  readonly systemCalls: number;
  readonly instructions: number;
}

const EVENTS = { systemCalls: 'raw_syscalls:sys_enter', instructions: 'instructions' } as const;

/** Resolves once it counts, with the function that ends the count. */
export async function startKernelCounts(pid: number): Promise<() => Promise<KernelCounts>> {
  const flags = ['-x,', '-e', Object.values(EVENTS).join(), '-p', String(pid)];
  // perf counts while its command runs.
  const perf = spawn('perf', ['stat', ...flags, '--', 'sh', '-c', 'echo; cat']);
  const output = text(perf.stderr).catch(() => '');
  perf.stdin.on('error', () => undefined);
  await Promise.race([once(perf.stdout, 'data'), once(perf, 'exit')]).catch(() => undefined);
  return async () => {
    perf.stdin.end();
    const rows = (await output).split('\n').map((line) => line.split(','));
    const count = (event: string): number =>
      Number(rows.find((row) => row[2]?.startsWith(event))?.[0]);
    return { systemCalls: count(EVENTS.systemCalls), instructions: count(EVENTS.instructions) };
  };
}
