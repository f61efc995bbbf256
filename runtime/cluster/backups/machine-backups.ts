/** Adds scheduled backups to `keelson serve`. */
import { formatAddress } from '../../../base/node';
import { reachable } from '../options';
import { dataPaths } from '../../data-dir/data-directory';
import { startService, type RunningService, type ServiceContext } from '../../service';
import { backupScheduleOf, type BackupOptions } from './options';

/** Starts a machine, and once it is ready the backups that the options ask for. */
export function startMachineWithBackups(
  options: BackupOptions & { readonly dataDir: string },
  { clock, logger }: ServiceContext,
  startMachine: () => Promise<RunningService>,
): Promise<RunningService> {
  const schedule = backupScheduleOf(options);
  if (schedule === undefined) return startMachine();
  const { startBackups } = require('./start-backups') as typeof import('./start-backups');
  return startService(logger, async (defer) => {
    const machine = await startMachine();
    defer(() => machine.close());
    // A machine's first address is its replica's.
    const replica = reachable(machine.addresses[0] ?? '');
    const backups = startBackups({
      schedule,
      clock,
      paths: dataPaths(options.dataDir),
      ...(replica && { preferredEndpoint: formatAddress(replica) }),
      log: (level, line) => logger[level](line),
      onStatus: (status) => machine.reportBackups?.(status),
    });
    defer(() => backups.close());
    return machine;
  });
}
