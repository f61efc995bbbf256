/** The ways to stop `keelson up`. */
import { onParentGone, onTerminalGone } from '../../../runtime/supervisor/child-channel';
import { quoteForShell } from '../../../base/encoding/shell';
import { isDetached } from './detach';

/** Calls `stop` on each signal, and when the terminal or the parent process is gone. */
export function onStopRequest(stop: () => void, outlivesParent: () => boolean): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, stop);
  onTerminalGone(stop);
  onParentGone(() => {
    if (!outlivesParent()) stop();
  });
  // The IPC channel alone must not keep this process alive.
  process.channel?.unref();
}

/** What the user does to stop it, for the banner. */
export function stopHint(dataDir: string): string {
  return isDetached()
    ? `Run \`keelson down --data-dir ${quoteForShell(dataDir)}\``
    : 'Press Ctrl-C';
}
