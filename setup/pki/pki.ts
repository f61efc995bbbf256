/**
 * The certificates of a data directory. Each CA has its own users, so a Kubernetes user can neither
 * bypass RBAC at the store nor pose as the proxy in front of an aggregated API server.
 *
 *   store CA         members, and the store's clients (API servers, CLI)
 *   API CA           the API servers' serving certificate, and Kubernetes users
 *   front proxy CA   API servers as clients of aggregated API servers
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import type { CertifiedKey } from '../../base/node';
import type { MemberAddress } from '../../store/membership';
import { makePrivateDirectory, type ClusterFile } from '../data-dir/data-directory';
import type { CertificatePaths } from './authority';
import { Issuer, readPair, type IssuerOptions } from './issuer';
import {
  ADMIN_PROFILE,
  FRONT_PROXY_PROFILE,
  memberProfile,
  MONITORING_PROFILE,
  servingProfile,
  storeClientProfile,
} from './profiles';
import type { ServiceAccountKeyPaths } from './service-account-keys';

export { clientNameOf, peerNameOf, STORE_CLIENT } from './profiles';
export type { CertificatePaths };

/** All certificates of a cluster, by path. */
export interface PkiPaths {
  readonly storeAuthority: CertificatePaths;
  readonly apiAuthority: CertificatePaths;
  readonly frontProxyAuthority: CertificatePaths;
  readonly frontProxyClient: CertificatePaths;
  readonly storeClient: CertificatePaths;
  readonly apiServer: CertificatePaths;
  readonly admin: CertificatePaths;
  readonly monitoring: CertificatePaths;
  readonly serviceAccounts: ServiceAccountKeyPaths;
  member(name: string): CertificatePaths;
}

/** Where the certificates of a `pki/` directory are. */
export function pkiPaths(directory: string): PkiPaths {
  const pair = (name: string): CertificatePaths => ({
    certificate: join(directory, `${name}.crt`),
    key: join(directory, `${name}.key`),
  });
  return {
    storeAuthority: pair('store-ca'),
    apiAuthority: pair('api-ca'),
    frontProxyAuthority: pair('front-proxy-ca'),
    frontProxyClient: pair('front-proxy-client'),
    storeClient: pair('store-client'),
    apiServer: pair('apiserver'),
    admin: pair('admin'),
    monitoring: pair('monitoring'),
    serviceAccounts: {
      signingKey: join(directory, 'service-account.key'),
      publicKeys: join(directory, 'service-account.pub'),
    },
    member: (name) => pair(`member-${name}`),
  };
}

/** What the certificates of a cluster depend on. */
export interface PkiOptions extends IssuerOptions {
  readonly directory: string;
  readonly cluster: ClusterFile;
  /** Hosts and addresses under which clients reach the API servers, besides the usual ones. */
  readonly apiNames: readonly string[];
}

/** A cluster's CAs, with their keys. */
export type Authorities = Readonly<Record<'store' | 'api' | 'frontProxy', CertifiedKey>>;

/** Issues what is missing or about to expire, and returns the paths of those certificates. */
export async function ensureCertificates(options: PkiOptions): Promise<readonly string[]> {
  const paths = pkiPaths(options.directory);
  const issuer = new Issuer(options);
  const authorities = await loadAuthorities(issuer, paths, options.cluster.clusterId);
  await Promise.all([
    issueServerCertificates(issuer, authorities, options),
    issuer.leaf(paths.admin, authorities.api, ADMIN_PROFILE),
    issuer.leaf(paths.monitoring, authorities.api, MONITORING_PROFILE),
  ]);
  return issuer.write();
}

/** The common names of a new cluster's CAs. */
export function authorityNames(
  clusterId: string,
): Readonly<Record<'storeAuthority' | 'apiAuthority' | 'frontProxyAuthority', string>> {
  return {
    storeAuthority: `keelson store ${clusterId}`,
    apiAuthority: `keelson kubernetes ${clusterId}`,
    frontProxyAuthority: `keelson front proxy ${clusterId}`,
  };
}

/** Loads, renews or creates the CAs. */
export async function loadAuthorities(
  issuer: Issuer,
  paths: PkiPaths,
  clusterId: string,
): Promise<Authorities> {
  const names = authorityNames(clusterId);
  const [store, api, frontProxy] = await Promise.all([
    issuer.authority(paths.storeAuthority, names.storeAuthority),
    issuer.authority(paths.apiAuthority, names.apiAuthority),
    issuer.authority(paths.frontProxyAuthority, names.frontProxyAuthority),
  ]);
  return { store, api, frontProxy };
}

/** Issues the leaves that the given members and an API server need. */
export async function issueServerCertificates(
  issuer: Issuer,
  { store, api, frontProxy }: Authorities,
  { directory, cluster, apiNames }: Omit<PkiOptions, keyof IssuerOptions>,
): Promise<void> {
  makePrivateDirectory(directory);
  const paths = pkiPaths(directory);
  const { clusterId, members, bundleOf, predecessors } = cluster;
  const owner = members.find(({ name }) => name === bundleOf);
  // The replicas of `keelson up` listen only on loopback.
  const sharedNames = owner === undefined ? [] : apiNames;
  const options = { isExact: owner !== undefined };
  await Promise.all([
    ...members.map((member) =>
      issuer.leaf(
        paths.member(member.name),
        store,
        memberProfile(clusterId, member, predecessors?.clusterIds, sharedNames),
        options,
      ),
    ),
    issuer.leaf(paths.storeClient, store, storeClientProfile(clusterId, owner?.memberId)),
    issuer.leaf(paths.apiServer, api, servingProfile(apiNames), options),
    issuer.leaf(paths.frontProxyClient, frontProxy, FRONT_PROXY_PROFILE),
  ]);
}

/** Makes the certificate of one member, with the authority that is there. */
export async function ensureMemberCertificate(options: {
  readonly directory: string;
  readonly clusterId: string;
  readonly member: MemberAddress;
  readonly nowMs: number;
}): Promise<void> {
  const { directory, clusterId, member, nowMs } = options;
  const paths = pkiPaths(directory);
  if (readPair(paths.storeAuthority) === undefined) {
    throw new CommandError(
      `Cannot issue a certificate for ${member.name}: the CA certificate ` +
        `${paths.storeAuthority.certificate} or its key is missing. Restore it from a backup.`,
    );
  }
  const issuer = new Issuer({ nowMs });
  const commonName = authorityNames(clusterId).storeAuthority;
  const authority = await issuer.authority(paths.storeAuthority, commonName);
  await issuer.leaf(paths.member(member.name), authority, memberProfile(clusterId, member));
  issuer.write();
}

/** Reads a PEM file that must be there. */
export function readPem(path: string): string {
  try {
    // eslint-disable-next-line keelson/no-blocking-file-call -- the rule covers this function too
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw unreadablePem(path, error);
  }
}

/** The error for a PEM file that cannot be read. */
export function unreadablePem(path: string, error: unknown): CommandError {
  return new CommandError(`Cannot read the certificate file ${path}: ${(error as Error).message}`);
}
