/** Users and roles are one boundary, for the etcd API and the native protocol alike. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { RealClock } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import type { Revision, WatchBatch } from '../store';
import type { StoreClient } from '../store/client';
import {
  Auth,
  Cluster,
  KV,
  Lease,
  Lock,
  Maintenance,
  PERMISSION_TYPES,
  Watch,
} from '../store/etcd/proto';
import { idOf, type EtcdCaller } from '../store/test-support/etcd-member';
import { openRemoteSnapshot } from '../store/wire';
import { clusterStatus } from './status';
import { openStoreAccess } from '../setup/connect/store-access';
import type { ConnectStoreOptions } from '../runtime/library/store/connect-store';
import { STORE_CLIENT } from '../setup/pki/pki';
import { connectStore, openStore } from '../runtime/store-entry';
import {
  CLUSTER_ID,
  etcdCaller,
  newAuthority,
  planMembers,
  startMember,
} from '../runtime/replica/test-support/real-members';

const directory = t.testdir();
const OWN = { key: utf8('own/'), rangeEnd: utf8('own0') };
const key = utf8('own/a');
const secret = utf8('secret');
const NO_MEMBER = idOf(99);
const FUTURE = 1e6 as Revision;
const DENIED = /permission denied|user name is empty|user (name )?not found|authentication failed/;

/** Each user's password is its name. */
async function addUsers(caller: EtcdCaller): Promise<void> {
  const { READ, WRITE, READWRITE } = PERMISSION_TYPES;
  for (const [name, permType] of Object.entries({ eve: READWRITE, reader: READ, writer: WRITE })) {
    await caller.ask(Auth.userAdd, { name, password: name });
    await caller.ask(Auth.roleAdd, { name });
    await caller.ask(Auth.roleGrantPermission, { name, perm: { permType, ...OWN } });
    await caller.ask(Auth.userGrantRole, { user: name, role: name });
  }
  await caller.ask(Auth.userAdd, { name: 'root', password: 'root' });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
}

function connect(t: Test, options: ConnectStoreOptions): StoreClient {
  const client = connectStore(options);
  t.teardown(() => client.close());
  return client;
}

interface Sides {
  readonly native: StoreClient;
  readonly options: ConnectStoreOptions;
  readonly ask: EtcdCaller['ask'];
  /** The first message of a stream. Rejects if that cancels a watch. */
  readonly first: (method: Parameters<EtcdCaller['open']>[0], request: object) => Promise<unknown>;
  /** A lease with a key that only root may read or write. */
  readonly leaseId: string;
}

type Send = (sides: Sides) => Promise<unknown>;
const USERS = 'eve reader writer';

async function snapshot({ options }: Pick<Sides, 'options'>): Promise<void> {
  const { network, endpoints } = openStoreAccess({ ...options, dataDir: '' });
  const source = { network, clock: new RealClock(), address: endpoints[0] ?? '', silenceMs: 9_000 };
  // As a member would ask.
  (await openRemoteSnapshot({ ...source, serializable: true, withSessions: true })).close();
}

const watching = (watched: Uint8Array): [Send, Send] => [
  ({ native }) => {
    const watch = native.watch(watched, { startRevision: 1 as Revision });
    return watch[Symbol.asyncIterator]()
      .next()
      .finally(() => watch.close());
  },
  ({ first }) => first(Watch.watch, { createRequest: { key: watched } }),
];

/** The users besides root who may make a call, and the call in each protocol. */
// prettier-ignore
const CALLS: Readonly<Record<string, readonly [string, Send, Send]>> = {
  get: ['eve reader', (s) => s.native.get(key), (s) => s.ask(KV.range, { key })],
  'get another key': ['', (s) => s.native.get(secret), (s) => s.ask(KV.range, { key: secret })],
  list: ['eve reader', (s) => s.native.list({ prefix: 'own/' }), (s) => s.ask(KV.range, OWN)],
  'list more': ['', (s) => s.native.list({ prefix: 'o' }),
    (s) => s.ask(KV.range, { key: utf8('o'), rangeEnd: utf8('p') })],
  'count more': ['', (s) => s.native.count({ prefix: 'o' }),
    (s) => s.ask(KV.range, { key: utf8('o'), rangeEnd: utf8('p'), countOnly: true })],
  put: ['eve writer', (s) => s.native.put(key, ''), (s) => s.ask(KV.put, { key })],
  'optimistic put': ['eve', (s) => s.native.optimisticPut(key, '', 0),
    (s) => s.ask(KV.put, { key, prevKv: true })],
  'optimistic delete': ['eve', (s) => s.native.optimisticDelete('own/b', 1),
    (s) => s.ask(KV.deleteRange, { key: utf8('own/b'), prevKv: true })],
  'a branch that is not taken': ['',
    (s) => s.native.txn({ failure: [{ kind: 'put', key: secret, value: '' }] }),
    (s) => s.ask(KV.txn, { failure: [{ requestPut: { key: secret } }] })],
  "put on another's lease": ['', (s) => s.native.put('own/c', '', { leaseId: s.leaseId }),
    (s) => s.ask(KV.put, { key: utf8('own/c'), leaseId: s.leaseId })],
  watch: ['eve reader', ...watching(key)],
  'watch another key': ['', ...watching(secret)],
  grant: [USERS, (s) => s.native.grantLease(60), (s) => s.ask(Lease.grant, { ttl: 60 })],
  renew: ['', (s) => s.native.keepAliveLease(s.leaseId),
    (s) => s.first(Lease.keepAlive, { leaseId: s.leaseId })],
  "a lease's keys": ['', (s) => s.native.leaseTimeToLive(s.leaseId, { withKeys: true }),
    (s) => s.ask(Lease.timeToLive, { leaseId: s.leaseId, keys: true })],
  leases: ['', (s) => s.native.leaseList(), (s) => s.ask(Lease.leases, {})],
  lock: ['eve', (s) => s.native.withLock('own/lock', () => undefined),
    async (s) => s.ask(Lock.unlock, await s.ask(Lock.lock, { name: utf8('own/lock') }))],
  status: [USERS, (s) => s.native.status(), (s) => s.ask(Maintenance.status, {})],
  members: [USERS, (s) => s.native.memberList(), (s) => s.ask(Cluster.memberList, {})],
  'remove a member': ['', (s) => s.native.memberRemove(NO_MEMBER),
    (s) => s.ask(Cluster.memberRemove, { memberId: NO_MEMBER })],
  'add a member': ['', (s) => s.native.memberAdd({ memberId: NO_MEMBER, name: 'm0', address: 'a:1' }),
    (s) => s.ask(Cluster.memberAdd, {})],
  transfer: ['', (s) => s.native.transferLeadership(NO_MEMBER),
    (s) => s.ask(Maintenance.moveLeader, { targetId: NO_MEMBER })],
  snapshot: ['', snapshot, (s) => s.first(Maintenance.snapshot, {})],
  compact: ['', (s) => s.native.compact(FUTURE), (s) => s.ask(KV.compact, { revision: FUTURE })],
  revoke: ['', (s) => s.native.revokeLease(s.leaseId),
    (s) => s.ask(Lease.revoke, { leaseId: s.leaseId })],
};

/** Root's calls of a member or revision that does not exist fail after their authorization. */
async function verdictOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'allowed';
  } catch (error) {
    const text = String(error);
    if (DENIED.test(text)) return 'denied';
    return /not found|future|already exists|URLs are invalid|transferee/.test(text)
      ? 'allowed'
      : text;
  }
}

function etcdSide(
  caller: EtcdCaller,
  { user, password }: ConnectStoreOptions,
): Pick<Sides, 'ask' | 'first'> {
  const login = user && password && caller.ask(Auth.authenticate, { name: user, password });
  const headers = async (): Promise<Record<string, string>> =>
    login ? { token: (await login).token } : {};
  void headers().catch(() => undefined);
  return {
    ask: async (method, request) => caller.ask(method, request, await headers()),
    first: async (method, request) => {
      const stream = caller.open(method, await headers());
      stream.on('error', () => undefined).end(request);
      const [message] = (await once(stream, 'data')) as [{ cancelReason?: string }];
      stream.cancel();
      if (message.cancelReason) throw new Error(message.cancelReason);
    },
  };
}

t.test('both protocols give each caller the same verdicts', async (t) => {
  const issue = await newAuthority(directory, 'shared');
  const files = await issue('m0', { dnsNames: ['m0', `peer.${CLUSTER_ID}`, 'localhost'] });
  const members = await planMembers(1);
  const address = members[0]?.address ?? '';
  const dataDir = join(directory, 'shared');
  await startMember(t, { name: 'm0', dataDir, members, ...files, clientCertOptional: true });
  const own = await issue(STORE_CLIENT);
  const admin = etcdCaller(t, address, own);
  await addUsers(admin);
  await admin.ask(KV.put, { key });
  await admin.ask(Auth.authEnable, {});
  const login = (user: string, password = user): object => ({ ca: files.ca, user, password });
  const callers: readonly (readonly [string, string, ConnectStoreOptions])[] = [
    ['anonymous', 'none', { ca: files.ca }],
    ['a wrong password', 'none', login('root', 'guess')],
    ['an unknown name', 'none', await issue('adam', { dnsNames: [`client.${CLUSTER_ID}`] })],
    ['a password', 'eve', login('eve')],
    ['a certificate', 'eve', await issue('eve')],
    ['a reader', 'reader', login('reader')],
    ['a password and the reserved certificate', 'writer', { ...own, ...login('writer') }],
    ['root', 'root', login('root')],
    ['the reserved certificate', 'root', own],
  ];
  const trusted = connect(t, { endpoints: [address], ...own });
  for (const [label, user, given] of callers) {
    const { leaseId } = await trusted.grantLease(600);
    await trusted.put(secret, '', { leaseId });
    const options = { endpoints: [address], ...given };
    const etcd = etcdSide(etcdCaller(t, address, given), given);
    const sides = { native: connect(t, options), options, leaseId, ...etcd };
    for (const [name, [users, ...sends]] of Object.entries(CALLS)) {
      const expected = ['root', ...users.split(' ')].includes(user) ? 'allowed' : 'denied';
      const verdicts = [await verdictOf(sends[0](sides)), await verdictOf(sends[1](sides))];
      t.same(verdicts, [expected, expected], `${name}, with ${label}`);
    }
  }
});

t.test('on a client port, a certificate counts only as configured', async (t) => {
  const issue = await newAuthority(directory, 'separate');
  const server = await issue('server', { dnsNames: ['localhost'] });
  const own = await issue(STORE_CLIENT, { dnsNames: [`client.${CLUSTER_ID}`] });
  const another = await issue(STORE_CLIENT, { dnsNames: ['client.00000000000000c1'] });
  const callers = [own, another, await issue('eve')];
  const members = await planMembers(1);
  for (const clientCertAuth of [false, true]) {
    const ports = {
      peer: { listenUrls: [`http://${members[0]?.address}`] },
      client: { listenUrls: ['https://127.0.0.1:0'], tls: { ...server, clientCertAuth } },
    };
    const options = { name: 'm0', dataDir: join(directory, 'separate'), members, ports };
    const member = await startMember(t, options);
    const address = member.clientUrls?.[0]?.slice('https://'.length) ?? '';
    if (!clientCertAuth) await addUsers(etcdCaller(t, address, own));
    await etcdCaller(t, address, own).ask(Auth.authEnable, {});
    for (const [index, expected] of [
      'allowed',
      'denied',
      clientCertAuth ? 'allowed' : 'denied',
    ].entries()) {
      const native = connect(t, { endpoints: [address], ...callers[index] }).get(key);
      const etcd = etcdCaller(t, address, callers[index]).ask(KV.range, { key });
      t.same(await Promise.all([native, etcd].map(verdictOf)), [expected, expected]);
    }
    await member.close();
  }
});

t.test('open connections follow changes of users, and a login survives failover', async (t) => {
  const members = await planMembers(3);
  const dataDir = join(directory, 'plain');
  const started = await Promise.all(
    members.map(({ name }) => startMember(t, { name, dataDir, members, insecurePlaintext: true })),
  );
  const at = members.map(({ address }) => ({ endpoints: [address], insecurePlaintext: true }));
  const asEve = { user: 'eve', password: 'eve' };
  const anonymous = connect(t, at[0] ?? {});
  const eve = connect(t, { ...at[0], ...asEve });
  const { revision } = await anonymous.put('start', '');
  const [open, kept] = [anonymous, eve].map((client) =>
    client.watch(key, { startRevision: revision })[Symbol.asyncIterator](),
  );
  await eve.put('before', 'a login means nothing yet');
  const caller = etcdCaller(t, members[1]?.address ?? '');
  await addUsers(caller);
  await caller.ask(Auth.authEnable, {});
  const root = etcdSide(caller, { user: 'root', password: 'root' });

  const refused = (reason: string) => ({ code: 'STORE_AUTH_REFUSED', details: { reason } });
  await t.rejects(anonymous.put(key, ''), refused('userNameEmpty'));
  await t.rejects(anonymous.memberRemove(NO_MEMBER), refused('userNameEmpty'));
  await t.rejects(anonymous.status(), refused('userNameEmpty'));
  await t.rejects(
    clusterStatus({ dataDir, ...at[0], user: 'eve:guess' }),
    /password.*Check --user/,
  );
  await root.ask(KV.put, { key });
  await t.rejects(open?.next() as Promise<unknown>, refused('userNameEmpty'));
  t.match(await kept?.next(), { done: false }, 'a watch with a login goes on');

  for (const [index, options] of at.entries()) {
    const client = connect(t, { ...options, ...asEve });
    const { leaseId } = await client.grantLease(60);
    t.match(await client.keepAliveLease(leaseId), { ttlSeconds: 60 }, 'forwarded by followers');
    const { memberId } = await client.status();
    const peerUrls = [`http://${members[index]?.address}`];
    const through = etcdCaller(t, members[index]?.address ?? '');
    await etcdSide(through, { user: 'root', password: 'root' }).ask(Cluster.memberUpdate, {
      memberId,
      peerUrls,
    });
  }

  const changing = (async () => {
    for (let i = 0; i < 10; i++) await root.ask(Auth.roleAdd, { name: `role-${i}` });
  })();
  for (let i = 0; i < 20; i++) await eve.put('own/counted', '');
  await changing;
  t.match(await eve.get('own/counted'), { keyValue: { version: 20 } }, 'each write applies once');

  await started[0]?.close();
  await root.ask(Auth.userChangePassword, { name: 'eve', password: 'other' });
  await t.rejects(eve.get(key), { ...refused('authFailed'), message: /invalid user or password/ });
  await root.ask(KV.put, { key, value: secret });
  await t.rejects(kept?.next() as Promise<unknown>, refused('authFailed'));
  await root.ask(Auth.userChangePassword, { name: 'eve', password: 'eve' });
  await eve.put(key, 'on another member, with the password set back');

  const last = eve.watch(key, { startRevision: revision })[Symbol.asyncIterator]();
  await last.next();
  await root.ask(Auth.userChangePassword, { name: 'eve', password: 'eve' });
  const { revision: again } = await eve.put(key, 'the same password has a new hash');
  for (let seen = 0; seen < again;) seen = ((await last.next()).value as WatchBatch).revision;
  await root.ask(Auth.userRevokeRole, { name: 'eve', role: 'eve' });
  await root.ask(KV.put, { key, value: secret });
  const drain = async (): Promise<void> => {
    while ((await last.next()).done !== true);
  };
  await t.rejects(drain(), refused('permissionDenied'));
});

for (const hasTls of [true, false]) {
  t.test(`members of openStore restrict only other programs, with TLS: ${hasTls}`, async (t) => {
    const dataDir = join(directory, `opened-${hasTls}`);
    const cluster = `peer.${CLUSTER_ID}`;
    const issue = await newAuthority(directory, `opened-${hasTls}`);
    const planned = await planMembers(2);
    const members = Object.fromEntries(planned.map(({ name, address }) => [name, address]));
    const files = await issue('member', { dnsNames: ['m0', 'm1', cluster, 'localhost'] });
    const plain = { insecurePlaintext: true };
    const sole = { name: 'm0', dataDir, members: planned.slice(0, 1) };
    const replica = await startMember(t, { ...sole, ...(hasTls ? files : plain) });
    const admin = etcdCaller(t, members['m0'] ?? '', hasTls ? files : undefined);
    await addUsers(admin);
    await admin.ask(Auth.authEnable, {});
    admin.close();
    await replica.close();

    const read = (name: keyof typeof files) => readFileSync(files[name]);
    const tls = hasTls ? { ca: read('ca'), cert: read('cert'), key: read('key') } : undefined;
    const common = { members, cluster, tls, bootstrap: false, logger: nullLogger };
    await using first = await openStore({ ...common, directory: join(dataDir, 'm0'), id: 'm0' });
    const joining = { ...common, directory: join(dataDir, 'm1'), id: 'm1', join: true };
    const login = hasTls ? {} : { joinUser: 'root', joinPassword: 'root' };
    await using second = await openStore({ ...joining, ...login });
    await first.put(secret, '');
    await second.keepAliveLease((await second.lock('lock')).leaseId);

    const asEve = hasTls ? await issue('eve') : { ...plain, user: 'eve', password: 'eve' };
    for (const address of Object.values(members)) {
      const eve = connect(t, { endpoints: [address], ...asEve });
      const calls = [eve.put(key, ''), eve.get(secret), eve.memberRemove(NO_MEMBER)];
      t.same(await Promise.all(calls.map(verdictOf)), ['allowed', 'denied', 'denied']);
    }
  });
}
