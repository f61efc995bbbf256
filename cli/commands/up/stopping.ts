/** The ways to stop `keelson up`. */
import type { Socket } from 'node:net';
import { onParentGone, onTerminalGone } from '../../../supervisor/children/child-channel';
import { quoteForShell } from '../../../base/encoding/shell';
import { isDetached } from './detach';

/** The flags that add a way to stop the process. */
export interface StopFlags {
  readonly exitOnStdinClose?: boolean;
}

/** Calls `stop` on each signal, and when the terminal or the parent process is gone. */
export function onStopRequest(
  flags: StopFlags,
  stop: () => void,
  outlivesParent: () => boolean,
): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, stop);
  onTerminalGone(stop);
  onParentGone(() => {
    if (!outlivesParent()) stop();
  });
  // The IPC channel alone must not keep this process alive.
  process.channel?.unref();
  if (flags.exitOnStdinClose !== true) return;
  process.stdin.once('end', stop).once('error', stop).resume();
  // Nor must an open pipe. A file has no `unref`.
  (process.stdin as Partial<Socket>).unref?.();
}

/** What the user does to stop it, for the banner. */
export function stopHint(dataDir: string): string {
  return isDetached()
    ? `Run \`keelson down --data-dir ${quoteForShell(dataDir)}\``
    : 'Press Ctrl-C';
}
