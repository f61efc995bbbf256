/** Good and bad tokens of a provider, each with the username that the `--oidc-*` flags give it. */
import { createPublicKey, createSecretKey } from 'node:crypto';
import { CLIENT_ID, newKey, type IdentityProvider } from './provider';

/** A token, and its username or status code; 401 by default. */
export type TokenCase = readonly [name: string, token: string, user?: string | number];

/** The user of the provider's usual token. */
export const ALICE = 'alice@example.com';

/** The provider must publish an RSA key, then one on P-256. */
export async function tokenCases(provider: IdentityProvider): Promise<readonly TokenCase[]> {
  const now = Math.floor(Date.now() / 1000);
  const byClaims: readonly (readonly [string, object, (string | number)?])[] = [
    ['several audiences', { aud: ['other', CLIENT_ID] }, ALICE],
    ['a wrong audience', { aud: 'other' }],
    ['no audience', { aud: undefined }],
    ['a wrong issuer', { iss: `${provider.url}/` }],
    ['expired', { exp: now - 2 }],
    ['no expiry', { exp: undefined }],
    ['a quoted expiry', { exp: String(now + 600) }, ALICE],
    ['valid in 30 s', { nbf: now + 30 }, ALICE],
    ['valid in 4 minutes', { nbf: now + 240 }],
    ['issued in the future', { iat: now + 500, jti: 'one' }, ALICE],
    ['an unverified email', { email_verified: false }],
    ['a quoted email_verified', { email_verified: 'true' }],
    ['a null email_verified', { email_verified: null }],
    ['no email_verified', { email_verified: undefined }, ALICE],
    ['no email', { email: undefined }],
    ['a number as email', { email: 1 }],
    ['one group', { groups: 'ops' }, ALICE],
    ['no groups', { groups: undefined }, ALICE],
    ['null groups', { groups: null }, ALICE],
    ['an empty group', { groups: ['', 'a'] }, ALICE],
    ['a number as group', { groups: ['a', 1] }],
    ['another required claim', { team: 'a' }],
    ['no required claim', { team: undefined }],
    ['nested claims', { 'example.com/org': { units: ['x', ''], level: 3 } }, ALICE],
    ['a nested claim of the wrong type', { 'example.com/org': { units: [3], level: 3 } }, ALICE],
    ['a low level', { 'example.com/org': { units: 'x', level: 1 } }, ALICE],
  ];
  const [rsa, ec = rsa] = provider.keys;
  const publicPem = createPublicKey(rsa.privateKey).export({ type: 'spki', format: 'pem' });
  const asSecret = { ...rsa, privateKey: createSecretKey(Buffer.from(publicPem)) };
  const [header = '', payload = '', signature = ''] = (await provider.sign()).split('.');
  const otherPayload = (await provider.sign({ email: 'root@example.com' })).split('.')[1] ?? '';
  const none = Buffer.from('{"alg":"none"}').toString('base64url');
  return [
    ['a login', await provider.logIn('bob'), 'bob@example.com'],
    ...(await Promise.all(
      byClaims.map(
        async ([name, claims, ...user]) => [name, await provider.sign(claims), ...user] as const,
      ),
    )),
    ['no key id', await provider.sign({}, { header: { kid: undefined } }), ALICE],
    ['ES256', await provider.sign({}, { key: ec, header: { alg: 'ES256' } })],
    ['PS384', await provider.sign({}, { header: { alg: 'PS384' } })],
    [
      'HS256 with the public key',
      await provider.sign({}, { key: asSecret, header: { alg: 'HS256' } }),
    ],
    ['none', `${none}.${payload}.`],
    ['no signature', `${header}.${payload}.`],
    ['a changed payload', `${header}.${otherPayload}.${signature}`],
    [
      'another key under the same id',
      await provider.sign({}, { key: { ...newKey(), kid: rsa.kid } }),
    ],
    ['no JWT', 'a.b.c'],
  ];
}
