/**
 * Keeps etcd out of a data directory that keelson has taken over (S63). Installers put etcd's
 * command back when they run again. etcd would serve its old `member/`, or start empty without one,
 * but fails if `member` is a file. So does a backup job that copies `member/snap/db`.
 */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { moveSync } from '../../../base/files/durable';
import { systemCode } from '../../../base/node';
import type { Logger } from '../../../base/ports/logger';
import { unusedPath, writePrivateFile } from '../data-directory';
import { isLocked } from './stopped-etcd';

/** What etcd's `member/` is renamed to. */
export const RETIRED = 'member.before-keelson';

const NOTICE = `This data directory belongs to keelson etcd, and its current data is in keelson/.
This file keeps etcd from starting here, empty or with the outdated ${RETIRED}/.
To go back to etcd, see docs/store/leaving-etcd.md in the keelson package.
`;

/** Whether `member` is etcd's folder, and not the file that replaces it. */
export function hasEtcdData(dataDir: string): boolean {
  const path = join(dataDir, 'member');
  return existsSync(path) && statSync(path).isDirectory();
}

/** Whether a notice file stands in place of etcd's `member` folder. */
export function hasNotice(dataDir: string): boolean {
  return existsSync(join(dataDir, 'member')) && !hasEtcdData(dataDir);
}

/** Runbooks wipe a member by deleting `member`. Call this only if the file has existed. */
export function warnIfWiped(dataDir: string, logger: Logger): void {
  if (existsSync(join(dataDir, 'member'))) return;
  logger.warn('deleting member did not wipe this member; for that, move the data directory aside', {
    dataDir,
  });
}

/** Renames `member/`, and puts a file in its place. Can be repeated after a crash at any point. */
export function retireEtcd(dataDir: string, logger: Logger): void {
  const path = join(dataDir, 'member');
  const database = join(path, 'snap', 'db');
  if (existsSync(database) && isLocked(database)) {
    throw new CommandError(`etcd is running in ${dataDir}. Stop it first.`);
  }
  try {
    if (hasEtcdData(dataDir)) {
      const keptAt = unusedPath(join(dataDir, RETIRED));
      moveSync(path, keptAt);
      logger.info("moved etcd's outdated data aside", { keptAt });
    }
    if (!existsSync(path)) writePrivateFile(path, NOTICE);
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    // A mount point, or a parent that is not writable, does not keep the member from working.
    logger.warn('etcd could still start here and serve outdated data; replace this with a file', {
      path,
      error: String(error),
    });
  }
}
