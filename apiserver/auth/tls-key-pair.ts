/** Checks PEM as Go does: a TLS Secret with the messages of `tls.X509KeyPair`, and a CA bundle. */
import { createPrivateKey, X509Certificate } from 'node:crypto';

/** Why a certificate and a key, both PEM, do not form a pair; undefined if they do. */
export function keyPairProblem(certificatePem: string, keyPem: string): string | undefined {
  const problem = pemProblem(certificatePem, keyPem);
  if (problem !== undefined) return `tls: ${problem}`;
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(certificatePem);
  } catch {
    return 'x509: malformed certificate';
  }
  try {
    const key = createPrivateKey({ key: keyPem, passphrase: '' });
    if (key.asymmetricKeyType !== certificate.publicKey.asymmetricKeyType) {
      return 'tls: private key type does not match public key type';
    }
    return certificate.checkPrivateKey(key)
      ? undefined
      : 'tls: private key does not match public key';
  } catch {
    return 'tls: failed to parse private key';
  }
}

/** Whether a bundle has a valid certificate. Go ignores its other blocks. */
export function hasCertificate(bundle: string): boolean {
  const blocks = bundle.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return blocks.some((block) => {
    try {
      return new X509Certificate(block).raw.length > 0;
    } catch {
      return false;
    }
  });
}

function pemProblem(certificatePem: string, keyPem: string): string | undefined {
  const certificateBlocks = blockTypes(certificatePem);
  const keyBlocks = blockTypes(keyPem);
  if (certificateBlocks.length === 0) return 'failed to find any PEM data in certificate input';
  if (certificateBlocks.every((type) => type.endsWith('PRIVATE KEY'))) {
    return (
      'failed to find certificate PEM data in certificate input, but did find a private key; ' +
      'PEM inputs may have been switched'
    );
  }
  if (keyBlocks.length === 0) return 'failed to find any PEM data in key input';
  return keyBlocks.every((type) => type === 'CERTIFICATE')
    ? 'found a certificate rather than a key in the PEM for the private key'
    : undefined;
}

function blockTypes(pem: string): readonly string[] {
  return [...pem.matchAll(/^-----BEGIN ([A-Z\d ]+)-----/gm)].map(([, type = '']) => type);
}
