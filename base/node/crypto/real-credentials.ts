/** Password hashing with bcrypt on Node's thread pool, and signatures with HMAC or Ed25519. */
import {
  createHmac,
  generateKeyPairSync,
  randomBytes,
  sign as signBytes,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import type { Credentials, Signer } from '../../ports/credentials';
import { requireNative } from '../package-info';

/** The bcrypt cost, as in etcd: about 60 ms. Each increment doubles it. */
const COST = 10;
const SECRET_BYTES = 32;
const PUBLIC_KEY_BYTES = 32;

/** The production `Credentials`. Tests use a lower cost; the minimum is 4. */
export function realCredentials(cost = COST): Credentials {
  return {
    hashPassword: (password) => bcrypt().hash(password, cost),
    isPassword: (password, hash) => bcrypt().verify(password, hash),
    makeSecret: () => randomBytes(SECRET_BYTES).toString('hex'),
    sign,
    isSigned: (text, secret, signature) => {
      const expected = Buffer.from(sign(text, secret));
      const given = Buffer.from(signature);
      return expected.length === given.length && timingSafeEqual(expected, given);
    },
    makeSigner,
    isSignedBy: (text, x, signature) => {
      if (Buffer.from(x, 'base64url').length !== PUBLIC_KEY_BYTES) return false;
      const key = { format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x } } as const;
      return verify(null, Buffer.from(text), key, Buffer.from(signature, 'base64url'));
    },
  };
}

function makeSigner(): Signer {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519', {
    publicKeyEncoding: { format: 'der', type: 'spki' },
    privateKeyEncoding: { format: 'pem', type: 'pkcs8' },
  });
  return {
    publicKey: publicKey.subarray(-PUBLIC_KEY_BYTES).toString('base64url'),
    sign: (text) => signBytes(null, Buffer.from(text), privateKey).toString('base64url'),
  };
}

function sign(text: string, secret: string): string {
  return createHmac('sha256', secret).update(text).digest('base64url');
}

/**
 * Loaded on first use, since most stores have no passwords. Not with `import()`, which is
 * unavailable to code loaded from the compile cache.
 */
function bcrypt(): typeof import('@node-rs/bcrypt') {
  return requireNative('@node-rs/bcrypt') as typeof import('@node-rs/bcrypt');
}
