/**
 * Issues a batch of certificates, and writes them only once all were issued. Leaves last a year and
 * are renewed in their last third. A CA is renewed, key kept, when it could not outlive a new leaf.
 */
import { X509Certificate } from 'node:crypto';
import { isIPv6, SocketAddress } from 'node:net';
import { dirname } from 'node:path';
import { certificateFault, issueCertificate, type CertifiedKey } from '../../base/node';
import { removeAbandonedFiles } from '../data-dir/abandoned-files';
import { readOptionalFile, writePrivateFile } from '../data-dir/data-directory';
import { loadAuthority, type CertificatePaths } from './authority';
import type { LeafProfile } from './profiles';

const LEAF_DAYS = 365;
const LEAF_MS = LEAF_DAYS * 24 * 60 * 60 * 1000;

export interface IssuerOptions {
  readonly nowMs: number;
  /** Also replaces leaves that are still good. */
  readonly renewAll?: boolean;
}

export class Issuer {
  readonly #options: IssuerOptions;
  readonly #pending: { readonly path: CertificatePaths; readonly pair: CertifiedKey }[] = [];
  /** Where its leaves are, including those that are still good. */
  readonly #directories = new Set<string>();

  constructor(options: IssuerOptions) {
    this.#options = options;
  }

  /** Loads, renews or creates a CA. */
  async authority(path: CertificatePaths, commonName: string): Promise<CertifiedKey> {
    const { nowMs } = this.#options;
    const untilMs = nowMs + LEAF_MS;
    const { pair, others, isChanged } = await loadAuthority(path, { commonName, nowMs, untilMs });
    const certificate = pair.certificate + others;
    if (isChanged) this.#pending.push({ path, pair: { ...pair, certificate } });
    return pair;
  }

  /** Issues a leaf, unless the one at `path` is still good. With `isExact`, no other name. */
  async leaf(
    path: CertificatePaths,
    authority: CertifiedKey,
    profile: LeafProfile,
    { isExact = false } = {},
  ): Promise<void> {
    const { nowMs, renewAll = false } = this.#options;
    this.#directories.add(dirname(path.key));
    const existing = renewAll ? undefined : readPair(path);
    const demand = {
      ...profile,
      authority: authority.certificate,
      validFromMs: nowMs,
      validUntilMs: nowMs + LEAF_MS / 3,
    };
    const isGood = existing !== undefined && certificateFault(existing, demand) === undefined;
    if (isGood && !(isExact && hasOtherNames(existing, profile))) return;
    const pair = await issueCertificate(authority, { ...profile, validDays: LEAF_DAYS, nowMs });
    this.#pending.push({ path, pair });
  }

  /** Writes the batch, and returns the paths of its certificates. */
  write(): readonly string[] {
    for (const directory of this.#directories) removeAbandonedFiles(directory);
    return this.#pending.splice(0).map(({ path, pair }) => {
      // Key first: a crash between the two leaves a pair that does not match and is reissued.
      writePrivateFile(path.key, pair.key);
      writePrivateFile(path.certificate, pair.certificate);
      return path.certificate;
    });
  }
}

function hasOtherNames({ certificate }: CertifiedKey, profile: LeafProfile): boolean {
  const wanted = new Set([...profile.dnsNames, ...profile.ipAddresses].map(canonicalHost));
  return certifiedHosts(new X509Certificate(certificate)).some((host) => !wanted.has(host));
}

/** `DNS:A` gives `a`, and `IP Address:0:0:0:0:0:0:0:1` gives `::1`. */
export function certifiedHosts(certificate: X509Certificate): readonly string[] {
  const altNames = certificate.subjectAltName?.split(', ') ?? [];
  return altNames.map((name) => canonicalHost(name.slice(name.indexOf(':') + 1)));
}

function canonicalHost(host: string): string {
  if (!isIPv6(host)) return host.toLowerCase();
  return new SocketAddress({ address: host, family: 'ipv6' }).address;
}

/** Undefined if either file is missing. */
export function readPair(path: CertificatePaths): CertifiedKey | undefined {
  const certificate = readOptionalFile(path.certificate);
  const key = readOptionalFile(path.key);
  return certificate === undefined || key === undefined ? undefined : { certificate, key };
}
