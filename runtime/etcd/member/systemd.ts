/**
 * Tells systemd of readiness and of progress. Node.js cannot send Unix datagrams, so this runs
 * `systemd-notify`. systemd accepts the message of an unprivileged child process only with
 * `NotifyAccess=all`.
 */
import { runToEnd } from '../../../base/node/process/child-process';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';

const TIMEOUT_MS = 10_000;
const EXTENSION = { everyMs: 5_000, byMs: 90_000, cpuMsMin: 100 } as const;

/** Reports readiness to a unit with `Type=notify`. */
export function notifySystemd(logger: Logger): void {
  notify('--ready', (error) => {
    if (error === undefined) logger.info('notified systemd; Type=notify needs NotifyAccess=all');
    else logger.warn('cannot notify systemd; use Type=exec', { error });
  });
}

/**
 * Extends the unit's timeout while `run` works. CPU time is the sign of that, since it covers every
 * step: a process that hangs, or waits for disk space or a peer, still times out.
 */
export async function withExtendedTimeout<T>(
  clock: Clock,
  run: () => Promise<T>,
  cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1_000,
): Promise<T> {
  let cancel: Cancel;
  const watch = (sinceMs: number): void => {
    cancel = clock.after(EXTENSION.everyMs, () => {
      const usedMs = cpuMs();
      // Without systemd-notify, the unit's own timeout applies.
      if (usedMs - sinceMs >= EXTENSION.cpuMsMin)
        notify(`EXTEND_TIMEOUT_USEC=${EXTENSION.byMs * 1_000}`, () => undefined);
      watch(usedMs);
    });
  };
  watch(cpuMs());
  return run().finally(() => cancel());
}

function notify(message: string, done: (error: string | undefined) => void): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return;
  runToEnd('systemd-notify', [message], { timeoutMs: TIMEOUT_MS }).then(
    ({ complaint }) => done(complaint),
    (error: unknown) => done((error as Error).message),
  );
}
