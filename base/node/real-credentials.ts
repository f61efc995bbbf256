/** Password hashing with bcrypt on Node's thread pool, and signatures with HMAC. */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Credentials } from '../ports/credentials';

/** The bcrypt cost, as in etcd: about 60 ms. Each increment doubles it. */
const COST = 10;
const SECRET_BYTES = 32;

/** The production `Credentials`. Tests use a lower cost; the minimum is 4. */
export function realCredentials(cost = COST): Credentials {
  return {
    hashPassword: (password) => bcrypt().hash(password, cost),
    isPassword: (password, hash) => bcrypt().verify(password, hash),
    makeSecret: () => randomBytes(SECRET_BYTES).toString('hex'),
    sign,
    isSigned: (text, secret, signature) => {
      const [expected, given] = [Buffer.from(sign(text, secret)), Buffer.from(signature)];
      return expected.length === given.length && timingSafeEqual(expected, given);
    },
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
  return require('@node-rs/bcrypt') as typeof import('@node-rs/bcrypt');
}
