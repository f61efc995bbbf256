/** Reads events from the log of a process. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import type { RunningCluster } from './running-cluster';

type Logged = Pick<RunningCluster, 'dataDir'>;

/** Where a process logs. */
export function logOf({ dataDir }: Logged, name: string): string {
  return join(dataPaths(dataDir).logs, `${name}.log`);
}

/** How many lines of its log match. */
export function countLogged(cluster: Logged, name: string, pattern: RegExp): number {
  const path = logOf(cluster, name);
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  return lines.filter((line) => pattern.test(line)).length;
}
