/** The subject, names and usages of each certificate that keelson issues. */
import { isIP } from 'node:net';
import { parseAddress, type CertificateRequest } from '../../base/node';
import type { MemberAddress } from '../../store/membership';
import { memberIdName } from '../../store/replica/withdrawal/records';

/** A certificate request without its validity. */
export type LeafProfile = Omit<CertificateRequest, 'validDays' | 'nowMs'>;

/** The name in the certificate that API servers and commands show to replicas. */
export const STORE_CLIENT = 'keelson store client';

const LOOPBACK_NAMES = ['localhost', '127.0.0.1', '::1'];

/**
 * What members may take for a member's name, which is one label, or for a name with an ID. Node
 * ignores a final dot when it verifies a name.
 */
const IDENTIFYING_NAME = /^([^.:]*|(peer|client|member)\.[0-9a-f]{16})\.*$/i;

/** The DNS names of the API server inside a cluster. */
export const SERVICE_NAMES = [
  'kubernetes',
  'kubernetes.default',
  'kubernetes.default.svc',
  'kubernetes.default.svc.cluster.local',
];

/** The user of the generated kubeconfig. */
export const ADMIN_PROFILE: LeafProfile = userProfile('kubernetes-admin', ['system:masters']);

/** Prometheus, which Kubernetes' role of that name lets read metrics and health checks. */
export const MONITORING_PROFILE: LeafProfile = userProfile('system:keelson:monitoring', [
  'system:monitoring',
]);

/** A user of the Kubernetes API. */
export function userProfile(name: string, groups: readonly string[]): LeafProfile {
  return { ...clientProfile(name), organizations: groups };
}

/** An API server as a client of aggregated API servers. */
export const FRONT_PROXY_PROFILE: LeafProfile = clientProfile('front-proxy-client');

/** The DNS name in every member's certificate, which clients and peers verify (N1). */
export function peerNameOf(clusterId: string): string {
  return `peer.${clusterId}`;
}

/** The DNS name in the certificate of the store's clients. */
export function clientNameOf(clusterId: string): string {
  return `client.${clusterId}`;
}

/** An API server or a command as a client of the store. A machine's ends with its member. */
export function storeClientProfile(clusterId: string, memberId?: string): LeafProfile {
  const owner = memberId === undefined ? [] : [memberIdName(memberId)];
  return { ...clientProfile(STORE_CLIENT), dnsNames: [clientNameOf(clusterId), ...owner] };
}

/**
 * A replica. Its host is included for etcd clients, which verify the address they dial. The clients
 * that a restore has kept may verify the name of one of `formerClusterIds`. The own cluster's name
 * must come first, because members tell by it whose machine this is (S89). Of `sharedNames`, it
 * gets those that could not make it pass for another member or client.
 */
export function memberProfile(
  clusterId: string,
  member: MemberAddress,
  formerClusterIds: readonly string[] = [],
  sharedNames: readonly string[] = [],
): LeafProfile {
  const { name, memberId, address } = member;
  const host = parseAddress(address)?.host ?? name;
  const peerNames = [clusterId, ...formerClusterIds].map(peerNameOf);
  const own = [name, ...peerNames, ...LOOPBACK_NAMES, host, memberIdName(memberId)];
  return {
    commonName: name,
    organizations: [],
    ...splitNames([...own, ...sharedNames.filter((each) => !IDENTIFYING_NAME.test(each))]),
    usages: ['server', 'client'],
  };
}

/** An API server that is reached under `names`, besides the usual ones. */
export function servingProfile(names: readonly string[]): LeafProfile {
  return {
    commonName: 'keelson apiserver',
    organizations: [],
    ...splitNames([...LOOPBACK_NAMES, ...SERVICE_NAMES, ...names]),
    usages: ['server'],
  };
}

function clientProfile(commonName: string): LeafProfile {
  return { commonName, organizations: [], dnsNames: [], ipAddresses: [], usages: ['client'] };
}

function splitNames(names: readonly string[]): Pick<LeafProfile, 'dnsNames' | 'ipAddresses'> {
  const all = [...new Set(names)];
  return {
    dnsNames: all.filter((name) => isIP(name) === 0),
    ipAddresses: all.filter((name) => isIP(name) !== 0),
  };
}
