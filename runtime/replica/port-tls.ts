/** The TLS of a separate peer or client port, with etcd's checks of the other end. */
import type { X509Certificate } from 'node:crypto';
import { lookup, reverse } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { PeerCertificate } from 'node:tls';
import { CommandError } from '../../base/failure';
import type { ServerTls, TlsIdentity, TlsRules } from '../../base/node';
import type { CertificateLoader } from '../pki/certificate-reloader';
import { USAGE_OIDS } from '../pki/tls-files';
import type { PortTls } from './ports';

/** As in Go, a host name is never matched against the common name. */
const HOST_RULES = { subject: 'never', partialWildcards: false } as const;

/** One side's certificates as they are now, for any number of servers. */
export class ReloadedTls implements ServerTls {
  identity: Partial<TlsIdentity>;
  readonly rules: TlsRules;
  readonly #users: ((identity: Partial<TlsIdentity>) => void)[] = [];

  constructor(side: 'peer' | 'client', tls: PortTls, loader: CertificateLoader, rules: TlsRules) {
    const { cert, key, ca, minVersion = 'TLSv1.2' } = tls;
    const { allowedCommonNames = [], allowedHostnames = [] } = tls;
    const isChecking = allowedCommonNames.length + allowedHostnames.length > 0;
    if (ca === undefined && (isChecking || tls.clientCertAuth === true)) {
      throw new CommandError(`Checking ${side} certificates requires a trusted ${side} CA file.`);
    }
    const isMutual = side === 'peer' && ca !== undefined;
    const checkCertificate = (certificate: X509Certificate): string | undefined =>
      checkAllowed(certificate, allowedCommonNames, allowedHostnames) ??
      (isMutual ? checkCanServe(certificate) : undefined);
    this.rules = { ...rules, minVersion, checkCertificate };
    this.identity = loader.load(
      {
        files: { certificate: cert, key, ...(ca !== undefined && { authority: ca }) },
        usages: isMutual ? ['server', 'client'] : ['server'],
        hasSharedCa: isMutual,
      },
      (renewed) => {
        this.identity = renewed;
        for (const user of this.#users) user(renewed);
      },
    );
  }

  /** Calls `user` with each new set of files. */
  onReload(user: (identity: Partial<TlsIdentity>) => void): void {
    this.#users.push(user);
  }
}

function checkAllowed(
  certificate: X509Certificate,
  commonNames: readonly string[],
  hosts: readonly string[],
): string | undefined {
  const { subject } = certificate.toLegacyObject() as Partial<PeerCertificate>;
  const name = [subject?.CN ?? ''].flat().at(-1) ?? '';
  if (commonNames.length > 0 && !commonNames.includes(name)) {
    return `the certificate's common name "${name}" is not allowed`;
  }
  if (hosts.length > 0 && !hosts.some((host) => isValidFor(certificate, host))) {
    return `the certificate is not valid for ${hosts.join(' or ')}`;
  }
  return undefined;
}

/** Keeps out clients of the same CA: a member serves with the certificate that it dials with. */
function checkCanServe({ keyUsage, subjectAltName = '' }: X509Certificate): string | undefined {
  // Undefined without the extension, which permits every usage.
  if ((keyUsage as readonly string[] | undefined)?.includes(USAGE_OIDS.server) === false) {
    return "the certificate is not a member's: it does not permit server use";
  }
  if (/(^|, )(DNS|IP Address):/.test(subjectAltName)) return undefined;
  return "the certificate is not a member's: it names no host";
}

/**
 * A peer must connect from an address that its certificate names: as an IP address, or as a DNS
 * name that resolves to it.
 */
export async function checkPeerSource(
  certificate: X509Certificate,
  source: string,
): Promise<string | undefined> {
  const ip = source.replace(/^::ffff:(?=.*\.)|%.*$/g, '');
  const names = (certificate.subjectAltName ?? '').split(', ');
  if (isValidFor(certificate, ip)) return undefined;
  const hosts = names.filter((name) => name.startsWith('DNS:')).map((name) => name.slice(4));
  for (const host of hosts.filter((each) => !each.startsWith('*.'))) {
    const found = await lookup(host, { all: true }).catch(() => []);
    if (found.some(({ address }) => address === ip)) return undefined;
  }
  // A wildcard cannot be resolved, so this asks for the names of the address.
  const found = hosts.length === 0 ? [] : await reverse(ip).catch(() => []);
  if (found.some((host) => isValidFor(certificate, host))) return undefined;
  return `the certificate is not valid for ${ip}, only for ${names.join(', ')}`;
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  const match =
    isIP(host) === 0 ? certificate.checkHost(host, HOST_RULES) : certificate.checkIP(host);
  return match !== undefined;
}
