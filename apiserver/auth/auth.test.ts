/** Authenticators and ServiceAccount tokens (K67, K68). */
import { generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import { createSigningKey, publicKeyOf } from '../../base/node';
import type { ApiRequest, VerifiedCertificate } from '../machinery/api-handler';
import { ManualClock } from '../../base/test-support/manual-clock';
import {
  identify,
  parseTokenFile,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  StaticTokenAuthenticator,
  userOf,
  X509Authenticator,
  type UserInfo,
} from '.';
import type { TokenClaims } from './service-account-tokens';

function request(options: {
  readonly authorization?: string;
  readonly certificate?: VerifiedCertificate;
}): ApiRequest {
  return {
    method: 'GET',
    path: '/api',
    query: new URLSearchParams(),
    headers: { authorization: options.authorization },
    certificate: options.certificate,
    remoteAddress: '127.0.0.1:1',
    readBody: () => Promise.resolve(new Uint8Array()),
    signal: new AbortController().signal,
  };
}

const tokens = parseTokenFile('secret-a,alice,u1,"dev,ops"\n# note\nsecret-b,bob,u2\n');
const options = {
  authenticators: [new X509Authenticator(), new StaticTokenAuthenticator(tokens)],
  allowAnonymous: true,
};

async function authenticate(
  sent: ApiRequest,
  server: typeof options,
): Promise<UserInfo | undefined> {
  return userOf(await identify(sent, server.authenticators), sent, server);
}

t.test('K67: the first method that recognises the credential decides', async (t) => {
  const byCertificate = await authenticate(
    request({ certificate: { commonName: 'carol', organizations: ['system:masters'] } }),
    options,
  );
  t.equal(byCertificate?.name, 'carol');
  t.strictSame(byCertificate?.groups, ['system:masters', 'system:authenticated']);

  const byToken = await authenticate(request({ authorization: 'Bearer secret-a' }), options);
  t.equal(byToken?.name, 'alice');
  t.strictSame(byToken?.groups, ['dev', 'ops', 'system:authenticated']);

  const anonymous = await authenticate(request({}), options);
  t.equal(anonymous?.name, 'system:anonymous');
  t.strictSame(anonymous?.groups, ['system:unauthenticated']);
});

t.test('K67: a wrong credential is rejected, never treated as anonymous', async (t) => {
  for (const authorization of ['Bearer secret-x', 'Bearer secret', 'bearer x secret-a']) {
    t.equal(await authenticate(request({ authorization }), options), undefined, authorization);
  }
  const noMethods = { authenticators: [], allowAnonymous: true };
  t.equal(await authenticate(request({ authorization: 'Bearer x' }), noMethods), undefined);
  t.equal(await authenticate(request({}), { ...options, allowAnonymous: false }), undefined);
  const empty = request({ certificate: { commonName: '', organizations: ['system:masters'] } });
  t.equal(await authenticate(empty, options), undefined);
});

t.test('K67: a header without a bearer token is no credential', async (t) => {
  const certificate = { commonName: 'carol', organizations: [] };
  for (const authorization of [
    'Basic YTpi',
    'Bearer',
    'Bearer ',
    'Bearer\tsecret-a',
    'secret-a',
    '',
  ]) {
    const sent = request({ authorization });
    t.equal((await authenticate(sent, options))?.name, 'system:anonymous', authorization);
    t.equal(await authenticate(sent, { ...options, allowAnonymous: false }), undefined);
    t.equal((await authenticate({ ...sent, certificate }, options))?.name, 'carol');
  }
  for (const authorization of ['bEARER secret-a', 'Bearer secret-a more', 'Bearer  secret-a']) {
    t.equal((await authenticate(request({ authorization }), options))?.name, 'alice');
  }
});

t.test('an error in a token file names the line without quoting it', (t) => {
  t.throws(() => parseTokenFile('a,b,c\nonly-a-token\n'), {
    message: /^line 2/,
  });
  t.throws(() => parseTokenFile('hush,a,1\nhush,b,2'), {
    message: /^line 2: .*same token(?!.*hush)/,
  });
  t.doesNotThrow(() => parseTokenFile(''));
  t.end();
});

t.test(
  "a user's repeated line and a fifth column are read as in Kubernetes, with a warning",
  (t) => {
    const warnings: string[] = [];
    const others = Array.from({ length: 5_000 }, (_, i) => `t${i},same,${i},"a,b",,\n`).join('');
    const text = `hush,a,1,old\nhush,a,1,dev,ops\n${others}`;
    const [first, ...rest] = parseTokenFile(text, (message) => warnings.push(message));
    t.strictSame([first?.user.groups, rest.length], [['dev'], 5_000]);
    t.strictSame(warnings, [
      'line 2: the token is repeated, and its last line counts',
      'line 2: columns after the fourth are ignored: several groups need quotes',
    ]);
    t.end();
  },
);

t.test('K68: tokens of an old key stay valid while its public key is listed', async (t) => {
  const ec = createSigningKey();
  const newer = createSigningKey();
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const old = rsa.export({ format: 'pem', type: 'pkcs1' });
  const open = (signingKey: string, ...acceptedKeys: string[]): ServiceAccountTokens =>
    new ServiceAccountTokens({ issuer: 'https://a', signingKey, acceptedKeys });
  const claims: TokenClaims = {
    aud: ['https://a'],
    exp: 2,
    iat: 1,
    iss: 'https://a',
    jti: 'x',
    nbf: 1,
    sub: 's',
    'kubernetes.io': { namespace: 'n', serviceaccount: { name: 's', uid: 'u' } },
  };
  const byRsa = await open(old).sign(claims);
  const byEc = await open(ec).sign(claims);
  const both = open(newer, publicKeyOf(old) + publicKeyOf(ec));
  t.same(await both.verify(byRsa), claims);
  t.same(await both.verify(byEc), claims);
  t.same(both.algorithms, ['ES256', 'RS256']);
  t.equal((both.keySet()['keys'] as readonly unknown[]).length, 3);
  t.equal(await open(newer).verify(byEc), undefined, 'a key that is not listed');
  for (const token of ['', 'x', 'a.b.c', byEc.slice(0, -1), `${byEc}.`, byRsa.replace('.', '..')]) {
    t.equal(await both.verify(token), undefined, token.slice(0, 10));
  }
  const other = await new ServiceAccountTokens({
    issuer: 'https://b',
    signingKey: ec,
    acceptedKeys: [],
  }).sign({ ...claims, iss: 'https://b' });
  t.equal(await both.verify(other), undefined, 'the same key, another cluster');
  const ed25519 = generateKeyPairSync('ed25519').privateKey;
  const unfit = ed25519.export({ format: 'pem', type: 'pkcs8' });
  t.throws(() => open(unfit), /ed25519.*neither RSA nor EC P-256/);
  t.throws(() => open('no key'));
});

t.test('K68: a signature is verified once, and the token cache is bounded', async (t) => {
  let verified = 0;
  const clock = new ManualClock();
  const now = Math.floor(clock.wallMs() / 1000);
  const claims = (jti: string): TokenClaims => ({
    aud: ['https://a'],
    exp: now + 600,
    iat: now,
    iss: 'https://a',
    jti,
    nbf: now,
    sub: 's',
    'kubernetes.io': { namespace: 'n', serviceaccount: { name: 's', uid: 'u' } },
  });
  const tokens = {
    audiences: ['https://a'],
    verify: (token: string) => {
      verified += 1;
      return Promise.resolve(claims(token));
    },
  } as unknown as ServiceAccountTokens;
  const object = { metadata: { uid: 'u' } };
  const storage = {
    get: (path: string) =>
      Promise.resolve({ path, resourceVersion: '1', object, json: new Uint8Array() }),
  };
  const authenticator = new ServiceAccountAuthenticator({
    tokens,
    storageOf: () => storage,
    clock,
  });
  const send = async (token: string): Promise<string> =>
    (await authenticator.authenticate(request({ authorization: `Bearer ${token}` }))).kind;
  t.equal(await send('first'), 'user');
  t.equal(await send('first'), 'user');
  t.equal(verified, 1);
  for (let i = 0; i < 4_096; i++) await send(`t${String(i)}`);
  verified = 0;
  await send('t4095');
  t.equal(verified, 0, 'the last ones are known');
  await send('first');
  t.equal(verified, 1, 'the oldest is forgotten');
  clock.advance(661_000);
  t.equal(await send('first'), 'rejected');
});
