/** The production {@link CertificateIssuer}. It has more key types than a cluster's own PKI. */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  X509Certificate,
  type KeyPairExportResult,
} from 'node:crypto';
import { promisify } from 'node:util';
import type { CertificateIssuer, Chain, KeySpec } from '../../ports/certificate-issuer';
import { certificateEndMs, signer } from './certificates';

const OWN_FORMATS = { RSA: 'pkcs1', ECDSA: 'sec1', Ed25519: 'pkcs8' } as const;

export const certificateIssuer: CertificateIssuer = {
  async issue(spec, ca, key) {
    const keys =
      key === undefined
        ? await generateKeys(spec.key)
        : { privateKey: createPrivateKey(key), publicKey: createPublicKey(key) };
    const type = spec.key.isPkcs8 ? 'pkcs8' : OWN_FORMATS[spec.key.algorithm];
    return {
      certificate: signer().signSpec(spec, keys, ca),
      key: keys.privateKey.export({ format: 'pem', type }),
    };
  },

  inspect({ certificate, key }) {
    try {
      const parsed = new X509Certificate(certificate);
      if (!parsed.checkPrivateKey(createPrivateKey(key))) return undefined;
      return {
        isCa: parsed.ca,
        notBeforeMs: parsed.validFromDate.getTime(),
        notAfterMs: certificateEndMs(certificate),
      };
    } catch {
      return undefined;
    }
  },

  chain(certificates) {
    try {
      return chainOf(certificates.map((each) => new X509Certificate(each)));
    } catch {
      return undefined;
    }
  },

  fits(key, { algorithm, size }) {
    try {
      const { asymmetricKeyType: type, asymmetricKeyDetails: details } = createPrivateKey(key);
      if (algorithm === 'RSA') return type === 'rsa' && details?.modulusLength === size;
      if (algorithm === 'ECDSA') return details?.namedCurve?.includes(String(size)) === true;
      return type === 'ed25519';
    } catch {
      return undefined;
    }
  },
};

function chainOf(certificates: readonly X509Certificate[]): Chain | undefined {
  const unplaced = new Map(certificates.map((each) => [each.fingerprint256, each]));
  const issuerOf = (child: X509Certificate): X509Certificate | undefined =>
    [...unplaced.values()].find(
      (each) => each.subject === child.issuer && child.verify(each.publicKey),
    );
  const ordered = [];
  for (let next = certificates[0]; next !== undefined; next = issuerOf(next)) {
    ordered.push(next);
    unplaced.delete(next.fingerprint256);
  }
  const top = ordered.at(-1)?.toString();
  if (top === undefined || unplaced.size > 0) return undefined;
  return { top, intermediates: ordered.filter((each) => !each.verify(each.publicKey)).map(String) };
}

function generateKeys({ algorithm, size }: KeySpec): Promise<KeyPairExportResult<object>> {
  const generate = promisify(generateKeyPair);
  switch (algorithm) {
    case 'RSA':
      return generate('rsa', { modulusLength: size });
    case 'ECDSA':
      return generate('ec', { namedCurve: `P-${size}` });
    case 'Ed25519':
      return generate('ed25519', undefined);
  }
}
