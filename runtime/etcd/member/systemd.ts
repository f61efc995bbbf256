/** Reports readiness to a unit with `Type=notify`. */
import { execFile } from 'node:child_process';
import type { Logger } from '../../../base/ports/logger';

const TIMEOUT_MS = 10_000;

/**
 * Node.js cannot send Unix datagrams, so this runs `systemd-notify`. systemd accepts the message of
 * an unprivileged child process only with `NotifyAccess=all`.
 */
export function notifySystemd(logger: Logger): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return;
  execFile('systemd-notify', ['--ready'], { timeout: TIMEOUT_MS }, (error) => {
    if (error === null) logger.info('notified systemd; Type=notify needs NotifyAccess=all');
    else logger.warn('cannot notify systemd; use Type=exec', { error: error.message });
  });
}
