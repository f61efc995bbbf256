/** Builds certificates that keelson does not issue itself, such as intermediates, for tests. */
import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import * as x509 from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** A certificate and its key, as PEM, and what signing with it takes. */
export interface TestCertificate {
  readonly certificate: string;
  readonly key: string;
  readonly subject: string;
  readonly signingKey: webcrypto.CryptoKey;
}

/** Self-signed without an `issuer`. A leaf is valid for 127.0.0.1 and `peer.test`. */
export async function testCertificate(
  subject: string,
  options: { issuer?: TestCertificate; isCa?: boolean; usages?: string[]; notAfter?: Date } = {},
): Promise<TestCertificate> {
  const { issuer, isCa = false, usages, notAfter = new Date(Date.now() + 86_400_000) } = options;
  const { publicKey, privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign']);
  const names = new x509.SubjectAlternativeNameExtension([
    { type: 'ip', value: '127.0.0.1' },
    { type: 'dns', value: 'peer.test' },
  ]);
  const certificate = await x509.X509CertificateGenerator.create(
    {
      subject,
      issuer: issuer?.subject ?? subject,
      notBefore: new Date(0),
      notAfter,
      publicKey,
      signingKey: issuer?.signingKey ?? privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [
        new x509.BasicConstraintsExtension(isCa, undefined, true),
        ...(isCa ? [] : [names]),
        ...(usages === undefined ? [] : [new x509.ExtendedKeyUsageExtension(usages)]),
      ],
    },
    webcrypto,
  );
  return {
    certificate: `${certificate.toString('pem')}\n`,
    key: KeyObject.from(privateKey).export({ format: 'pem', type: 'pkcs8' }),
    subject,
    signingKey: privateKey,
  };
}
