/** The production {@link CertificateIssuer}. It has more key types than a cluster's own PKI. */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  X509Certificate,
  type KeyPairKeyObjectResult,
} from 'node:crypto';
import { promisify } from 'node:util';
import type { CertificateIssuer, KeySpec } from '../ports/certificate-issuer';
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
      key: keys.privateKey.export({ format: 'pem', type }).toString(),
    };
  },

  inspect({ certificate, key }) {
    try {
      const parsed = new X509Certificate(certificate);
      if (!parsed.checkPrivateKey(createPrivateKey(key))) return undefined;
      return { isCa: parsed.ca, notAfterMs: certificateEndMs(certificate) };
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

function generateKeys({ algorithm, size }: KeySpec): Promise<KeyPairKeyObjectResult> {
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
