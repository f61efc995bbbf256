/** `keelson etcd --auth-token=jwt,…` beside an etcd with the same flag: tokens open either. */
import { createHmac, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { isLongRun } from '../../../base/test-support/run-size';
import { memberOptionsOf } from './member-options';
import { readSettings } from './sources';
import {
  etcdCaller,
  planMembers,
  startMember,
} from '../../../runtime/replica/test-support/real-members';
import { Auth, KV, Lease, PERMISSION_TYPES } from '../../../store/etcd/proto';
import type { EtcdCaller } from '../../../store/test-support/etcd-member';
import { whyUnusable } from '../../../cluster-test/differential/etcd/etcd-oracle';
import { startEtcd } from '../../../cluster-test/launch/etcd-process';

const skip = whyUnusable('etcd') ?? false;

const pem = (key: KeyObject, type: 'pkcs1' | 'pkcs8' | 'sec1' | 'spki'): string =>
  key.export({ format: 'pem', type });
const curve = (namedCurve: string): KeyObject =>
  generateKeyPairSync('ec', { namedCurve }).privateKey;
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const SECRET = 'the newline counts\n';
const directory = t.testdir({
  rsa1: pem(rsa.privateKey, 'pkcs1'),
  rsa8: pem(rsa.privateKey, 'pkcs8'),
  public: pem(rsa.publicKey, 'spki'),
  short: pem(generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey, 'pkcs1'),
  p256: pem(curve('P-256'), 'sec1'),
  p384: pem(curve('P-384'), 'sec1'),
  p521: pem(curve('P-521'), 'sec1'),
  ed: pem(generateKeyPairSync('ed25519').privateKey, 'pkcs8'),
  secret: SECRET,
  empty: '',
});
const key = utf8('k');
const INVALID = 'etcdserver: invalid auth token';
const OUTDATED = 'etcdserver: revision of auth store is old';

const flagsOf = (options: string): string[] => [
  `--auth-token=jwt,sign-method=${options.replaceAll('key=', `key=${directory}/`)}`,
  '--bcrypt-cost=4',
];
const translate = (flags: readonly string[]) => memberOptionsOf(readSettings(flags, {}));

async function withUsers(caller: EtcdCaller): Promise<EtcdCaller> {
  const perm = { permType: PERMISSION_TYPES.READWRITE, key };
  for (const name of ['root', 'eve']) {
    await caller.ask(Auth.userAdd, { name, password: name, options: {} });
    await caller.ask(Auth.roleAdd, { name });
    await caller.ask(Auth.roleGrantPermission, { name, perm });
    await caller.ask(Auth.userGrantRole, { user: name, role: name });
  }
  await caller.ask(Auth.authEnable, {});
  return caller;
}

async function keelson(t: Test, options: string): Promise<EtcdCaller> {
  const { tuning } = translate(flagsOf(options)).options;
  const members = await planMembers(1);
  const address = members[0]?.address ?? '';
  const dataDir = join(directory, `${t.name} ${options}`);
  const given = { name: 'm0', dataDir, members, tuning, insecurePlaintext: true };
  const { replica } = await startMember(t, given);
  const caller = await withUsers(etcdCaller(t, address));
  t.match(replica.kv.auth().users.get('eve')?.passwordHash, /^\$2.\$04\$/, 'the bcrypt cost');
  return caller;
}

async function etcd(t: Test, options: string): Promise<EtcdCaller> {
  const timing = ['--heartbeat-interval=10', '--election-timeout=100'];
  const started = await startEtcd('etcd', [...flagsOf(options), ...timing]);
  t.teardown(() => started.close());
  return withUsers(etcdCaller(t, `127.0.0.1:${started.port}`));
}

async function logIn(caller: EtcdCaller, name: string): Promise<{ token: string }> {
  return { token: (await caller.ask(Auth.authenticate, { name, password: name })).token };
}

const outcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: unknown) => (error as { details: string }).details,
  );

const METHODS = [
  'RS256,priv-key=rsa1',
  'PS512,priv-key=rsa8,pub-key=public',
  'ES256,priv-key=p256',
];
const MORE_METHODS = [
  ...['RS384', 'RS512', 'PS256', 'PS384'].map((method) => `${method},priv-key=rsa1`),
  ...['HS256', 'HS384', 'HS512'].map((method) => `${method},priv-key=secret`),
  'ES384,priv-key=p384',
  'ES512,priv-key=p521',
];

for (const options of isLongRun ? [...METHODS, ...MORE_METHODS] : METHODS) {
  t.test(`tokens are interchangeable with ${options}`, { skip }, async (t) => {
    const [ours, theirs] = await Promise.all([keelson(t, options), etcd(t, options)]);
    t.equal(await outcome(ours.ask(KV.put, { key }, await logIn(theirs, 'eve'))), 'ok');
    t.equal(await outcome(theirs.ask(KV.put, { key }, await logIn(ours, 'eve'))), 'ok');
  });
}

function signed(claims: object, alg = 'HS256', secret = SECRET): string {
  const parts = [{ alg }, claims].map((part) => Buffer.from(JSON.stringify(part)));
  const text = parts.map((part) => part.toString('base64url')).join('.');
  const mac = alg === 'none' ? undefined : createHmac(`sha${alg.slice(2)}`, secret);
  return `${text}.${mac?.update(text).digest('base64url') ?? ''}`;
}

for (const start of [keelson, etcd]) {
  t.test(`${start.name} checks signature, time and revision`, { skip }, async (t) => {
    const caller = await start(t, 'HS256,priv-key=secret,ttl=1h');
    const claims = { username: 'eve', revision: 1_000 };
    const put = (token: string) => outcome(caller.ask(KV.put, { key }, { token }));
    t.equal(await put(signed(claims)), 'ok', 'from another issuer, without an expiry');
    t.equal(await put(signed({ ...claims, username: 'adam' })), 'etcdserver: permission denied');
    for (const token of [
      '..',
      'a.b.c',
      `${signed(claims)}!`,
      signed(claims, 'none'),
      signed(claims, 'HS512'),
      signed(claims, 'HS256', SECRET.trim()),
      signed({ ...claims, exp: 1 }),
      signed({ ...claims, nbf: 2 ** 33 }),
    ]) {
      t.equal(await put(token), INVALID, token);
    }
    const root = await logIn(caller, 'root');
    const eve = await logIn(caller, 'eve');
    await caller.ask(Auth.roleAdd, { name: 'other' }, root);
    t.same([await put(root.token), await put(eve.token)], [OUTDATED, OUTDATED]);
    t.equal(await outcome(caller.ask(KV.range, { key }, eve)), OUTDATED);
    await caller.ask(Auth.userGet, { name: 'eve' }, root);
    await caller.ask(Auth.userGet, { name: 'eve' }, eve);
    await caller.ask(Auth.roleDelete, { role: 'other' }, root);
    const { leaseId } = await caller.ask(Lease.grant, { ttl: 600 }, eve);
    await caller.ask(KV.put, { key, leaseId }, await logIn(caller, 'eve'));
    t.equal(await outcome(caller.ask(Lease.revoke, { leaseId }, eve)), OUTDATED);
  });
}

t.test('a public key verifies tokens, and issues none', async (t) => {
  const issuer = await keelson(t, 'EdDSA,priv-key=ed');
  const verifier = await keelson(t, 'EdDSA,pub-key=ed');
  await verifier.ask(KV.put, { key }, await logIn(issuer, 'eve'));
  t.match(await outcome(logIn(verifier, 'eve')), /verify-only key/);
});

t.test('unusable options fail the start', (t) => {
  for (const [options, message] of Object.entries({
    'none,priv-key=secret': /sign method must be/,
    'HS256,pub-key=public': /key for HS256 is missing/,
    'HS256,priv-key=empty': /missing or empty/,
    'RS256,priv-key=absent': /absent/,
    'RS256,priv-key=secret': /private key is not an unencrypted PEM/,
    'RS256,priv-key=short': /at least 2048 bits, got 1024/,
    'ES256,priv-key=p384': /type prime256v1, got secp384r1/,
    'RS256,ttl=10': /ttl must be a duration/,
    'RS256,ttl=1m,ttl=1m': /ttl is given twice/,
    'RS256,ttl': /expected NAME=VALUE/,
  })) {
    t.throws(() => translate(flagsOf(options)), message, options);
  }
  t.throws(() => translate(['--auth-token=other']), /expected simple or jwt/);
  const { warnings } = translate([...flagsOf('HS256,priv-key=secret,a=b'), '--bcrypt-cost=32']);
  t.match(warnings, [/unknown option "a"/, /not from 4 to 31/]);
  t.end();
});
