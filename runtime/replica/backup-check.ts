/** Wires up a sole member's look at its backups, and loads that code only if it is needed (S91). */
import type { SoleLog } from '../../store/replica';
import type { ServiceContext } from '../service';
import type { Membership } from './member-identity';

/** Undefined without scheduled backups. */
export function backupCheckOf(
  { backupDir, backupOwnerId }: Partial<Record<'backupDir' | 'backupOwnerId', string | undefined>>,
  { config, directory: location }: Membership,
  { clock, logger }: ServiceContext,
): ((log: SoleLog) => Promise<void>) | undefined {
  if (backupDir === undefined) return undefined;
  const ownerId = backupOwnerId ?? config.clusterId;
  return (log) => {
    const { rejectOldCopy } =
      require('../../backup/read/later-backups') as typeof import('../../backup/read/later-backups');
    return rejectOldCopy({ backupDir, ownerId, location, clock, logger }, log);
  };
}
