/** Reads what `node:crypto` does not expose: some extensions, and revocation lists. */
import { AsnConvert, BitString, x509 } from '../../bundled/asn1';

const NETSCAPE_TYPE = '2.16.840.1.113730.1.1';
const CRL_BLOCK = /-----BEGIN X509 CRL-----([^-]*)/g;

/** The parsed extensions of a certificate. A missing one is undefined, and restricts nothing. */
export interface CertificateDetails {
  readonly keyUsages: readonly string[] | undefined;
  readonly netscapeType: { readonly client: boolean; readonly server: boolean } | undefined;
  /** Whether more than the names tells the certificate from its issuer. */
  readonly identifiesIssuer: boolean;
  /** Comparable with that of a {@link RevocationList}. */
  readonly issuer: string;
}

/** The serial numbers that one CA has revoked. */
export interface RevocationList {
  readonly issuer: string;
  readonly serials: ReadonlySet<bigint>;
}

/** Reads the extensions and the issuer of a DER certificate. Throws if it is malformed. */
export function detailsOf(der: Buffer): CertificateDetails {
  const { extensions, issuer } = AsnConvert.parse(der, x509.Certificate).tbsCertificate;
  const read = <T>(oid: string, type: new () => T): T | undefined => {
    const found = extensions?.find(({ extnID }) => extnID === oid);
    return found && AsnConvert.parse(found.extnValue, type);
  };
  const netscape = read(NETSCAPE_TYPE, BitString)?.toNumber();
  const ownKey = read(x509.id_ce_subjectKeyIdentifier, x509.SubjectKeyIdentifier);
  const authority = read(x509.id_ce_authorityKeyIdentifier, x509.AuthorityKeyIdentifier);
  return {
    keyUsages: read(x509.id_ce_keyUsage, x509.KeyUsage)?.toJSON(),
    netscapeType:
      netscape === undefined
        ? undefined
        : { client: (netscape & 1) !== 0, server: (netscape & 2) !== 0 },
    identifiesIssuer:
      authority !== undefined && (ownKey ?? authority.authorityCertSerialNumber) !== undefined,
    issuer: textOf(issuer),
  };
}

/** Parses one list in DER, or any number in PEM. Throws if one is malformed. */
export function revocationListsIn(file: Buffer): readonly RevocationList[] {
  const blocks = [...file.toString('latin1').matchAll(CRL_BLOCK)].map(([, text = '']) =>
    Buffer.from(text, 'base64'),
  );
  return (blocks.length === 0 ? [file] : blocks).map((der) => {
    // The parser's default limit ends at a few thousand entries.
    const options = { berOptions: { maxNodes: der.length } };
    const { tbsCertList } = AsnConvert.parse(der, x509.CertificateList, options);
    const serials = (tbsCertList.revokedCertificates ?? []).map(({ userCertificate }) => {
      const hex = Buffer.from(userCertificate).toString('hex');
      return BigInt.asIntN(hex.length * 4, BigInt(`0x${hex}`));
    });
    return { issuer: textOf(tbsCertList.issuer), serials: new Set(serials) };
  });
}

function textOf(name: x509.Name): string {
  const attributes = [...name].flatMap((part) => [...part]);
  return attributes.map(({ type, value }) => `${type}=${value.toString()}`).join();
}
