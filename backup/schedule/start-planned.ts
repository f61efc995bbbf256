/** Starts the backups of `keelson up` or `serve`, and loads their code only if there are any. */
import type { RunningBackups, StartBackupsOptions } from './start-backups';

/** Undefined if the plan has no schedule. */
export function startPlannedBackups(options: StartBackupsOptions): RunningBackups | undefined {
  if (options.plan.schedule === undefined) return undefined;
  const { startBackups } = require('./start-backups') as typeof import('./start-backups');
  return startBackups(options);
}
