/** AES-GCM by node's own library: nonce, ciphertext and tag in one piece. */
import { createCipheriv, createDecipheriv, randomBytes, type CipherGCMTypes } from 'node:crypto';

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The secret, and what is authenticated beside the text. */
export interface Key {
  readonly secret: Uint8Array;
  readonly authenticated: Uint8Array;
}

/** Seals and opens; the length of the secret (16, 24, 32 bytes) says which AES it is. */
export const aesGcm = {
  /** Encrypts under a nonce from the system: one that comes twice would give both texts away. */
  seal(plain: Uint8Array, { secret, authenticated }: Key): Uint8Array {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(algorithmOf(secret), secret, nonce);
    cipher.setAAD(authenticated);
    return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  },

  /** Decrypts; undefined if anything about it was changed. */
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
      // The tag does not fit: what was decrypted so far must not be used.
      return undefined;
    }
    return plain;
  },
};

function algorithmOf(secret: Uint8Array): CipherGCMTypes {
  return `aes-${secret.length * 8}-gcm` as CipherGCMTypes;
}
