/**
 * A cluster's own certificates: a CA, and the leaves that it signs. Node can verify certificates
 * but not build them; `certificate-signer.ts` does that. Keys are P-256, which take under a
 * millisecond to generate and work with every Kubernetes client.
 *
 * A CA is renewed with the same key and name, so that the certificates it signed stay valid; a leaf
 * is renewed with a new key.
 */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  X509Certificate,
  type KeyObject,
  type KeyPairExportResult,
} from 'node:crypto';
import { promisify } from 'node:util';
import type { AuthorityRequest, CertificateRequest, CertifiedKey } from './certificate-request';

export type { AuthorityRequest, CertificateRequest, CertifiedKey };

/** Creates a self-signed CA with a new key. */
export async function createAuthority(request: AuthorityRequest): Promise<CertifiedKey> {
  const keys = await generateKeys();
  return { certificate: signer().signAuthority(request, keys), key: pemOf(keys.privateKey) };
}

/** Renews a CA's validity, keeping name and key. Without a certificate, `request` names the CA. */
export function renewAuthority(
  { key, certificate }: { readonly key: string; readonly certificate: string | undefined },
  request: AuthorityRequest,
): Promise<CertifiedKey> {
  return new Promise((resolve) => {
    const keys = { privateKey: createPrivateKey(key), publicKey: createPublicKey(key) };
    const commonName = certificate === undefined ? request.commonName : commonNameOf(certificate);
    resolve({ certificate: signer().signAuthority({ ...request, commonName }, keys), key });
  });
}

/** Generates a key and a certificate for it, signed by `authority`. */
export async function issueCertificate(
  authority: CertifiedKey,
  request: CertificateRequest,
): Promise<CertifiedKey> {
  const { publicKey, privateKey } = await generateKeys();
  return { certificate: signer().signLeaf(authority, request, publicKey), key: pemOf(privateKey) };
}

/** When a certificate expires, in milliseconds since 1970. */
export function certificateEndMs(certificate: string): number {
  return new X509Certificate(certificate).validToDate.getTime();
}

/** The requirements that a stored certificate must meet to avoid being reissued. */
export interface CertificateDemand {
  readonly authority: string;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  /** The certificate must already be valid at this time. */
  readonly validFromMs?: number;
  /** The certificate must stay valid at least until this time. */
  readonly validUntilMs: number;
}

/** Why a certificate must be reissued; undefined if it meets the requirements. */
export function certificateFault(
  pair: CertifiedKey,
  demand: CertificateDemand,
): string | undefined {
  try {
    const certificate = new X509Certificate(pair.certificate);
    const authority = new X509Certificate(demand.authority);
    if (!certificate.checkPrivateKey(createPrivateKey(pair.key))) return 'private key mismatch';
    if (!certificate.verify(authority.publicKey)) return 'signed by a different CA';
    if (certificate.validToDate.getTime() < demand.validUntilMs) return 'expired or expiring soon';
    if (certificate.validFromDate.getTime() > (demand.validFromMs ?? Infinity))
      return 'not yet valid';
    const missing = [
      ...demand.dnsNames.filter((name) => certificate.checkHost(name) === undefined),
      ...demand.ipAddresses.filter((ip) => certificate.checkIP(ip) === undefined),
    ];
    return missing.length === 0
      ? undefined
      : `missing subject alternative names: ${missing.join(', ')}`;
  } catch (error) {
    return `invalid certificate or key (${Error.isError(error) ? error.message : String(error)})`;
  }
}

/** Loads the library that builds certificates. */
export function signer(): typeof import('./certificate-signer') {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- most processes sign nothing
  return require('./certificate-signer') as typeof import('./certificate-signer');
}

/** Loads the library that reads extensions and revocation lists. */
export function certificateDetails(): typeof import('./certificate-details') {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- most processes read none
  return require('./certificate-details') as typeof import('./certificate-details');
}

function generateKeys(): Promise<KeyPairExportResult<object>> {
  return promisify(generateKeyPair)('ec', { namedCurve: 'P-256' });
}

function commonNameOf(certificate: string): string {
  const line = new X509Certificate(certificate).subject
    .split('\n')
    .find((part) => part.startsWith('CN='));
  return line?.slice(3) ?? '';
}

function pemOf(privateKey: KeyObject): string {
  return privateKey.export({ format: 'pem', type: 'pkcs8' });
}
