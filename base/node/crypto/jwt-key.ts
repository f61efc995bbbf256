/** JSON Web Tokens through jose, with keys in the PEM forms that Go reads. */
import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { errors, jwtVerify, SignJWT } from '../../bundled/jose';
import type { JwtKey } from '../../ports/credentials';

/** The contents of key files. For an HMAC, every byte of the private one is the secret. */
interface KeyFiles {
  readonly privateKey: Buffer | undefined;
  readonly publicKey: Buffer | undefined;
}

/** The type or curve of the key that each algorithm needs. */
const KEY_KINDS: readonly (readonly [algorithm: RegExp, kind: string])[] = [
  [/^HS(256|384|512)$/, 'secret'],
  [/^[RP]S(256|384|512)$/, 'rsa'],
  [/^ES256$/, 'prime256v1'],
  [/^ES384$/, 'secp384r1'],
  [/^ES512$/, 'secp521r1'],
  [/^EdDSA$/, 'ed25519'],
];
/** jose uses no shorter key. */
const RSA_BITS_MIN = 2048;

/** Throws a `RangeError` for keys with which every login would fail. */
export function jwtKey(alg: string, files: KeyFiles): JwtKey {
  const kind = KEY_KINDS.find(([algorithm]) => algorithm.test(alg))?.[1];
  if (kind === undefined) {
    throw new RangeError(
      `the sign method must be EdDSA, or HS, RS, PS or ES with 256, 384 or 512, got "${alg}"`,
    );
  }
  const { signing, verifying } = kind === 'secret' ? secretOf(files) : pairOf(files);
  if (verifying === undefined) throw new RangeError(`the key for ${alg} is missing or empty`);
  const { namedCurve, modulusLength = RSA_BITS_MIN } = verifying.asymmetricKeyDetails ?? {};
  const found = namedCurve ?? verifying.asymmetricKeyType ?? verifying.type;
  if (found !== kind) throw new RangeError(`${alg} needs a key of type ${kind}, got ${found}`);
  if (modulusLength < RSA_BITS_MIN) {
    throw new RangeError(`an RSA key needs at least ${RSA_BITS_MIN} bits, got ${modulusLength}`);
  }
  return {
    sign:
      signing &&
      ((claims) => new SignJWT(claims).setProtectedHeader({ alg, typ: 'JWT' }).sign(signing)),
    verify: async (token, nowMs) => {
      try {
        const options = { algorithms: [alg], currentDate: new Date(nowMs) };
        return (await jwtVerify(token, verifying, options)).payload;
      } catch (error) {
        if (error instanceof errors.JWTExpired) return error.payload;
        if (error instanceof errors.JOSEError) return undefined;
        throw error;
      }
    },
  };
}

type Keys = Record<'signing' | 'verifying', KeyObject | undefined>;

function secretOf({ privateKey }: KeyFiles): Keys {
  const secret = parse(privateKey, 'private', createSecretKey);
  return { signing: secret, verifying: secret };
}

/** Parses the keys. As in etcd, the given public key is used only without a private one. */
function pairOf({ privateKey, publicKey }: KeyFiles): Keys {
  const signing = parse(privateKey, 'private', createPrivateKey);
  const given = parse(publicKey, 'public', createPublicKey);
  return { signing, verifying: signing ? createPublicKey(signing) : given };
}

function parse(
  bytes: Buffer | undefined,
  name: string,
  create: (bytes: Buffer) => KeyObject,
): KeyObject | undefined {
  try {
    return bytes === undefined || bytes.length === 0 ? undefined : create(bytes);
  } catch (cause) {
    throw new RangeError(`the ${name} key is not an unencrypted PEM key`, { cause });
  }
}
