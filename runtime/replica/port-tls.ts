/** The TLS of a separate peer or client port, with etcd's checks of the other end. */
import type { X509Certificate } from 'node:crypto';
import { lookup, lookupService, reverse } from 'node:dns/promises';
import { isIP } from 'node:net';
import { DEFAULT_CIPHERS, type PeerCertificate } from 'node:tls';
import { CommandError } from '../../base/failure';
import type { ServerTls, TlsIdentity, TlsRules } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import { openSslProblems } from '../../setup/pki/openssl-problems';
import { checkShownChain, RevocationFile } from '../../setup/pki/revocation-file';
import { systemAuthorities } from '../../base/node/certificates/system-authorities';
import { USAGE_OIDS, type TlsSource } from '../../setup/pki/tls-files';
import type { PortTls } from './ports';

/** As in Go, a host name is never matched against the common name. */
const HOST_RULES = { subject: 'never', partialWildcards: false } as const;

type Side = 'peer' | 'client';
type ChainCheck = (chain: readonly X509Certificate[]) => string | undefined;

interface Parts {
  readonly certificates: CertificateLoader;
  readonly clock: Clock;
}

/** One side's certificates as they are now, for any number of servers. */
export class ReloadedTls implements ServerTls {
  readonly rules: TlsRules;
  /** In the order of {@link tlsSourcesOf}. */
  readonly #loaded: Partial<TlsIdentity>[];
  readonly #system: Partial<TlsIdentity>;
  readonly #isMutual: boolean;
  readonly #users: (() => void)[] = [];

  constructor(side: Side, tls: PortTls, { certificates, clock }: Parts, rules: TlsRules) {
    const checkChain: ChainCheck = (chain) =>
      checkShownChain(chain, this.identity.authority ?? '', clock.wallMs());
    this.rules = { ...rules, ...rulesOf(side, tls, checkChain, clock) };
    this.#isMutual = isMutual(side, tls);
    const usesSystem = side === 'peer' && tls.ca === undefined && tls.selfSignedDays === undefined;
    // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
    this.#system = usesSystem ? { authority: systemAuthorities(process.env)() } : {};
    this.#loaded = tlsSourcesOf(side, tls).map((source, index) =>
      certificates.load(source, (renewed) => {
        this.#loaded[index] = renewed;
        for (const user of this.#users) user();
      }),
    );
  }

  get identity(): Partial<TlsIdentity> {
    return { ...(this.#isMutual && this.#system), ...this.#loaded[0] };
  }

  get dialIdentity(): Partial<TlsIdentity> {
    return { ...this.#system, ...this.#loaded.at(-1) };
  }

  /** Calls `user` after each new set of files. */
  onReload(user: () => void): void {
    this.#users.push(user);
  }
}

/** The files that a side serves with, then those that it dials with, if they differ. */
export function tlsSourcesOf(side: Side, tls: PortTls): readonly TlsSource[] {
  const { ca, dialWith } = tls;
  const sourceOf = ({ cert, key }: PortTls, usages: TlsSource['usages']): TlsSource => ({
    files: { certificate: cert, key, ...(ca !== undefined && { authority: ca }) },
    usages,
    hasSharedCa: side === 'peer' && ca !== undefined,
    ciphers: ciphersOf(tls),
    ...(side === 'peer' && { check: (chain) => openSslProblems(chain, usages) }),
  });
  if (dialWith !== undefined) return [sourceOf(tls, ['server']), sourceOf(dialWith, ['client'])];
  return [sourceOf(tls, isMutual(side, tls) ? ['server', 'client'] : ['server'])];
}

function isMutual(side: Side, { ca, clientCertAuth }: PortTls): boolean {
  return side === 'peer' && (ca !== undefined || clientCertAuth === true);
}

/** Level 1 admits RSA keys from 1,024 bits, as Go does. The default of Node.js is level 2. */
function ciphersOf({ cipherSuites = [DEFAULT_CIPHERS] }: PortTls): string {
  return [...cipherSuites, '@SECLEVEL=1'].join(':');
}

function rulesOf(side: Side, tls: PortTls, checkChain: ChainCheck, clock: Clock): TlsRules {
  const { ca, crl, allowedCommonNames = [], allowedHostnames = [], minVersion = 'TLSv1.2' } = tls;
  const isChecking = allowedCommonNames.length + allowedHostnames.length > 0 || crl !== undefined;
  if (ca === undefined && !isMutual(side, tls) && (isChecking || tls.clientCertAuth === true)) {
    throw new CommandError(`Checking ${side} certificates requires a trusted ${side} CA file.`);
  }
  const revoked = crl === undefined ? undefined : new RevocationFile(crl);
  const mustServe = isMutual(side, tls) && tls.dialWith === undefined;
  return {
    minVersion,
    ciphers: ciphersOf(tls),
    isServerUnverified: tls.selfSignedDays !== undefined,
    ignoresCommonName: true,
    needsWholeChain: revoked !== undefined,
    beforeCheck: revoked && (() => revoked.refresh(clock)),
    checkCertificate: (certificate, issuers) =>
      revoked?.check([certificate, ...issuers]) ??
      (revoked && checkChain([certificate, ...issuers])) ??
      checkAllowed(certificate, allowedCommonNames, allowedHostnames) ??
      (mustServe ? checkCanServe(certificate) : undefined),
  };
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
function checkCanServe(certificate: X509Certificate): string | undefined {
  const { keyUsage } = certificate;
  // Undefined without the extension, which permits every usage.
  if ((keyUsage as readonly string[] | undefined)?.includes(USAGE_OIDS.server) === false) {
    return "the certificate is not a member's: it does not permit server use";
  }
  if (namesHost(certificate)) return undefined;
  return "the certificate is not a member's: it names no host";
}

/**
 * A peer must connect from an address that its certificate names: as an IP address, or as a DNS
 * name that resolves to it. As in etcd, a certificate that names no host may come from anywhere.
 */
export async function checkPeerSource(
  certificate: X509Certificate,
  source: string,
): Promise<string | undefined> {
  const ip = source.replace(/%.*$/, '');
  const names = (certificate.subjectAltName ?? '').split(', ');
  if (!namesHost(certificate) || isValidFor(certificate, ip)) return undefined;
  const hosts = names.filter((name) => name.startsWith('DNS:')).map((name) => name.slice(4));
  for (const host of hosts.filter((each) => !each.startsWith('*.'))) {
    const found = await lookup(host, { all: true }).catch(() => []);
    if (found.some(({ address }) => address === ip)) return undefined;
  }
  // A wildcard cannot be resolved, so this asks for the names of the address.
  const domains = hosts.flatMap((host) =>
    host.startsWith('*.') ? host.slice(1).toLowerCase() : [],
  );
  // As in etcd, a name may be any number of labels below the wildcard.
  const isCovered = (host: string): boolean =>
    isValidFor(certificate, host) || domains.some((domain) => host.toLowerCase().endsWith(domain));
  if (hosts.length > 0 && (await hasName(ip, isCovered))) return undefined;
  return `the certificate is not valid for ${ip}, only for ${names.join(', ')}`;
}

/** The system's resolver gives the first name of a line in /etc/hosts, and `reverse` the others. */
async function hasName(ip: string, isWanted: (host: string) => boolean): Promise<boolean> {
  // A connection that was reset has no address, and `lookupService` would throw.
  if (isIP(ip) === 0) return false;
  const first = await lookupService(ip, 0).catch(() => undefined);
  if (first !== undefined && isWanted(first.hostname)) return true;
  return (await reverse(ip).catch(() => [])).some(isWanted);
}

function namesHost({ subjectAltName = '' }: X509Certificate): boolean {
  return /(^|, )(DNS|IP Address):/.test(subjectAltName);
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  const match =
    isIP(host) === 0 ? certificate.checkHost(host, HOST_RULES) : certificate.checkIP(host);
  return match !== undefined;
}
