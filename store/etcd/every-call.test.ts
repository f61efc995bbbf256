/** Every call of every protocol, on a member that lags and at a peer port without TLS (S51). */
import { once } from 'node:events';
import t, { type Test } from 'tap';
import { realCredentials, RealClock, WsNetwork } from '../../base/node';
import { jwtKey } from '../../base/node/crypto/jwt-key';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import type { AuthChange, AuthTable } from '../auth';
import { MemoryEngine } from '../engine';
import type { Revision } from '../kv';
import { openLocalStore } from '../replica';
import { ETCD_CALLS, NATIVE_CALLS, STORED, type AnyMethod } from '../test-support/call-decisions';
import { idOf, SERVED, withEtcd } from '../test-support/etcd-member';
import { double } from '../test-support/wire-world';
import {
  ANY_ORIGIN,
  KvServer,
  MEMBER_LOGIN,
  MemberKeys,
  withLogin,
  type LinkOrigin,
  type ServedStore,
} from '../wire';
import { ClientConnection } from '../wire/client/client-connection';
import type { ClientBody, Login } from '../wire/messages';
import * as proto from './proto';
import type { ServedMember } from './served-member';
import { LoadMonitor } from '../load/load-monitor';

const { key, leaseId } = STORED;
const credentials = realCredentials(4);
const network = new WsNetwork({ security: { kind: 'plaintext' } });
const DENIED = /user name is empty|invalid auth token|authentication failed|permission denied/;
const ENABLE: AuthChange = { kind: 'enable', tokenSecret: 'secret' };
const NEW_PASSWORD: AuthChange = { kind: 'userChangePassword', user: 'eve', passwordHash: 'x' };
const PEER_PORT = { ...ANY_ORIGIN, mayBeClient: false };
const nothing = (): void => undefined;

/** Shows `lag.table` until a linearizable read or a command has made the member catch up. */
function lagging(store: ServedStore, lag: { table?: AuthTable }): ServedStore {
  const names = [
    'currentRevision',
    'get',
    'list',
    'count',
    'txn',
    'openSnapshot',
    'optimisticPut',
    'optimisticDelete',
    'grantLease',
    'revokeLease',
  ];
  const catchingUp = names.map((name) => {
    const call = async (...given: ({ serializable?: boolean } | undefined)[]): Promise<unknown> => {
      await Promise.resolve();
      if (!given.some((each) => each?.serializable)) delete lag.table;
      return Reflect.apply(Reflect.get(store, name) as () => unknown, store, given) as unknown;
    };
    return [name, call] as const;
  });
  const { retained } = store;
  const caughtUp = <T>(result: T): T => {
    delete lag.table;
    return result;
  };
  return double(store, {
    ...Object.fromEntries(catchingUp),
    retained: {
      ...retained,
      reach: () => retained.reach().then(caughtUp),
      leaseGrants: (leaseIds) => retained.leaseGrants(leaseIds).then(caughtUp),
      list: (request) => retained.list(request).then(caughtUp),
      events: (request) => retained.events(request).then(caughtUp),
    },
    auth: () => lag.table ?? store.auth(),
  });
}

/** Eve has the root role, and the password `old`. */
async function serve(
  t: Test,
  origin: LinkOrigin = ANY_ORIGIN,
  tokens: Partial<Pick<ServedMember, 'jwt' | 'mayServe'>> = {},
) {
  const engine = new MemoryEngine();
  const random = new SeededRandom('calls');
  const local = await openLocalStore({ engine, clock: new RealClock(), random, ...SERVED });
  const { kv } = local;
  const passwordHash = await credentials.hashPassword('old');
  for (const user of ['root', 'eve']) {
    await kv.changeAuth({ kind: 'userAdd', user, passwordHash });
    await kv.changeAuth({ kind: 'userGrantRole', user, role: 'root' });
  }
  await kv.grantLease(3_600, { leaseId });
  await kv.optimisticPut(key, key, 0 as Revision, { leaseId });
  const lag: { table?: AuthTable } = {};
  const store = lagging(kv, lag);
  const peerIds = [idOf(2)];
  const members = {
    keys: new MemberKeys(credentials, { ...SERVED, incarnation: 1 }, () => peerIds),
    isBehindAuthentication: () => false,
    isRebuilder: () => Promise.resolve(false),
  };
  const health = { hasLeader: () => true, onChange: () => nothing };
  const server = new KvServer({
    store,
    ...SERVED,
    health,
    credentials,
    members,
    logger: nullLogger,
    load: new LoadMonitor(new RealClock(), nullLogger),
  });
  const listener = await network.listen('127.0.0.1:0', (link) => server.accept(link, origin));
  const etcd = await withEtcd(t, { store, ...tokens });
  t.teardown(async () => {
    server.close();
    await listener.close();
    await local.close();
  });
  const native = (body: ClientBody, login?: Partial<Login>) =>
    new Promise<string>((resolve) => {
      new ClientConnection(login ? withLogin(network, login) : network, listener.address, {
        onReady: (connection) => void connection.write(1, body),
        onMessage: (connection, message) => {
          resolve(JSON.stringify(message.body));
          connection.close('done');
        },
        onGone: nothing,
        onHealth: nothing,
        onGoodbye: nothing,
        beforeFlush: nothing,
      });
    });
  return { kv, lag, members, peerIds, native, ...etcd };
}

type Served = Awaited<ReturnType<typeof serve>>;
type Headers = Record<string, string>;

async function grpc({ caller }: Served, method: AnyMethod, request: object, headers: Headers) {
  const stream = caller.open({ ...method, kind: proto.Watch.watch.kind }, headers);
  stream.on('error', nothing).end(request);
  const first = await once(stream, 'data').then(JSON.stringify, String);
  stream.cancel();
  return first;
}

async function json({ address }: Served, method: AnyMethod, request: object, headers: Headers) {
  const body = JSON.stringify(proto.toJson(method.request, request));
  const init = { method: 'POST', headers, body };
  const reader = (await fetch(`http://${address}${method.httpPaths[0]}`, init)).body!.getReader();
  const first = Buffer.from((await reader.read()).value as Uint8Array).toString();
  await reader.cancel();
  return first;
}

async function logIn({ kv, caller }: Served): Promise<Headers> {
  await kv.changeAuth(ENABLE);
  const { token } = await caller.ask(proto.Auth.authenticate, { name: 'eve', password: 'old' });
  return { authorization: token };
}

t.test('every method of the etcd API has a decision', (t) => {
  const paths = Object.values<object>(proto)
    .flatMap((service) => Object.values(service) as (Partial<AnyMethod> | undefined)[])
    .flatMap((method) => method?.path ?? []);
  t.strictSame([...new Set(ETCD_CALLS.map(([, { path }]) => path))].sort(), paths.sort());
  t.end();
});

const MISSED: Record<string, readonly AuthChange[]> = {
  'auth enable': [NEW_PASSWORD, ENABLE],
  'a change of password': [NEW_PASSWORD],
  'the deletion of a user': [{ kind: 'userDelete', user: 'eve' }],
  'the loss of a role': [{ kind: 'userRevokeRole', user: 'eve', role: 'root' }],
};

for (const [missed, changes] of Object.entries(MISSED)) {
  t.test(`a member that has missed ${missed} decides only what stays on it`, async (t) => {
    const served = await serve(t);
    const { kv, lag, native } = served;
    const isAnonymous = changes.includes(ENABLE);
    const headers = isAnonymous ? {} : await logIn(served);
    const login = isAnonymous ? {} : { user: 'eve', password: 'old' };
    const outdated = kv.auth();
    for (const change of changes) await kv.changeAuth(change);
    const before = [kv.auth(), kv.localRevision()];
    const check = async (name: string, decider: string, call: () => Promise<string>) => {
      if (decider === 'none' && !isAnonymous) return;
      delete lag.table;
      const isDenied = DENIED.test(await call());
      // A user without roles keeps some calls.
      if (missed !== 'the loss of a role') t.equal(isDenied, decider !== 'none', name);
      lag.table = outdated;
      const answer = await call();
      t.equal(
        DENIED.test(answer),
        isDenied && decider === 'cluster',
        `${name} with lag: ${answer}`,
      );
    };
    for (const [decider, method, request = {}] of ETCD_CALLS) {
      for (const send of method.httpPaths.length > 0 ? [grpc, json] : [grpc]) {
        await check(`${send.name} ${method.path}`, decider, () =>
          send(served, method, request, headers),
        );
      }
    }
    for (const [decider, body] of NATIVE_CALLS) {
      await check(body.kind, decider, () => native(body, login));
    }
    t.strictSame([kv.auth(), kv.localRevision()], before);
  });
}

t.test('a member with an incomplete state rejects every call', async (t) => {
  let mayServe = true;
  const served = await serve(t, ANY_ORIGIN, { mayServe: () => mayServe });
  const stream = served.caller.open(proto.Watch.watch, {});
  stream.on('error', nothing).write({ createRequest: { key } });
  await once(stream, 'data');
  mayServe = false;
  stream.write({ createRequest: { key, startRevision: 1 as Revision } });
  await t.rejects(once(stream, 'data'), /UNAVAILABLE.*not caught up/, 'on an open stream');
  for (const [, method, request = {}] of ETCD_CALLS) {
    for (const send of method.httpPaths.length > 0 ? [grpc, json] : [grpc]) {
      t.match(await send(served, method, request, {}), 'not caught up', method.path);
    }
  }
});

const LOGIN_ENDED = /UNAVAILABLE.*log in again/;

t.test('a watch ends when its member applies a password change that preceded it', async (t) => {
  const served = await serve(t);
  const { kv, lag, caller } = served;
  const headers = await logIn(served);
  lag.table = kv.auth();
  await kv.changeAuth(NEW_PASSWORD);
  const stream = caller.open(proto.Watch.watch, headers);
  stream.on('error', nothing).write({ createRequest: { key } });
  t.match(await once(stream, 'data'), [{ created: true, canceled: false }]);
  const next = once(stream, 'data').then(JSON.stringify, String);
  delete lag.table;
  await kv.revokeLease(leaseId);
  t.match(await next, LOGIN_ENDED);
});

const jwt = {
  key: jwtKey('HS256', { privateKey: Buffer.from('secret'), publicKey: undefined }),
  ttlMs: 600_000,
};

for (const isValid of [true, false]) {
  t.test(
    `${isValid ? 'a valid' : 'an old'} JWT's watch on a member that has missed auth enable`,
    async (t) => {
      const served = await serve(t, ANY_ORIGIN, { jwt });
      const { kv, lag, caller } = served;
      const disabled = kv.auth();
      const headers = await logIn(served);
      if (!isValid) await kv.changeAuth(NEW_PASSWORD);
      lag.table = disabled;
      const stream = caller.open(proto.Watch.watch, headers);
      stream.on('error', nothing).write({ createRequest: { key } });
      await once(stream, 'data');
      delete lag.table;
      const next = once(stream, 'data').then(JSON.stringify, String);
      await kv.revokeLease(leaseId);
      t.match(await next.finally(() => stream.cancel()), isValid ? '"events":[{' : LOGIN_ENDED);
    },
  );
}

const DISCOVERY = ['currentRevision', 'memberList', 'ping', 'status'];
const CHANGES = [...DISCOVERY, 'memberAdd', 'memberPromote', 'memberMove', 'memberRemove'];
const PEER_CALLS = [...CHANGES, 'keepAliveLease', 'leaseList', 'leaseTimeToLive', 'openSnapshot'];

/** The calls of a client, of a program that says it is a member, and of a member. */
const PORTS: Record<string, readonly [LinkOrigin, string[], string[], string[]]> = {
  'a peer port': [PEER_PORT, DISCOVERY, DISCOVERY, PEER_CALLS],
  'a peer port with TLS but no CA': [
    { ...PEER_PORT, scheme: 'https' },
    DISCOVERY,
    DISCOVERY,
    PEER_CALLS,
  ],
  'a shared port': [ANY_ORIGIN, ['ping'], DISCOVERY, PEER_CALLS],
  'a client port': [{ ...ANY_ORIGIN, mayBePeer: false }, ['ping'], ['ping'], ['ping']],
};

for (const [port, [origin, ofClient, ofClaim, ofMember]] of Object.entries(PORTS)) {
  t.test(`without a user, ${port} serves only these calls`, async (t) => {
    const { kv, members, peerIds, native } = await serve(t, origin);
    await kv.changeAuth(ENABLE);
    const expect = async (who: string, login: Partial<Login> | undefined, kinds: string[]) => {
      const served = new Set<string>();
      for (const [, body] of NATIVE_CALLS) {
        if (!/AUTH_REFUSED|is a peer port|no connected member/.test(await native(body, login)))
          served.add(body.kind);
      }
      t.strictSame([...served].sort(), [...kinds].sort(), who);
    };
    const newKeys = (incarnation = 1) =>
      new MemberKeys(credentials, { memberId: idOf(2), incarnation });
    const loginOf = (keys: MemberKeys) => ({ isMember: true, password: keys.sign(MEMBER_LOGIN) });
    const peer = newKeys();
    const early = await native({ kind: 'leaseList', atLeader: true }, loginOf(peer));
    t.match(early, origin.mayBePeer ? /RAFT_NO_LEADER/ : DENIED, 'before its handshake');
    members.keys.learn(peer.announce());
    await expect('a member', loginOf(peer), ofMember);
    await expect('a member of another cluster', loginOf(newKeys()), ofClaim);
    await expect('no signature', { isMember: true }, ofClaim);
    await expect('no login', undefined, ofClient);
    peerIds.pop();
    await expect('a removed member', loginOf(peer), ofClaim);
    peerIds.push(idOf(2));
    members.keys.learn(newKeys(2).announce());
    await expect('an earlier process of a member', loginOf(peer), ofClaim);

    members.isRebuilder = () => Promise.resolve(true);
    const backup = { kind: 'openSnapshot', serializable: true, withSessions: false } as const;
    const current = newKeys(3);
    members.keys.learn(current.announce());
    for (const login of [{ isMember: true }, loginOf(current)]) {
      t.match(await native(backup, login), /AUTH_REFUSED|is a peer port/, 'a backup is no rebuild');
    }
    const ofRebuild = origin.mayBePeer ? [...ofClaim, 'openSnapshot'] : ofClaim;
    await expect('a rebuild', { isMember: true }, ofRebuild);
    await expect('no login, even then', undefined, ofClient);
    await expect('an anonymous client, even then', {}, ofClient);
  });
}
