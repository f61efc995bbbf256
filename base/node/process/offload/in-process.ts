/**
 * Runs a helper in a child process. That stays in the program's process group, so SIGKILL and
 * SIGSTOP for the group reach both. It ends when its socket does, however the program has ended.
 */
import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { parse } from 'node:path';
import { spawn } from '../child-process';
import { heapFlags, helperEnvironment } from '../inheritance';
import { STRAY_SIGNALS } from '../stray-signals';
import { GROUP_SIGNALS, PIPE_DESCRIPTOR, type HelperEnding, type Running } from './contract';

/** Enough for the last words of V8 or of an assertion, with a native stack. */
const OUTPUT_CHARACTERS_MAX = 8_192;

/** The settings of a helper's process. */
export interface ProcessOptions {
  /** For Node.js. */
  readonly flags?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

/** The processes that have not ended. */
const children = new Set<ChildProcess>();

/**
 * Resolves once the process ignores signals, which it tells with one byte. Node.js resets them all
 * as it starts, so a process that such a signal has ended before that is started again.
 */
export async function startInProcess(
  script: string,
  options: ProcessOptions,
  signal: AbortSignal,
): Promise<Running> {
  for (;;) {
    const child = spawnHelper(script, options);
    const kill = (): void => void child.kill('SIGKILL');
    const ended = endOf(child);
    // A start without free descriptors has no streams.
    const socket = (child as Partial<ChildProcess>).stdio?.[PIPE_DESCRIPTOR] as Socket | undefined;
    // Its end says more than a failed write.
    socket?.on('error', () => undefined);
    const isReady = new Promise<undefined>((resolve) =>
      socket?.once('data', () => resolve(undefined)),
    );
    signal.addEventListener('abort', kill);
    const early = await Promise.race([isReady, ended]);
    signal.removeEventListener('abort', kill);
    if (early === undefined) return runningOf(socket as Socket, ended, kill);
    signal.throwIfAborted();
    if (![...GROUP_SIGNALS, ...STRAY_SIGNALS].includes(early.signal ?? '')) throw early.error;
  }
}

function spawnHelper(script: string, { flags = [], env }: ProcessOptions): ChildProcess {
  const isBun = 'Bun' in globalThis;
  // Until the helper ignores SIGUSR1, that would open the debugger.
  const nodeFlags = isBun ? [] : ['--disable-sigusr1', ...heapFlags(), ...flags];
  return spawn(process.execPath, [...nodeFlags, script, String(process.pid)], {
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
    // It trusts only the CAs that it is given, and reading others would slow down its start.
    env: { ...helperEnvironment(), NODE_EXTRA_CA_CERTS: undefined, BUN_OPTIONS: undefined, ...env },
    // Bun would run the preloads of the working directory's bunfig.toml.
    ...(isBun && { cwd: parse(script).root }),
    windowsHide: true,
  });
}

function runningOf(socket: Socket, ended: Promise<HelperEnding>, kill: () => void): Running {
  return {
    ended,
    kill,
    write: (bytes) => void socket.write(bytes),
    listen: (onBytes) => void socket.on('data', onBytes),
    end: () => void socket.end(),
  };
}

function endOf(child: ChildProcess): Promise<HelperEnding> {
  if (children.size === 0) process.prependListener('exit', killChildren);
  children.add(child);
  let output = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-OUTPUT_CHARACTERS_MAX);
  });
  return new Promise<HelperEnding>((resolve) => {
    child.on('error', (error) => {
      // Otherwise a signal has failed, as after the program has changed its user.
      if (child.pid === undefined) resolve({ error });
    });
    child.once('close', (code, signal) => {
      const how = `its process ${child.pid} has ended with ${signal ?? `the exit code ${code}`}`;
      const error = new Error([how, output.trim()].filter(Boolean).join(': '));
      resolve({ error, signal: signal ?? undefined, output });
    });
  }).finally(() => {
    children.delete(child);
    if (children.size === 0) process.off('exit', killChildren);
  });
}

/** Before the program's own handlers, which may remove a directory. A frozen helper ends too. */
function killChildren(): void {
  for (const child of children) child.kill('SIGKILL');
}
