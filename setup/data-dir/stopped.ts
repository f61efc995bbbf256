/** Tells from its lock files whether the cluster of a data directory is stopped. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { delay, type Clock } from '../../base/ports/clock';
import type { StoreOptions } from '../settings/options';
import { findOriginal } from './copies';
import { dataPaths, readClusterFile } from './data-directory';

/** A script may run `keelson up &` just before the command. */
const START_GRACE_MS = 1_500;
const POLL_MS = 100;

/**
 * The error for a cluster that has all its members in the data directory, none of them running.
 * Undefined if that is not certain: members elsewhere, or lock files left by a crash.
 */
export function stoppedClusterError(options: StoreOptions): CommandError | undefined {
  if (options.endpoints !== undefined) return undefined;
  const paths = dataPaths(options.dataDir);
  const cluster = readClusterFile(paths);
  if (cluster === undefined || cluster.machines !== undefined) return undefined;
  // These have more specific errors.
  if (cluster.storage === 'etcd' || findOriginal(paths, cluster) !== undefined) return undefined;
  const isUnlocked = (directory: string): boolean =>
    existsSync(directory) && !existsSync(join(directory, 'lock'));
  const directories = [paths.root, ...cluster.members.map(({ name }) => paths.member(name))];
  if (!directories.every(isUnlocked)) return undefined;
  return new CommandError(
    `The cluster in ${paths.root} is not running. Start it with \`keelson up\`.`,
  );
}

/** Throws if the cluster is stopped, where a client would retry until its timeout. */
export async function rejectStoppedCluster(options: StoreOptions, clock: Clock): Promise<void> {
  const deadlineMs = clock.monotonicMs() + START_GRACE_MS;
  for (;;) {
    const error = stoppedClusterError(options);
    if (error === undefined) return;
    if (clock.monotonicMs() >= deadlineMs) throw error;
    await delay(clock, POLL_MS);
  }
}
