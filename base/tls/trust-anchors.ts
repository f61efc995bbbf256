/**
 * Trusts every certificate of a CA file, as Go does. OpenSSL on its own needs a chain that ends in
 * a self-signed certificate, and adding that root would also admit its other intermediates.
 *
 * `tls.createServer` ignores `allowPartialTrustChain`, so each intermediate is marked as trusted
 * instead, in the form that `openssl x509 -addtrust ... -trustout` writes.
 */
import { X509Certificate } from 'node:crypto';

const CERTIFICATE_BLOCK = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const ANY_USAGE = '2.5.29.37.0';
const USAGES = [
  { oid: '1.3.6.1.5.5.7.3.1', der: Buffer.from('06082b06010505070301', 'hex') }, // serverAuth
  { oid: '1.3.6.1.5.5.7.3.2', der: Buffer.from('06082b06010505070302', 'hex') }, // clientAuth
];

/** Converts a CA file to the `ca` option of a TLS server or client. */
export function trustAnchors(pem: string, nowMs: number): string {
  return pem.replace(CERTIFICATE_BLOCK, (block) => {
    const certificate = parse(block);
    if (certificate === undefined) return block;
    // Unlike Go, OpenSSL does not take "any usage" to include TLS, so such a root is marked too.
    const usages = certificate.keyUsage as readonly string[] | undefined;
    if (usages?.includes(ANY_USAGE) !== true && isSelfSigned(certificate)) return block;
    // OpenSSL does not check the validity period of an intermediate that is marked as trusted.
    if (certificate.validToDate.getTime() < nowMs) return block;
    return trustedBlock(certificate) ?? block;
  });
}

/** The valid certificates of a PEM text, in order. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.split(/(?=-----BEGIN [A-Z0-9 ]*CERTIFICATE-----)/);
  return blocks.flatMap((block) => parse(block) ?? []);
}

/** A TRUSTED CERTIFICATE block, limited to the extended key usage, which it would override. */
function trustedBlock(certificate: X509Certificate): string | undefined {
  // Undefined without the extension, which permits every usage.
  const permitted = (certificate.keyUsage as readonly string[] | undefined) ?? [ANY_USAGE];
  const usages = USAGES.filter(
    ({ oid }) => permitted.includes(oid) || permitted.includes(ANY_USAGE),
  );
  if (usages.length === 0) return undefined;
  const trust = sequence(sequence(Buffer.concat(usages.map(({ der }) => der))));
  const base64 = Buffer.concat([certificate.raw, trust]).toString('base64');
  const lines = base64.replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
}

/** A DER SEQUENCE of fewer than 128 bytes. */
function sequence(content: Buffer): Buffer {
  return Buffer.concat([Uint8Array.of(0x30, content.length), content]);
}

function isSelfSigned(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

function parse(block: string): X509Certificate | undefined {
  try {
    return new X509Certificate(block);
  } catch {
    // Reported where the file is loaded, with its name.
    return undefined;
  }
}
