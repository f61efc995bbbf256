/**
 * How a supervised process and `keelson up` talk, over Node's channel between parent and child:
 *
 *   child -> supervisor   ready {addresses, metrics} · failed {message, isFinal} · hint {message}
 *   supervisor -> child   stop · renewCertificates · backupStatus {status}
 *
 * The channel is also the guard against orphans: however the supervisor ends, SIGKILL included,
 * the system closes its end, and the child stops itself. Any program may start `keelson up` or a
 * single process so, tests do, and nothing outlives them. A process started by hand has no channel;
 * it is stopped by SIGINT or SIGTERM, and lives on when its shell ends.
 */
import { isatty } from 'node:tty';
import type { BackupStatus } from '../../backup/schedule/status';
import type { ChildPlaces } from '../../setup/connect/up-file';

/** Set in the environment of supervised processes. */
export const SUPERVISED_VARIABLE = 'KEELSON_SUPERVISED';

/** Tells a supervised process the `path` and `id` of its supervisor's directory, as JSON. */
export const DIRECTORY_VARIABLE = 'KEELSON_SUPERVISOR_DIRECTORY';

/** The exit code of a replica whose member was removed. It is not started again. */
export const REMOVED_EXIT_CODE = 10;

/** What a child tells. */
export type ChildMessage =
  | ({ readonly kind: 'ready' } & ChildPlaces)
  | { readonly kind: 'failed'; readonly message: string; readonly isFinal?: boolean }
  | { readonly kind: 'hint'; readonly message: string };

/** What a child is told. */
export type SupervisorMessage =
  | { readonly kind: 'stop' }
  | { readonly kind: 'renewCertificates' }
  | { readonly kind: 'backupStatus'; readonly status: BackupStatus };

/** A child's view of its parent. */
export interface ChildChannel {
  readonly isSupervised: boolean;
  /** The data directory that the supervisor has locked. */
  readonly directory: { readonly path: string; readonly id: string } | undefined;
  /** Aborted when this process has to stop. */
  readonly stop: AbortSignal;
  tell(message: ChildMessage): void;
  onRenewCertificates(run: () => void): void;
  onBackupStatus(run: (status: BackupStatus) => void): void;
}

/** Runs something when the parent that opened this process's IPC channel has exited. */
export function onParentGone(run: () => void): void {
  if (process.send === undefined) return;
  process.on('disconnect', run);
  if (!process.connected) run();
}

/**
 * Runs something when the terminal is gone. A process that has none, as behind GNU's `nohup`, goes
 * on: Node has undone the "ignore" that it inherited, and would end at SIGHUP without a listener.
 */
export function onTerminalGone(run: () => void): void {
  const hasTerminal = [0, 1, 2].some((fd) => isatty(fd));
  process.on('SIGHUP', hasTerminal ? run : () => undefined);
}

/** Joins this process to its supervisor if it has one, and to its signals. */
export function openChildChannel(): ChildChannel {
  const stop = new AbortController();
  const isSupervised = process.env[SUPERVISED_VARIABLE] !== undefined && process.send !== undefined;
  const directory = isSupervised ? process.env[DIRECTORY_VARIABLE] : undefined;
  let renew: (() => void) | undefined;
  let showBackups: ((status: BackupStatus) => void) | undefined;
  const end = (): void => stop.abort();
  process.on('SIGTERM', end);
  // Control-C reaches the whole group: a supervised process waits for the supervisor's order.
  process.on('SIGINT', isSupervised ? () => undefined : end);
  onTerminalGone(isSupervised ? () => undefined : end);
  onParentGone(end);
  if (isSupervised) {
    process.on('message', (message: SupervisorMessage) => {
      if (message.kind === 'stop') end();
      else if (message.kind === 'backupStatus') showBackups?.(message.status);
      else renew?.();
    });
  }
  return {
    isSupervised,
    directory:
      directory === undefined ? undefined : (JSON.parse(directory) as ChildChannel['directory']),
    stop: stop.signal,
    tell: (message) => {
      // The supervisor may be gone this very moment; `disconnect` then says so.
      if (isSupervised && process.connected)
        process.send?.(message, undefined, {}, () => undefined);
    },
    onRenewCertificates: (run) => (renew = run),
    onBackupStatus: (run) => (showBackups = run),
  };
}
