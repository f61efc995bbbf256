/** The ciphers of Kubernetes' encryption providers. Each prepends a random IV or nonce. */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { aesGcm } from './aes-gcm';

type Cipher = typeof aesGcm;
type Salsa = typeof import('../../bundled/salsa');

const IV_BYTES = 16;
const NONCE_BYTES = 24;

/** AES-CBC with PKCS#7 padding. Unauthenticated: a wrong key may yield garbage, not a failure. */
const aescbc: Cipher = {
  seal(plain, { secret }) {
    const iv = randomBytes(IV_BYTES);
    const cipher = createCipheriv(`aes-${secret.length * 8}-cbc`, secret, iv);
    return Buffer.concat([iv, cipher.update(plain), cipher.final()]);
  },

  open(sealed, { secret }) {
    if (sealed.length < IV_BYTES) return undefined;
    const iv = sealed.subarray(0, IV_BYTES);
    const decipher = createDecipheriv(`aes-${secret.length * 8}-cbc`, secret, iv);
    try {
      return Buffer.concat([decipher.update(sealed.subarray(IV_BYTES)), decipher.final()]);
    } catch {
      // Invalid length or padding.
      return undefined;
    }
  },
};

/** NaCl's XSalsa20-Poly1305, which authenticates the value but not its storage key. */
const secretbox: Cipher = {
  seal(plain, { secret }) {
    const nonce = randomBytes(NONCE_BYTES);
    return Buffer.concat([nonce, loadSalsa().secretbox(secret, nonce).seal(plain)]);
  },

  open(sealed, { secret }) {
    if (sealed.length < NONCE_BYTES) return undefined;
    const box = loadSalsa().secretbox(secret, sealed.subarray(0, NONCE_BYTES));
    try {
      return box.open(sealed.subarray(NONCE_BYTES));
    } catch {
      // Invalid length or tag.
      return undefined;
    }
  },
};

/** The ciphers by provider name. */
export const ciphers = { aesgcm: aesGcm, aescbc, secretbox };

/** Loaded on first use, since every process imports this file. */
function loadSalsa(): Salsa {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- ciphers are synchronous
  return require('../../bundled/salsa') as Salsa;
}
