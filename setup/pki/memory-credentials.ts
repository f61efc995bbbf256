/** The certificates of an in-memory server: generated at each start and never written to disk. */
import type { FrontProxy } from '../../apiserver/aggregation';
import { createAuthority, issueCertificate, type CertifiedKey } from '../../base/node';
import { ADMIN_PROFILE, FRONT_PROXY_PROFILE, servingProfile } from './profiles';

/** A generated CA, and its client certificate of `FRONT_PROXY_PROFILE`. */
export interface FrontProxyPki extends Pick<FrontProxy, 'clientCertificate'> {
  readonly ca: string;
}

const VALID_DAYS = 365;

/** A CA, and the two certificates that every server needs from it. */
export interface MemoryPki {
  readonly ca: CertifiedKey;
  readonly serving: CertifiedKey;
  /** What `serving` is valid for, besides loopback. */
  readonly hosts: readonly string[];
  /** A client certificate in the group `system:masters`. */
  readonly admin: CertifiedKey;
}

/** Generates a PKI. The serving certificate is valid for loopback and for `hosts`. */
export async function createMemoryPki(hosts: readonly string[], nowMs: number): Promise<MemoryPki> {
  const ca = await createAuthority({ commonName: 'keelson CA', validDays: VALID_DAYS, nowMs });
  const [serving, admin] = await Promise.all([
    issueServingCertificate(ca, hosts, nowMs),
    issueCertificate(ca, { ...ADMIN_PROFILE, validDays: VALID_DAYS, nowMs }),
  ]);
  return { ca, serving, hosts, admin };
}

/** Generates a front-proxy CA. Its client certificate is issued when an APIService needs it. */
export async function createFrontProxyPki(nowMs: number): Promise<FrontProxyPki> {
  const validity = { validDays: VALID_DAYS, nowMs };
  const ca = await createAuthority({ commonName: 'keelson front proxy', ...validity });
  let client: Promise<CertifiedKey> | undefined;
  return {
    ca: ca.certificate,
    clientCertificate: () =>
      (client ??= issueCertificate(ca, { ...FRONT_PROXY_PROFILE, ...validity })),
  };
}

/** Issues a server certificate for loopback and for `hosts`. */
export function issueServingCertificate(
  ca: CertifiedKey,
  hosts: readonly string[],
  nowMs: number,
): Promise<CertifiedKey> {
  return issueCertificate(ca, { ...servingProfile(hosts), validDays: VALID_DAYS, nowMs });
}

/** Issues the client certificate of a user. */
export function issueUserCertificate(
  ca: CertifiedKey,
  user: { readonly name: string; readonly groups: readonly string[] },
  nowMs: number,
  dnsNames: readonly string[] = [],
): Promise<CertifiedKey> {
  return issueCertificate(ca, {
    commonName: user.name,
    organizations: user.groups,
    dnsNames,
    ipAddresses: [],
    usages: ['client'],
    validDays: VALID_DAYS,
    nowMs,
  });
}
