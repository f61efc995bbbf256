/**
 * The folder of a data directory that has all that Prometheus needs, and no other secret:
 *
 *   prometheus.yaml, alerts.yaml, dashboard.json   copies of the package's `monitoring/`
 *   targets.json                                   the processes to scrape
 *   ca.crt, client.pem                             for the targets with TLS, as `system:monitoring`
 *
 * Its paths are relative, so it can be mounted or copied elsewhere.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFileSync } from '../../base/files/durable';
import { packageRoot } from '../../base/node/package-info';
import { removeAbandonedFiles, temporaryOf } from '../data-dir/abandoned-files';
import {
  makePrivateDirectory,
  readOptionalFile,
  type ClusterFile,
  type DataPaths,
} from '../data-dir/data-directory';
import { atOwnPath } from '../data-dir/own-directories';
import { pkiPaths, readPem } from '../pki/pki';

/** A process, and the `host:port` of its `/metrics`. */
export interface ScrapeTarget {
  readonly name: string;
  readonly role: 'replica' | 'apiserver';
  readonly address: string;
  /** By default, only an API server has. */
  readonly hasTls?: boolean;
}

/** Texts by file name. */
type Files = Readonly<Record<string, string>>;

const SHIPPED = ['alerts.yaml', 'dashboard.json', 'prometheus.yaml'];
const OWNER_MODE = 0o600;
const GROUP_READ = 0o040;

/** The package's files. */
export function readShippedFiles(): Files {
  const read = (name: string): string =>
    readFileSync(join(packageRoot(), 'monitoring', name), 'utf8');
  return Object.fromEntries(SHIPPED.map((name) => [name, read(name)]));
}

/** Copies from `pki/`. Certificate and key share a file, so that they are replaced at once. */
export function writeScrapeCredentials(paths: DataPaths): void {
  const { apiAuthority, monitoring } = pkiPaths(paths.pki);
  writeMonitoringFiles(paths, {
    'ca.crt': readPem(apiAuthority.certificate),
    'client.pem': `${readPem(monitoring.certificate).trimEnd()}\n${readPem(monitoring.key)}`,
  });
}

/** Writes the file for Prometheus' `file_sd_configs`, with the labels that the rules select by. */
export function writeScrapeTargets(
  paths: DataPaths,
  { clusterId, copyId }: ClusterFile,
  targets: readonly ScrapeTarget[],
): void {
  const groups = targets.map(({ name, role, address, hasTls = role === 'apiserver' }) => ({
    targets: [address],
    labels: {
      __scheme__: hasTls ? 'https' : 'http',
      instance: name,
      keelson_cluster: copyId ?? clusterId,
      keelson_role: role,
    },
  }));
  writeMonitoringFiles(paths, { 'targets.json': `${JSON.stringify(groups, undefined, 2)}\n` });
}

/** Replaces those that differ. The folder's group may read them if it may read the folder. */
export function writeMonitoringFiles(paths: DataPaths, files: Files): void {
  if (!existsSync(paths.monitoring)) makePrivateDirectory(paths.monitoring);
  atOwnPath(paths.monitoring, (folder) => {
    const mode = OWNER_MODE | (statSync(folder).mode & GROUP_READ);
    // The `.gitignore` above may be a user's, or that of an earlier release.
    for (const [name, text] of Object.entries({ '.gitignore': '*\n', ...files })) {
      const path = join(folder, name);
      if (readOptionalFile(path) === text) continue;
      removeAbandonedFiles(folder, name);
      replaceFileSync(path, temporaryOf(path), text, mode);
    }
  });
}
