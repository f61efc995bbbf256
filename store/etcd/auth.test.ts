/** Users, passwords, tokens and certificates, as etcd clients use them. */
import { once } from 'node:events';
import { credentials } from '@grpc/grpc-js';
import t, { type Test } from 'tap';
import type { Clock } from '../../base/ports/clock';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { createAuthority, issueCertificate, realCredentials, RealClock } from '../../base/node';
import { jwtKey } from '../../base/node/crypto/jwt-key';
import { SeededRandom } from '../../base/ports/random';
import { MemoryEngine } from '../engine';
import { openLocalStore } from '../replica';
import { EtcdCaller, SERVED, startEtcdMember, withEtcd } from '../test-support/etcd-member';
import { double } from '../test-support/wire-world';
import type { WriteAttempt } from '../write-id';
import { Auth, KV, Lease, Maintenance, PERMISSION_TYPES, Watch, type Of } from './proto';

type Events = AsyncIterator<Of<typeof Watch.watch.response>>;

/** A real clock that a test can shift forward. */
class ShiftedClock implements Clock {
  readonly #real = new RealClock();
  shiftMs = 0;
  /** How far the wall clock alone was set. */
  setMs = 0;

  monotonicMs(): number {
    return this.#real.monotonicMs() + this.shiftMs;
  }

  wallMs(): number {
    return this.#real.wallMs() + this.shiftMs + this.setMs;
  }

  after(ms: number, run: () => void): ReturnType<Clock['after']> {
    return this.#real.after(ms, run);
  }
}

/** Root and eve, who may read and write below `own/`; authentication is on. */
async function addUsers(caller: EtcdCaller): Promise<void> {
  await caller.ask(Auth.userAdd, { name: 'root', password: 'secret' });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.userAdd, { name: 'eve', password: 'apple' });
  await caller.ask(Auth.roleAdd, { name: 'own' });
  const key = utf8('own/');
  const rangeEnd = utf8('own0');
  const perm = { permType: PERMISSION_TYPES.READWRITE, key, rangeEnd };
  await caller.ask(Auth.roleGrantPermission, { name: 'own', perm });
  await caller.ask(Auth.userGrantRole, { user: 'eve', role: 'own' });
  await caller.ask(Auth.authEnable, {});
}

async function logIn(
  caller: EtcdCaller,
  name: string,
  password: string,
): Promise<{ readonly token: string }> {
  const { token } = await caller.ask(Auth.authenticate, { name, password });
  return { token };
}

const key = utf8('own/a');

t.test('a token expires 300 s after its last use, or when the password changes', async (t) => {
  const clock = new ShiftedClock();
  const { caller } = await withEtcd(t, { clock });
  await addUsers(caller);
  const invalid = { code: 16, details: 'etcdserver: invalid auth token' };
  await t.rejects(caller.ask(KV.put, { key }), { code: 3, details: /user name is empty/ });
  const status = await caller.ask(Auth.authStatus, {});
  t.match(status, { enabled: true, authRevision: 7 }, 'everybody may ask');
  await t.rejects(logIn(caller, 'eve', 'pear'), {
    code: 3,
    details: /invalid user ID or password/,
  });
  await t.rejects(logIn(caller, 'adam', 'pear'), { code: 3, details: /invalid user ID or pass/ });
  const eve = await logIn(caller, 'eve', 'apple');
  const unused = await logIn(caller, 'eve', 'apple');
  await t.rejects(caller.ask(KV.put, { key }, { token: 'eve.1.x' }), invalid);
  const forged = { token: eve.token.replace(/^[^.]+/, Buffer.from('root').toString('base64url')) };
  await t.rejects(caller.ask(KV.put, { key }, forged), invalid);
  for (let i = 0; i < 3; i++) {
    await caller.ask(KV.put, { key }, eve);
    clock.shiftMs += 200_000;
  }
  await caller.ask(KV.put, { key }, eve);
  await t.rejects(caller.ask(KV.put, { key }, unused), invalid, 'never used in its time');
  clock.shiftMs += 300_001;
  await t.rejects(caller.ask(KV.put, { key }, eve), invalid, 'not used for too long');

  const again = await logIn(caller, 'eve', 'apple');
  const root = await logIn(caller, 'root', 'secret');
  await caller.ask(KV.put, { key }, again);
  await caller.ask(Auth.userChangePassword, { name: 'eve', password: 'fig' }, root);
  await t.rejects(caller.ask(KV.put, { key }, again), invalid, 'of the old password');
  await caller.ask(KV.put, { key }, await logIn(caller, 'eve', 'fig'));
});

t.test('a token from the future is accepted only within one lifetime', async (t) => {
  const clock = new ShiftedClock();
  const { caller } = await withEtcd(t, { clock });
  await addUsers(caller);
  const near = await logIn(caller, 'eve', 'apple');
  clock.setMs = 1_000_000;
  const far = await logIn(caller, 'eve', 'apple');
  clock.setMs = -100_000;
  await t.resolves(caller.ask(KV.put, { key }, near));
  await t.rejects(caller.ask(KV.put, { key }, far), /invalid auth token/);
});

t.test('a token without a signature is rejected, even if its MAC is right', async (t) => {
  const { caller } = await withEtcd(t, {
    credentials: { ...realCredentials(4), isSigned: () => true },
  });
  await addUsers(caller);
  const { token } = await logIn(caller, 'eve', 'apple');
  const [start = ''] = token.split('~');
  await caller.ask(KV.put, { key }, { token });
  await t.rejects(caller.ask(KV.put, { key }, { token: `${start}.mac` }), /invalid auth token/);
});

t.test('a JWT expires although it is in use, and needs both claims', async (t) => {
  const clock = new ShiftedClock();
  const signer = jwtKey('HS256', { privateKey: Buffer.from('secret'), publicKey: undefined });
  const { caller } = await withEtcd(t, { clock, jwt: { key: signer, ttlMs: 600_000 } });
  await addUsers(caller);
  const eve = await logIn(caller, 'eve', 'apple');
  clock.shiftMs += 400_000;
  await caller.ask(KV.put, { key }, eve);
  clock.shiftMs += 200_000;
  await t.rejects(caller.ask(KV.put, { key }, eve), /invalid auth token/);
  for (const claims of [{ username: 'eve' }, { revision: 99 }]) {
    const token = await signer.sign!(claims);
    await t.rejects(caller.ask(KV.put, { key }, { token }), /invalid auth token/);
  }
});

for (const kind of ['simple token', 'JWT']) {
  t.test(`a ${kind} that has expired stays so when the clock is set back`, async (t) => {
    const clock = new ShiftedClock();
    const signer = jwtKey('HS256', { privateKey: Buffer.from('secret'), publicKey: undefined });
    const jwt = kind === 'JWT' && { jwt: { key: signer, ttlMs: 300_000 } };
    const { caller } = await withEtcd(t, { clock, ...jwt });
    await addUsers(caller);
    const used = await logIn(caller, 'eve', 'apple');
    const unused = await logIn(caller, 'root', 'secret');
    await caller.ask(KV.put, { key }, used);
    clock.shiftMs += 600_000;
    clock.setMs -= 500_000;
    for (const login of [used, unused]) {
      await t.rejects(caller.ask(KV.put, { key }, login), /invalid auth token/);
    }
    const fresh = await logIn(caller, 'eve', 'apple');
    clock.setMs += 86_400_000;
    await t.rejects(caller.ask(KV.put, { key }, fresh), /invalid auth token/);
    clock.setMs -= 86_400_000 - 5_000;
    await t.rejects(caller.ask(KV.put, { key }, fresh), /invalid auth token/);
    await t.resolves(caller.ask(KV.put, { key }, await logIn(caller, 'eve', 'apple')));
  });
}

t.test('a bcrypt hash can replace a password, and an invalid hash is rejected', async (t) => {
  const { caller } = await withEtcd(t);
  await addUsers(caller);
  const root = await logIn(caller, 'root', 'secret');
  const hash = await realCredentials(5).hashPassword('hashed');
  const hashedPassword = Buffer.from(hash).toString('base64');
  await caller.ask(Auth.userAdd, { name: 'hans', hashedPassword }, root);
  t.ok(await logIn(caller, 'hans', 'hashed'));
  await caller.ask(Auth.userAdd, { name: 'both', password: 'plain', hashedPassword }, root);
  t.ok(await logIn(caller, 'both', 'plain'), 'a password takes precedence over a hash');
  const wrong = { name: 'hanna', hashedPassword: Buffer.from('plain').toString('base64') };
  await t.rejects(caller.ask(Auth.userAdd, wrong, root), { code: 3, details: /hashedPassword/ });
  await caller.ask(Auth.userAdd, { name: 'cn', options: { noPassword: true } }, root);
  await t.rejects(logIn(caller, 'cn', ''), { code: 2, details: /no password user/ });
});

t.test('a watch ends when its permission is revoked, and others continue (S51)', async (t) => {
  const { caller } = await withEtcd(t);
  await addUsers(caller);
  const eve = await logIn(caller, 'eve', 'apple');
  const root = await logIn(caller, 'root', 'secret');
  const open = (headers: { readonly token: string }): [Events, () => void] => {
    const call = caller.open(Watch.watch, headers);
    call.on('error', () => undefined);
    call.write({ createRequest: { key } });
    return [call[Symbol.asyncIterator]() as Events, () => call.cancel()];
  };
  const [ours, close] = open(eve);
  const [theirs, closeTheirs] = open(root);
  for (const watch of [ours, theirs]) t.match((await watch.next()).value, { created: true });
  await caller.ask(Auth.userAdd, { name: 'adam', password: 'x' }, root);
  await caller.ask(KV.put, { key, value: utf8('1') }, root);
  t.match((await ours.next()).value, { events: [{ kv: { value: utf8('1') } }] }, 'still allowed');
  await caller.ask(Auth.userRevokeRole, { name: 'eve', role: 'own' }, root);
  await caller.ask(KV.put, { key, value: utf8('2') }, root);
  const cancelReason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  t.match((await ours.next()).value, { canceled: true, events: { length: 0 }, cancelReason });
  for (const value of ['1', '2']) {
    t.match((await theirs.next()).value, { events: [{ kv: { value: utf8(value) } }] });
  }
  close();
  const [refused, closeRefused] = open(eve);
  t.match((await refused.next()).value, { created: true, canceled: true, cancelReason });
  closeRefused();
  closeTheirs();
});

t.test('a write that races with an auth change is reauthorized, not rejected (S51)', async (t) => {
  const { caller } = await withEtcd(t);
  await addUsers(caller);
  const eve = await logIn(caller, 'eve', 'apple');
  const root = await logIn(caller, 'root', 'secret');
  const both = Array.from({ length: 30 }, (_, i) => [
    caller.ask(Auth.roleAdd, { name: `role ${i}` }, root),
    caller.ask(KV.put, { key }, eve),
  ]);
  await Promise.all(both.flat());
  t.match(await caller.ask(KV.range, { key }, eve), { kvs: [{ version: 30 }] });
});

t.test('lease and maintenance calls are authorized', async (t) => {
  const { caller } = await withEtcd(t);
  await addUsers(caller);
  const eve = await logIn(caller, 'eve', 'apple');
  const root = await logIn(caller, 'root', 'secret');
  const denied = { code: 7, details: 'etcdserver: permission denied' };
  const { leaseId } = await caller.ask(Lease.grant, { ttl: 100 }, eve);
  await caller.ask(KV.put, { key, leaseId }, eve);
  t.match(await caller.ask(Lease.timeToLive, { leaseId, keys: true }, eve), { keys: [key] });
  await caller.ask(KV.put, { key: utf8('x'), leaseId }, root);
  await t.rejects(caller.ask(Lease.timeToLive, { leaseId, keys: true }, eve), denied);
  await t.rejects(caller.ask(Lease.leases, {}, eve), denied);
  await t.rejects(caller.ask(Lease.revoke, { leaseId }, eve), denied, 'it would delete x');
  const renewal = caller.open(Lease.keepAlive, eve);
  renewal.resume().end({ leaseId });
  const [{ code, details }] = (await once(renewal, 'error')) as [typeof denied];
  t.same({ code, details }, denied);
  await t.rejects(caller.ask(Maintenance.hashKv, {}, eve), denied);
  await t.rejects(caller.ask(KV.compact, { revision: 2 as never }, eve), denied);
  t.match(await caller.ask(Maintenance.status, {}, eve), { errors: { length: 0 } });
  await caller.ask(Lease.revoke, { leaseId }, root);
});

t.test(
  'an unauthorized revoke is not proposed, since renewals would wait for it (S43)',
  async (t) => {
    const random = new SeededRandom('revokes');
    const engine = new MemoryEngine();
    const local = await openLocalStore({ engine, clock: new RealClock(), random, ...SERVED });
    const proposed: string[] = [];
    const store = double(local.kv, {
      revokeLease: (leaseId, attempt?: WriteAttempt) => {
        proposed.push(attempt?.caller?.user ?? '');
        return local.kv.revokeLease(leaseId, attempt);
      },
    });
    const { caller } = await withEtcd(t, { store });
    t.teardown(() => local.close());
    await addUsers(caller);
    const eve = await logIn(caller, 'eve', 'apple');
    const root = await logIn(caller, 'root', 'secret');
    const { leaseId } = await caller.ask(Lease.grant, { ttl: 100 }, root);
    await caller.ask(KV.put, { key: utf8('x'), leaseId }, root);
    await t.rejects(caller.ask(Lease.revoke, { leaseId }, eve), { code: 7 });
    await caller.ask(Lease.revoke, { leaseId }, root);
    t.same(proposed, ['root']);
  },
);

t.test('the JSON gateway takes a token as Authorization, with or without Bearer', async (t) => {
  const { caller, address } = await withEtcd(t);
  await addUsers(caller);
  const post = async (path: string, body: object, token?: string): Promise<unknown> => {
    const headers = token === undefined ? {} : { authorization: token };
    const init = { method: 'POST', headers, body: JSON.stringify(body) };
    return (await fetch(`http://${address}/v3/${path}`, init)).json();
  };
  const range = { key: Buffer.from(key).toString('base64') };
  t.match(await post('kv/range', range), { error: 'etcdserver: user name is empty', code: 3 });
  const answer = await post('auth/authenticate', { name: 'eve', password: 'apple' });
  const { token } = answer as { readonly token: string };
  t.match(await post('kv/put', range, token), { header: { revision: '2' } });
  t.match(await post('kv/range', range, `Bearer ${token}`), { count: '1' });
  t.match(await post('auth/user/list', {}, token), { code: 7 });
});

/** Starts a member with TLS, and returns a factory of callers by certificate name. */
async function withCertificates(t: Test): Promise<(name: string) => Promise<EtcdCaller>> {
  const dates = { nowMs: Date.now(), validDays: 10 };
  const authority = await createAuthority({ commonName: 'store', ...dates });
  const issue = (commonName: string): ReturnType<typeof issueCertificate> =>
    issueCertificate(authority, {
      commonName,
      organizations: [],
      dnsNames: ['localhost'],
      ipAddresses: ['127.0.0.1'],
      usages: ['server', 'client'],
      ...dates,
    });
  const identity = { ...(await issue('member')), authority: authority.certificate };
  const member = await startEtcdMember({
    changed: {
      holderOf: ({ commonName: user = '' }) => (user === 'own client' ? 'trusted' : { user }),
      scheme: 'https',
    },
    security: { kind: 'tls', identity, peerName: 'localhost' },
  });
  const callers: EtcdCaller[] = [];
  t.teardown(async () => {
    for (const each of callers) each.close();
    await member.close();
  });
  return async (name) => {
    const pair = await issue(name);
    const root = authority.certificate;
    const own = pair.key;
    const certificate = pair.certificate;
    const files = [root, own, certificate].map((text) => Buffer.from(text));
    // Node allows no IP address as the server name.
    const target = member.address.replace('127.0.0.1', 'localhost');
    const caller = new EtcdCaller(target, credentials.createSsl(...files));
    callers.push(caller);
    return caller;
  };
}

t.test('a certificate names its user; the store’s own client may do everything', async (t) => {
  const as = await withCertificates(t);
  const own = await as('own client');
  const eve = await as('eve');
  const adam = await as('adam');
  await addUsers(own);
  await own.ask(KV.put, { key: utf8('x') });
  await own.ask(Auth.userList, {});
  await eve.ask(KV.put, { key });
  const denied = { code: 7, details: 'etcdserver: permission denied' };
  await t.rejects(eve.ask(KV.put, { key: utf8('x') }), denied);
  await t.rejects(adam.ask(KV.put, { key }), denied, 'there is no such user');
  const token = await logIn(own, 'eve', 'apple');
  await t.rejects(own.ask(KV.put, { key: utf8('x') }, token), denied, 'a token comes first');
  t.equal(fromUtf8((await eve.ask(KV.range, { key })).kvs[0]!.key), 'own/a');
});

t.test('an invalid transaction is reported before a missing permission', async (t) => {
  const { caller } = await withEtcd(t);
  await addUsers(caller);
  const eve = await logIn(caller, 'eve', 'apple');
  const put = { requestPut: { key: utf8('other') } };
  await t.rejects(caller.ask(KV.txn, { success: [put] }, eve), /permission denied/);
  await t.rejects(caller.ask(KV.txn, { success: [put, put] }, eve), /duplicate key/);
});
