/** Lists and renews the certificates of a data directory. Running processes reload them. */
import { X509Certificate } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../base/failure';
import { lockDirectory } from '../base/node';
import { readUpFile } from '../setup/connect/up-file';
import {
  dataPaths,
  requireClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { replaceKubeconfigCredentials } from '../setup/data-dir/kubeconfig';
import { atOwnPath } from '../setup/data-dir/own-directories';
import { checkAuthorities, issueCredentials } from '../setup/machines/admin-directory';
import { writeScrapeCredentials } from '../setup/monitoring/folder';
import { certifiedHosts, type IssuerOptions } from '../setup/pki/issuer';
import { ensureCertificates, pkiPaths, readPem } from '../setup/pki/pki';
import { ensureSigningKey } from '../setup/pki/service-account-keys';

/** A row of `keelson certs list`. */
export interface CertificateRow {
  readonly file: string;
  /** ISO 8601. */
  readonly expires: string;
  readonly daysLeft: number;
}

const DAY_MS = 24 * 60 * 60 * 1000;

/** The certificates in the directory's `pki/`. */
export function listCertificates(dataDir: string, nowMs: number): readonly CertificateRow[] {
  const paths = dataPaths(dataDir);
  requireClusterFile(paths);
  const files = readdirSync(paths.pki).filter((file) => file.endsWith('.crt'));
  return files.sort().map((file) => {
    const expires = readCertificate(join(paths.pki, file)).validToDate;
    const daysLeft = Math.floor((expires.getTime() - nowMs) / DAY_MS);
    return { file, expires: expires.toISOString(), daysLeft };
  });
}

/** Reissues every leaf with a new key under the same CAs, and updates the kubeconfig. */
export async function renewCertificates(
  dataDir: string,
  nowMs: number,
): Promise<{ readonly cluster: ClusterFile; readonly renewed: readonly string[] }> {
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  return { cluster, renewed: await updateCredentials(paths, cluster, { nowMs, renewAll: true }) };
}

/** Issues the leaves that are due, and brings the bundles and the kubeconfig up to date. */
export async function updateCredentials(
  paths: DataPaths,
  cluster: ClusterFile,
  options: IssuerOptions,
): Promise<readonly string[]> {
  const { apiServer, apiAuthority, admin, serviceAccounts } = pkiPaths(paths.pki);
  if (cluster.machines !== undefined) {
    await checkAuthorities(paths, cluster, options.nowMs);
    ensureSigningKey(serviceAccounts);
    return issueCredentials(paths, cluster, options);
  }
  // The flags of `keelson up` are not stored, so names and servers are kept from the old files.
  const apiNames = certifiedHosts(readCertificate(apiServer.certificate));
  const issued = await ensureCertificates({ ...options, directory: paths.pki, cluster, apiNames });
  ensureSigningKey(serviceAccounts);
  replaceKubeconfigCredentials(readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig, {
    authority: readPem(apiAuthority.certificate),
    certificate: readPem(admin.certificate),
    key: readPem(admin.key),
  });
  writeScrapeCredentials(paths);
  return issued;
}

/** Runs a change of the CAs or the names. Throws if another one is running. */
export async function withCertificatesLock<T>(paths: DataPaths, run: () => Promise<T>): Promise<T> {
  const lock = await atOwnPath(paths.pki, lockDirectory);
  if ('heldBy' in lock) {
    throw new CommandError(`Another keelson certs command is running in ${paths.root}.`);
  }
  return run().finally(() => lock.release());
}

function readCertificate(file: string): X509Certificate {
  const pem = readPem(file);
  try {
    return new X509Certificate(pem);
  } catch (error) {
    throw new CommandError(`The certificate ${file} is invalid (${(error as Error).message}).`);
  }
}
