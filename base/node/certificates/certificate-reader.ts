/** Parses untrusted certificates and certificate signing requests. */
import { webcrypto, X509Certificate } from 'node:crypto';

type Asn1 = typeof import('../../bundled/asn1');

/**
 * The organizations that a request (PKCS #10, PEM) names, which Kubernetes reads as groups;
 * undefined if it cannot be read or is not signed with its own key.
 */
export async function requestedOrganizations(pem: string): Promise<readonly string[] | undefined> {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- Few servers need it.
  const { Pkcs10CertificateRequest } = (require('../../bundled/asn1') as Asn1).loadX509Library();
  try {
    const request = new Pkcs10CertificateRequest(pem);
    return (await request.verify(webcrypto)) ? request.subjectName.getField('O') : undefined;
  } catch {
    // The library throws many kinds of error for malformed input.
    return undefined;
  }
}

/** Whether a text holds a certificate (PEM) that can be read. */
export function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}
