/** Lists and renews the certificates of a data directory. Running processes reload them. */
import { X509Certificate } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { readUpFile } from '../cluster/up-file';
import {
  dataPaths,
  readOptionalFile,
  requireClusterFile,
  writePrivateFile,
  type ClusterFile,
  type DataPaths,
} from '../data-dir/data-directory';
import { checkAuthorities, issueCredentials } from '../machines/admin-directory';
import { ensureCertificates, pkiPaths, readPem } from '../pki/pki';
import { ensureSigningKey } from '../pki/service-account-keys';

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
    const expires = new Date(readCertificate(join(paths.pki, file)).validTo);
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
  if (cluster.machines === undefined) {
    return { cluster, renewed: await renewLocal(paths, cluster, nowMs) };
  }
  await checkAuthorities(paths, cluster, nowMs);
  ensureSigningKey(pkiPaths(paths.pki).serviceAccounts);
  return { cluster, renewed: await issueCredentials(paths, cluster, { nowMs, renewAll: true }) };
}

/** The flags of `keelson up` are not stored, so names and servers are kept from the old files. */
async function renewLocal(
  paths: DataPaths,
  cluster: ClusterFile,
  nowMs: number,
): Promise<readonly string[]> {
  const { apiServer, apiAuthority, admin } = pkiPaths(paths.pki);
  const altNames = readCertificate(apiServer.certificate).subjectAltName?.split(', ') ?? [];
  const apiNames = altNames.map(hostOfAltName);
  const encode = (file: string): string => Buffer.from(readPem(file)).toString('base64');
  const embedded = [apiAuthority.certificate, admin.certificate, admin.key].map((file) => ({
    file,
    before: encode(file),
  }));
  const renewed = await ensureCertificates({
    directory: paths.pki,
    cluster,
    apiNames,
    nowMs,
    renewAll: true,
  });
  const kubeconfig = readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig;
  let text = readOptionalFile(kubeconfig);
  if (text === undefined) return renewed;
  for (const { file, before } of embedded)
    text = text.replaceAll(`: ${before}\n`, `: ${encode(file)}\n`);
  writePrivateFile(kubeconfig, text);
  return renewed;
}

/** `DNS:a` gives `a`, and `IP Address:0:0:0:0:0:0:0:1` gives `::1`. */
function hostOfAltName(altName: string): string {
  const host = altName.slice(altName.indexOf(':') + 1);
  return host.includes(':') ? new SocketAddress({ address: host, family: 'ipv6' }).address : host;
}

function readCertificate(file: string): X509Certificate {
  const pem = readPem(file);
  try {
    return new X509Certificate(pem);
  } catch (error) {
    throw new CommandError(`The certificate ${file} is invalid (${(error as Error).message}).`);
  }
}
