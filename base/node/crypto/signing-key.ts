/** Keys that sign documents, beside those of certificates: P-256 as well, PEM in PKCS #8. */
import { createPublicKey, generateKeyPairSync } from 'node:crypto';

/** Makes a new private key. */
export function createSigningKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ format: 'pem', type: 'pkcs8' });
}

/** The public half of a private key. */
export function publicKeyOf(privateKey: string): string {
  return createPublicKey(privateKey).export({ format: 'pem', type: 'spki' });
}
