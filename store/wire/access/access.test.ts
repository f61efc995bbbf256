/** What a native client cannot get around: by timing, by another's session, or by a second login. */
import t from 'tap';
import { keyAfter, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { realCredentials, RealClock, WsNetwork } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import type { Test } from 'tap';
import type { AuthChange } from '../../auth';
import { MemoryEngine } from '../../engine';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { openLocalStore } from '../../replica';
import { SERVED } from '../../test-support/etcd-member';
import type { WriteAttempt } from '../../write-id';
import { ClientConnection } from '../client/client-connection';
import { Passwords } from './passwords';
import { createKvClient, KvServer, withLogin, type ServedStore } from '..';
import type { ClientBody, ServerBody } from '../messages';

const key = utf8('a');
const clock = new RealClock();
const PUT = {
  compare: [],
  success: [{ kind: 'put', key, value: key, leaseId: NO_ID, withPrevious: false }],
  failure: [],
} as const;

/** Eve and Adam may use the key `a`. `overtaking` changes apply between authorization and proposal. */
async function serve(t: Test) {
  const random = new SeededRandom('access');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random, ...SERVED });
  const { kv } = local;
  const credentials = realCredentials(4);
  const passwordHash = await credentials.hashPassword('pw');
  const changes: AuthChange[] = [
    { kind: 'roleAdd', role: 'a' },
    { kind: 'roleGrantPermission', role: 'a', permission: { kind: 'readWrite', range: { key } } },
    ...['root', 'eve', 'adam'].flatMap((user): AuthChange[] => [
      { kind: 'userAdd', user, passwordHash },
      { kind: 'userGrantRole', user, role: user === 'root' ? user : 'a' },
    ]),
    { kind: 'enable', tokenSecret: credentials.makeSecret() },
  ];
  for (const change of changes) await kv.changeAuth(change);
  const overtaking: AuthChange[] = [];
  const txn = kv.txn.bind(kv);
  kv.txn = async (...given: Parameters<ServedStore['txn']>) => {
    if (given[1]?.caller === undefined) return txn(...given);
    for (const change of overtaking.splice(0)) await kv.changeAuth(change);
    return txn(...given);
  };
  const health = { hasLeader: () => true, onChange: () => () => undefined };
  const server = new KvServer({
    store: kv,
    ...SERVED,
    health,
    credentials,
    logger: nullLogger,
  });
  const plain = new WsNetwork({ security: { kind: 'plaintext' } });
  const listener = await plain.listen('127.0.0.1:0', (link) => server.accept(link));
  t.teardown(async () => {
    server.close();
    await listener.close();
    await local.close();
  });
  const networkOf = (user?: string) =>
    user === undefined ? plain : withLogin(plain, { user, password: 'pw' });
  return { kv, random, overtaking, networkOf, address: listener.address };
}

/** Sends one request on a new connection. Resolves with its response, or with why that closed. */
function send(
  { networkOf, address }: Awaited<ReturnType<typeof serve>>,
  user: string | undefined,
  body: ClientBody,
  attempt?: WriteAttempt,
): Promise<ServerBody | string> {
  const nothing = (): void => undefined;
  return new Promise((resolve) => {
    new ClientConnection(networkOf(user), address, {
      onReady: (connection) => void connection.write(1, body, undefined, attempt),
      onMessage: (_from, message) => resolve(message.body),
      onGone: (_gone, reason) => resolve(reason),
      onHealth: nothing,
      onGoodbye: nothing,
      beforeFlush: nothing,
    });
  });
}

t.test('a write is authorized again at apply, and retried if it is still allowed', async (t) => {
  const { kv, random, overtaking, networkOf, address } = await serve(t);
  const eve = createKvClient({ network: networkOf('eve'), endpoints: [address], clock, random });
  t.teardown(() => eve.close());
  overtaking.push({ kind: 'roleAdd', role: 'other' });
  await eve.txn(PUT);
  overtaking.push({ kind: 'userRevokeRole', user: 'eve', role: 'a' });
  await t.rejects(eve.txn(PUT), { code: 'STORE_AUTH_REFUSED', message: /permission denied/ });
  t.equal((await kv.get(key)).keyValue?.version, 1);
});

t.test('a session belongs to the user that opened it', async (t) => {
  const served = await serve(t);
  const opened = await send(served, 'eve', { kind: 'openSession' });
  const { session } = opened as Extract<ServerBody, { kind: 'session' }>;
  const attempt = { writeId: { ...session, sequence: 1, firstPending: 1 } };
  const grant = { kind: 'grantLease', ttlSeconds: 60, leaseId: NO_ID } as const;
  const first = await send(served, 'eve', grant, attempt);
  t.match(first, { kind: 'lease' });
  t.same(await send(served, 'eve', grant, attempt), first, 'on any connection');
  const stolen = await send(served, 'adam', grant, attempt);
  t.match(stolen, { failure: { code: 'STORE_SESSION_EXPIRED' } });
});

t.test('a connection cannot change its user', async (t) => {
  const login = { kind: 'logIn', user: 'root', password: 'pw', isMember: false } as const;
  t.equal(await send(await serve(t), 'eve', login), 'a login must be the first message');
});

t.test('equal logins share a check, and only different ones fill the queue', async (t) => {
  const passwords = new Passwords(realCredentials(4));
  const hash = await passwords.hash('pw', '');
  const check = (passwordOf: (index: number) => string): Promise<boolean[]> =>
    Promise.all(Array.from({ length: 100 }, (_, i) => passwords.isRight(passwordOf(i), hash)));
  const verdicts = await check((i) => (i === 50 ? 'guess' : 'pw'));
  t.same([verdicts.indexOf(false), verdicts.lastIndexOf(false)], [50, 50]);
  await t.rejects(check(String), { code: 'STORE_OVERLOADED' });
});

t.test("a user's lease call for the leader is not forwarded", async (t) => {
  const served = await serve(t);
  served.kv.leaseList = () => Promise.reject(storeError('RAFT_NO_LEADER', 'forwarded'));
  const ask = (atLeader: boolean) => send(served, 'eve', { kind: 'leaseList', atLeader });
  t.match(await ask(true), { kind: 'leaseList' });
  t.match(await ask(false), { failure: { message: 'forwarded' } });
});

t.test('a watch that cannot be authorized without a leader stays unopened', async (t) => {
  const served = await serve(t);
  await served.kv.changeAuth({ kind: 'userRevokeRole', user: 'eve', role: 'a' });
  served.kv.currentRevision = () => Promise.reject(storeError('RAFT_NO_LEADER', 'no leader'));
  const watch = {
    kind: 'watch',
    range: { start: key, end: keyAfter(key) },
    startRevision: 0 as Revision,
    filter: { noPuts: false, noDeletes: false, noPrevious: false },
    fragments: false,
  } as const;
  const expected = { kind: 'watchEnded', failure: { code: 'STORE_STOPPED', message: 'no leader' } };
  t.match(await send(served, 'eve', watch), expected);
});
