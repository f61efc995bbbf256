/** AES-GCM with `node:crypto`. The output is nonce, ciphertext and tag, concatenated. */
import { createCipheriv, createDecipheriv, randomBytes, type CipherGCMTypes } from 'node:crypto';

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The secret key, and the additional authenticated data (AAD). */
export interface Key {
  readonly secret: Uint8Array;
  readonly authenticated: Uint8Array;
}

/** Encrypts and decrypts; the key length (16, 24 or 32 bytes) selects the AES variant. */
export const aesGcm = {
  /** Encrypts with a random nonce. A repeated nonce would reveal both plaintexts. */
  seal(plain: Uint8Array, { secret, authenticated }: Key): Uint8Array {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(algorithmOf(secret), secret, nonce);
    cipher.setAAD(authenticated);
    return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  },

  /** Decrypts; undefined if authentication fails. */
  open(sealed: Uint8Array, { secret, authenticated }: Key): Uint8Array | undefined {
    if (sealed.length < NONCE_BYTES + TAG_BYTES) return undefined;
    const nonce = sealed.subarray(0, NONCE_BYTES);
    const options = { authTagLength: TAG_BYTES };
    const decipher = createDecipheriv(algorithmOf(secret), secret, nonce, options);
    decipher.setAAD(authenticated);
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    const plain = decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      // The tag does not match, so the plaintext must not be used.
      return undefined;
    }
    return plain;
  },
};

function algorithmOf(secret: Uint8Array): CipherGCMTypes {
  return `aes-${secret.length * 8}-gcm` as CipherGCMTypes;
}
