/**
 * Ends a process whose file call hangs, as on a network volume without its server. An exit waits
 * for each of libuv's threads, so it would never finish.
 */
import { setTimeout } from 'node:timers/promises';
import { helperEnvironment } from '../base/node/process/inheritance';

/** A call that is still running after this long counts as hung. */
const HUNG_MS = 2_000;
const POLL_MS = 10;

/** What Node.js has without documenting it. */
interface Internals {
  _getActiveRequests?(): readonly object[];
}

/** Waits for the file calls that are running now. True if one has not returned in time. */
export async function hasHungFileCall(): Promise<boolean> {
  let calls = fileCalls();
  for (let waitedMs = 0; calls.length > 0 && waitedMs < HUNG_MS; waitedMs += POLL_MS) {
    await setTimeout(POLL_MS);
    const running = new Set(fileCalls());
    calls = calls.filter((call) => running.has(call));
  }
  return calls.length > 0;
}

/** Returns a function that tells without waiting whether a file call has been hanging. */
export function watchFileCalls(): () => boolean {
  let previous = new Set<object>();
  let hung = new Set<object>();
  setInterval(() => {
    const running = fileCalls();
    hung = new Set(running.filter((call) => previous.has(call)));
    previous = new Set(running);
  }, HUNG_MS).unref();
  return () => fileCalls().some((call) => hung.has(call));
}

/**
 * Ends the process without waiting for its threads. Replacing the program keeps the exit code, and
 * also works for a container's first process, which ignores its own signals.
 */
export function exitAtOnce(exitCode: number): void {
  process.execve?.(
    process.execPath,
    [process.execPath, '-e', `process.exit(${exitCode})`],
    helperEnvironment(),
  );
  // Only a platform without `execve` gets here.
  process.removeAllListeners('SIGTERM');
  // For systemd, only the first is a clean end.
  process.kill(process.pid, exitCode === 0 ? 'SIGTERM' : 'SIGKILL');
}

function fileCalls(): readonly object[] {
  const requests = (process as Internals)._getActiveRequests?.() ?? [];
  return requests.filter(({ constructor }) => /^(FSReq|File)/.test(constructor.name));
}
