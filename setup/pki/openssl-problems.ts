/**
 * Finds certificates that Go accepts and OpenSSL rejects. They cannot simply be admitted: Node
 * reports only a chain's last error, so a wrong purpose can hide an unknown CA.
 */
import type { X509Certificate } from 'node:crypto';
import type { CertificateDetails } from '../../base/node/certificates/certificate-details';
import { certificateDetails } from '../../base/node/certificates/certificates';
import { USAGE_OIDS, type TlsSource } from './tls-files';

type Usages = TlsSource['usages'];

const ANY_USAGE = '2.5.29.37.0';
/** The key usages that OpenSSL accepts for each role. One of them suffices. */
const KEY_USAGES = {
  client: ['digitalSignature', 'keyAgreement'],
  server: ['digitalSignature', 'keyAgreement', 'keyEncipherment'],
};

/** Each problem continues "The certificate FILE", with its cause and remedy. */
export function* openSslProblems(
  [leaf, ...issuers]: readonly X509Certificate[],
  usages: Usages,
): Generator<string> {
  const details = leaf && maybeDetailsOf(leaf);
  if (leaf === undefined || details === undefined) return;
  const { keyUsages, netscapeType, identifiesIssuer } = details;
  const named = `with extendedKeyUsage=${usages.map((usage) => `${usage}Auth`).join()}`;
  if (keyUsages && usages.some((use) => !KEY_USAGES[use].some((it) => keyUsages.includes(it)))) {
    yield problem('has a keyUsage without digitalSignature', 'it with digitalSignature added');
  }
  if (netscapeType && usages.some((usage) => !netscapeType[usage])) {
    yield problem('has an nsCertType that excludes this use', 'it without nsCertType');
  }
  if (reliesOnAnyUsage(leaf, usages)) yield problem('relies on anyExtendedKeyUsage', `it ${named}`);
  if (issuers.some((issuer) => reliesOnAnyUsage(issuer, usages))) {
    yield problem('has an issuer that relies on anyExtendedKeyUsage', `that CA ${named}`);
  }
  if (leaf.subject === leaf.issuer && !identifiesIssuer && !leaf.verify(leaf.publicKey)) {
    yield problem("has its CA's subject and no key identifiers", 'it with another subject');
  }
}

function maybeDetailsOf({ raw }: X509Certificate): CertificateDetails | undefined {
  try {
    return certificateDetails().detailsOf(raw);
  } catch {
    // OpenSSL has loaded it, and a failed diagnosis must not stop the member.
    return undefined;
  }
}

function reliesOnAnyUsage(certificate: X509Certificate, usages: Usages): boolean {
  const permitted = (certificate.keyUsage as readonly string[] | undefined) ?? [];
  const isNamed = usages.every((usage) => permitted.includes(USAGE_OIDS[usage]));
  return permitted.includes(ANY_USAGE) && !isNamed;
}

function problem(cause: string, remedy: string): string {
  return `${cause}, which etcd accepts but OpenSSL rejects: reissue ${remedy}`;
}
