/** Passwords by bcrypt, on the threads that node has for such work, and signatures by HMAC. */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Credentials } from '../ports/credentials';

/** As etcd's: some 60 ms. Each step more doubles it. */
const COST = 10;
const SECRET_BYTES = 32;

/** The real ones; tests take a lower cost, 4 at least. */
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
 * Loaded when the first password is there: most stores have none. Not by `import()`, which code
 * that was compiled at an earlier start does not have.
 */
function bcrypt(): typeof import('@node-rs/bcrypt') {
  return require('@node-rs/bcrypt') as typeof import('@node-rs/bcrypt');
}
