/**
 * The directory from which a cluster on several machines is administered:
 *
 *   cluster.json, kubeconfig
 *   pki/             CA keys, and the administrator's certificates
 *   keelson-monitoring/
 *   bundles/NAME/    the data directory of one machine: cluster.json, pki/, keelson.service
 *
 * A bundle has only the private keys that its two processes use. Without a CA key, a machine can
 * neither issue certificates nor extend its own.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { move } from '../../base/files/durable';
import { builtPath } from '../../base/node/package-info';
import {
  dataPaths,
  makePrivateDirectory,
  readClusterFile,
  updateClusterFile,
  writeClusterFile,
  writePrivateFile,
  type ClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../data-dir/data-directory';
import { writeKubeconfig } from '../data-dir/kubeconfig';
import {
  readShippedFiles,
  writeMonitoringFiles,
  writeScrapeCredentials,
  writeScrapeTargets,
} from '../monitoring/folder';
import { Issuer, type IssuerOptions } from '../pki/issuer';
import { issueServerCertificates, loadAuthorities, pkiPaths, readPem } from '../pki/pki';
import { ADMIN_PROFILE, MONITORING_PROFILE, storeClientProfile } from '../pki/profiles';
import { ensureSigningKey } from '../pki/service-account-keys';
import { namesOf } from './names';
import { apiAddressOf, contextNameOf, hostOf, scrapeTargetsOf } from './plan';
import { keepUnnamed } from './unnamed-certificates';

const AUTHORITIES = ['storeAuthority', 'apiAuthority', 'frontProxyAuthority'] as const;

/** The bundle of a member; relative if `dataDir` is. */
export function bundleDirectory(dataDir: string, name: string): string {
  return join(dataDir, 'bundles', name);
}

/** Fills a new directory. CAs and a signing key that its `pki/` has already are kept. */
export async function createAdminDirectory(
  paths: DataPaths,
  cluster: ClusterFile,
  nowMs: number,
): Promise<void> {
  makePrivateDirectory(paths.pki);
  ensureSigningKey(pkiPaths(paths.pki).serviceAccounts);
  writePrivateFile(join(paths.root, '.gitignore'), '*\n');
  for (const member of cluster.members) await createBundle(paths, cluster, member);
  await issueCredentials(paths, cluster, { nowMs });
  writeClusterFile(paths, cluster);
}

/** Writes a bundle without its `pki/`. That of a former member of the same name is set aside. */
export async function createBundle(
  paths: DataPaths,
  cluster: ClusterFile,
  member: ClusterMember,
): Promise<void> {
  const { name, memberId } = member;
  const bundle = dataPaths(bundleDirectory(paths.root, name));
  const former = readClusterFile(bundle)?.members.find((each) => each.name === name);
  if (former?.memberId === memberId) return;
  if (former !== undefined) await move(bundle.root, paths.removed(former));
  makePrivateDirectory(bundle.root);
  const unit = readFileSync(builtPath('setup/machines/keelson.service'), 'utf8');
  writePrivateFile(join(bundle.root, 'keelson.service'), unit);
  const members = cluster.members.map((each) => (each.name === name ? member : each));
  writeClusterFile(bundle, { ...cluster, members, bundleOf: name });
}

/** Gives a member's bundle its new address, since the bundle may not have been copied yet. */
export function moveBundle(paths: DataPaths, { name, memberId, address }: ClusterMember): void {
  const bundle = dataPaths(bundleDirectory(paths.root, name));
  if (readClusterFile(bundle) === undefined) return;
  updateClusterFile(bundle, (cluster) => ({
    ...cluster,
    members: cluster.members.map((each) =>
      each.memberId === memberId ? { ...each, address } : each,
    ),
  }));
}

/** Throws for a bundle, where a command needs the admin directory. */
export function rejectBundle(paths: DataPaths, { bundleOf }: ClusterFile): void {
  if (bundleOf === undefined) return;
  throw new CommandError(
    `${paths.root} is the bundle of ${bundleOf} and has no CA keys. Set --data-dir to ` +
      'the directory that keelson init or snapshot restore created.',
  );
}

/** Throws unless certificates can be issued here, under the CAs that the cluster trusts. */
export async function checkAuthorities(
  paths: DataPaths,
  cluster: ClusterFile,
  nowMs: number,
): Promise<void> {
  rejectBundle(paths, cluster);
  const pki = pkiPaths(paths.pki);
  const missing = AUTHORITIES.map((name) => pki[name].key).find((key) => !existsSync(key));
  if (missing !== undefined) {
    throw new CommandError(`The CA key ${missing} is missing. Restore it from a backup.`);
  }
  await loadAuthorities(new Issuer({ nowMs }), pki, cluster.clusterId);
}

/** Updates the kubeconfig and the `pki/` of the bundles of `options.members`, by default all. */
export async function issueCredentials(
  paths: DataPaths,
  cluster: ClusterFile,
  options: IssuerOptions & { readonly members?: readonly ClusterMember[] },
): Promise<readonly string[]> {
  const { clusterId, machines } = cluster;
  const { members = cluster.members } = options;
  const pki = pkiPaths(paths.pki);
  const issuer = new Issuer(options);
  const authorities = await loadAuthorities(issuer, pki, clusterId);
  await issuer.leaf(pki.admin, authorities.api, ADMIN_PROFILE);
  await issuer.leaf(pki.monitoring, authorities.api, MONITORING_PROFILE);
  await issuer.leaf(pki.storeClient, authorities.store, storeClientProfile(clusterId));
  const pkiOf = ({ name }: ClusterMember): string =>
    dataPaths(bundleDirectory(paths.root, name)).pki;
  for (const member of members) {
    keepUnnamed(bundleDirectory(paths.root, member.name));
    await issueServerCertificates(issuer, authorities, {
      directory: pkiOf(member),
      cluster: { ...cluster, members: [member], bundleOf: member.name },
      apiNames: [hostOf(member.address), ...(machines ? namesOf(machines) : [])],
    });
  }
  const issued = issuer.write();
  for (const member of members) copySharedFiles(paths.pki, pkiOf(member));
  writeScrapeCredentials(paths);
  writeAddresses(paths, cluster);
  return issued;
}

/** Updates the files that list the machines: the kubeconfig, and those for Prometheus. */
export function writeAddresses(paths: DataPaths, cluster: ClusterFile): void {
  writeAdminKubeconfig(paths, cluster);
  writeMonitoringFiles(paths, readShippedFiles());
  writeScrapeTargets(paths, cluster, cluster.members.flatMap(scrapeTargetsOf));
}

/** One context per machine, after that of the load balancer if there is one. */
function writeAdminKubeconfig(paths: DataPaths, { members, machines }: ClusterFile): void {
  const pki = pkiPaths(paths.pki);
  const contexts = members.map((member) => ({
    name: contextNameOf(member),
    server: `https://${apiAddressOf(member)}`,
  }));
  if (machines?.loadBalancer !== undefined) {
    contexts.unshift({ name: 'keelson', server: `https://${machines.loadBalancer}` });
  }
  writeKubeconfig(paths.kubeconfig, {
    authority: readPem(pki.apiAuthority.certificate),
    certificate: readPem(pki.admin.certificate),
    key: readPem(pki.admin.key),
    contexts,
  });
}

function copySharedFiles(fromDirectory: string, toDirectory: string): void {
  const from = pkiPaths(fromDirectory);
  const to = pkiPaths(toDirectory);
  for (const name of AUTHORITIES) {
    writePrivateFile(to[name].certificate, readPem(from[name].certificate));
  }
  for (const name of ['publicKeys', 'signingKey'] as const) {
    writePrivateFile(to.serviceAccounts[name], readPem(from.serviceAccounts[name]));
  }
}
