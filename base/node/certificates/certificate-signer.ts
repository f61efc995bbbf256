/**
 * Builds X.509 certificates with @peculiar/asn1-x509, and signs them with `node:crypto`. The
 * generator of @peculiar/x509 sits on the same library, but takes several times as long to load
 * and run, which every start of the test kit would pay.
 */
import {
  createHash,
  createPrivateKey,
  randomBytes,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { AsnConvert, OctetString, x509 } from '../../bundled/asn1';
import type { CertificateSpec } from '../../ports/certificate-issuer';
import type { AuthorityRequest, CertificateRequest, CertifiedKey } from './certificate-request';

const DAY_MS = 24 * 60 * 60 * 1000;
/** Clocks of other machines may be behind. */
const BACKDATE_MS = 60 * 60 * 1000;

/** By the type of the signing key. */
const SIGNATURES: Readonly<Record<string, Partial<x509.AlgorithmIdentifier>>> = {
  ec: { algorithm: '1.2.840.10045.4.3.2' },
  rsa: { algorithm: '1.2.840.113549.1.1.11', parameters: null },
  ed25519: { algorithm: '1.3.101.112' },
};
const COMMON_NAME = '2.5.4.3';
const ORGANIZATION = '2.5.4.10';
const USAGES = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth };

/** Returns a self-signed CA certificate, as PEM. */
export function signAuthority(
  request: AuthorityRequest,
  keys: { readonly publicKey: KeyObject; readonly privateKey: KeyObject },
): string {
  const name = nameOf(request.commonName, []);
  const keyInfo = keyInfoOf(keys.publicKey);
  const constraints = new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 });
  const usage = new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign);
  return signed(keys.privateKey, {
    subject: name,
    issuer: name,
    validity: validityOf(request),
    subjectPublicKeyInfo: keyInfo,
    extensions: new x509.Extensions([
      extension(x509.id_ce_basicConstraints, constraints, { critical: true }),
      extension(x509.id_ce_keyUsage, usage, { critical: true }),
      extension(x509.id_ce_subjectKeyIdentifier, keyIdOf(keyInfo)),
    ]),
  });
}

/** Returns a certificate for `publicKey`, as PEM. */
export function signLeaf(
  ca: CertifiedKey,
  request: CertificateRequest,
  publicKey: KeyObject,
): string {
  const issuer = contentOf(ca);
  const keyIdentifier = keyIdOf(issuer.subjectPublicKeyInfo);
  const keyInfo = keyInfoOf(publicKey);
  const usage = new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature);
  const purposes = new x509.ExtendedKeyUsage(request.usages.map((each) => USAGES[each]));
  const names = new x509.SubjectAlternativeName([
    ...request.dnsNames.map((dNSName) => new x509.GeneralName({ dNSName })),
    ...request.ipAddresses.map((iPAddress) => new x509.GeneralName({ iPAddress })),
  ]);
  return signed(createPrivateKey(ca.key), {
    subject: nameOf(request.commonName, request.organizations),
    issuer: issuer.subject,
    validity: validityOf(request),
    subjectPublicKeyInfo: keyInfo,
    extensions: new x509.Extensions([
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), { critical: true }),
      extension(x509.id_ce_keyUsage, usage, { critical: true }),
      extension(x509.id_ce_extKeyUsage, purposes),
      extension(x509.id_ce_subjectKeyIdentifier, keyIdOf(keyInfo)),
      extension(
        x509.id_ce_authorityKeyIdentifier,
        new x509.AuthorityKeyIdentifier({ keyIdentifier }),
      ),
      ...(names.length === 0 ? [] : [extension(x509.id_ce_subjectAltName, names)]),
    ]),
  });
}

/** Returns a certificate for `keys`, as PEM. Without a CA it is self-signed. */
export function signSpec(
  spec: CertificateSpec,
  keys: { readonly publicKey: KeyObject; readonly privateKey: KeyObject },
  ca: CertifiedKey | undefined,
): string {
  const { digitalSignature, keyEncipherment, keyCertSign } = x509.KeyUsageFlags;
  const subject = new x509.Name(spec.subject.map(({ type, text }) => attribute(type, text)));
  const issuer = ca && contentOf(ca);
  const keyInfo = keyInfoOf(keys.publicKey);
  const usage = new x509.KeyUsage(
    digitalSignature | keyEncipherment | (spec.isCa ? keyCertSign : 0),
  );
  const constraints = new x509.BasicConstraints({ cA: spec.isCa });
  const purposes = new x509.ExtendedKeyUsage([...spec.purposes]);
  const names = new x509.SubjectAlternativeName([
    ...spec.dnsNames.map((dNSName) => new x509.GeneralName({ dNSName })),
    ...spec.ipAddresses.map((iPAddress) => new x509.GeneralName({ iPAddress })),
    ...spec.uris.map((uri) => new x509.GeneralName({ uniformResourceIdentifier: uri })),
    ...spec.emailAddresses.map((rfc822Name) => new x509.GeneralName({ rfc822Name })),
  ]);
  // RFC 5280, 4.2.1.6.
  const critical = subject.length === 0;
  return signed(ca === undefined ? keys.privateKey : createPrivateKey(ca.key), {
    subject,
    issuer: issuer?.subject ?? subject,
    validity: validityOf(spec, 0),
    subjectPublicKeyInfo: keyInfo,
    extensions: new x509.Extensions([
      extension(x509.id_ce_basicConstraints, constraints, { critical: true }),
      extension(x509.id_ce_keyUsage, usage, { critical: true }),
      extension(x509.id_ce_subjectKeyIdentifier, keyIdOf(keyInfo)),
      ...authorityKeyOf(issuer),
      ...(purposes.length === 0 ? [] : [extension(x509.id_ce_extKeyUsage, purposes)]),
      ...(names.length === 0 ? [] : [extension(x509.id_ce_subjectAltName, names, { critical })]),
    ]),
  });
}

/** The authority key id. Strict verifiers require it, as OpenSSL does if subject equals issuer. */
function authorityKeyOf(issuer: x509.TBSCertificate | undefined): x509.Extension[] {
  const own = issuer?.extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier);
  if (own === undefined) return [];
  const keyIdentifier = AsnConvert.parse(own.extnValue, x509.KeyIdentifier);
  const value = new x509.AuthorityKeyIdentifier({ keyIdentifier });
  return [extension(x509.id_ce_authorityKeyIdentifier, value)];
}

function contentOf({ certificate }: CertifiedKey): x509.TBSCertificate {
  return AsnConvert.parse(new X509Certificate(certificate).raw, x509.Certificate).tbsCertificate;
}

function signed(key: KeyObject, content: Partial<x509.TBSCertificate>): string {
  const { asymmetricKeyType: keyType = '' } = key;
  if (!(keyType in SIGNATURES)) {
    throw new Error('Cannot sign a certificate: the CA key is not an EC, RSA or Ed25519 key');
  }
  const algorithm = new x509.AlgorithmIdentifier(SIGNATURES[keyType]);
  const tbsCertificate = new x509.TBSCertificate({
    ...content,
    version: x509.Version.v3,
    // The first byte makes it a positive integer in its shortest form.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: algorithm,
  });
  const digest = keyType === 'ed25519' ? null : 'sha256';
  const signature = sign(digest, Buffer.from(AsnConvert.serialize(tbsCertificate)), key);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: algorithm,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}

function extension(extnID: string, value: object, { critical = false } = {}): x509.Extension {
  const extnValue = new OctetString(AsnConvert.serialize(value));
  return new x509.Extension({ extnID, critical, extnValue });
}

function nameOf(commonName: string, organizations: readonly string[]): x509.Name {
  const groups = organizations.map((name) => attribute(ORGANIZATION, name));
  return new x509.Name([...groups, attribute(COMMON_NAME, commonName)]);
}

/** Go compares names as bytes, so a renewed CA must keep the string type that it had. */
function attribute(type: string, text: string): x509.RelativeDistinguishedName {
  const isPrintable = /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(text);
  const value = new x509.AttributeValue(
    isPrintable ? { printableString: text } : { utf8String: text },
  );
  return new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type, value })]);
}

function validityOf(
  { nowMs, validDays }: Pick<AuthorityRequest, 'nowMs' | 'validDays'>,
  backdateMs = BACKDATE_MS,
): x509.Validity {
  return new x509.Validity({
    notBefore: new Date(nowMs - backdateMs),
    notAfter: new Date(nowMs + validDays * DAY_MS),
  });
}

function keyInfoOf(publicKey: KeyObject): x509.SubjectPublicKeyInfo {
  const der = publicKey.export({ format: 'der', type: 'spki' });
  return AsnConvert.parse(der, x509.SubjectPublicKeyInfo);
}

/** RFC 5280, 4.2.1.2, method 1. */
function keyIdOf({ subjectPublicKey }: x509.SubjectPublicKeyInfo): x509.KeyIdentifier {
  const digest = createHash('sha1').update(Buffer.from(subjectPublicKey)).digest();
  return new x509.KeyIdentifier(Uint8Array.from(digest));
}
