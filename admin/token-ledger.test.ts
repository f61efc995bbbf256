/** Once a machine is removed, its copy of the signing key is of no use (K68). */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ServiceAccountTokens } from '../apiserver/auth';
import { get1 } from '../apiserver/test-support/tls-client';
import { hasCode } from '../base/error';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { reserveAddress } from '../base/test-support/free-ports';
import { pollUntil } from '../base/test-support/wait';
import { storeError } from '../store/errors';
import { addMember, removeMember } from './members';
import { bundleDirectory } from '../setup/machines/admin-directory';
import { initCluster } from '../setup/machines/init';
import { dataPaths } from '../setup/data-dir/data-directory';
import { pkiPaths, readPem } from '../setup/pki/pki';
import { startReplica } from '../runtime/replica/start-replica';
import { openStore } from '../runtime/store-entry';
import { startApiServer } from '../runtime/apiserver/start-apiserver';
import { storeLedger } from '../apiserver/auth/token-ledger';

const warnings: unknown[] = [];
const logger = { ...nullLogger, warn: (...line: unknown[]) => void warnings.push(line) };
const context = { clock: new RealClock(), random: systemRandom().random, logger };
const root = t.testdir();
const issuer = 'https://issuer.test';
const DEFAULT = '/api/v1/namespaces/default';

type Claims = Parameters<ServiceAccountTokens['sign']>[0];
type Store = Parameters<typeof storeLedger>[0];

/** The flags of an API server that does without the bundle's directory. */
function explicitFlags(bundle: string, address: string) {
  const pki = pkiPaths(dataPaths(bundle).pki);
  return {
    dataDir: join(root, 'absent'),
    endpoints: [address],
    ca: pki.storeAuthority.certificate,
    cert: pki.storeClient.certificate,
    key: pki.storeClient.key,
    tlsCert: pki.apiServer.certificate,
    tlsKey: pki.apiServer.key,
    clientCa: pki.apiAuthority.certificate,
    serviceAccountSigningKeyFile: pki.serviceAccounts.signingKey,
  };
}

type Start = 'bundle' | 'endpoints';

/** The machine `a` runs, and `b` has got its bundle. */
async function twoMachines(t: Test, start: Start) {
  const dataDir = join(root, start);
  const listen = await reserveAddress();
  const port = Number(listen.split(':')[1]);
  const members = [{ name: 'a', address: await reserveAddress() }];
  await initCluster({ dataDir, members, apiPort: port });
  const own = { dataDir: bundleDirectory(dataDir, 'a'), name: 'a' };
  const replica = await startReplica({ ...own, profile: 'default' }, context);
  const options = {
    ...own,
    ...(start === 'endpoints' && explicitFlags(own.dataDir, members[0]!.address)),
    listen,
    serviceAccountIssuer: issuer,
    authorizationMode: 'AlwaysAllow',
    anonymousAuth: false,
    cache: true,
  } as Parameters<typeof startApiServer>[0];
  let api = await startApiServer(options, context);
  t.teardown(() => api.close().finally(() => replica.close()));
  const restart = async (): Promise<void> => {
    await api.close();
    api = await startApiServer(options, context);
  };
  const address = (await reserveAddress()).replace('127.0.0.1', 'localhost');
  await addMember('b', { dataDir, address });

  const pki = pkiPaths(dataPaths(dataDir).pki);
  const target = { port, authority: readPem(pki.apiAuthority.certificate) };
  const pair = { certificate: readPem(pki.admin.certificate), key: readPem(pki.admin.key) };
  const post = async <Body>(path: string, body: object): Promise<Body> => {
    const headers = { 'content-type': 'application/json', connection: 'close' };
    const request = { path, pair, method: 'POST', headers, body: JSON.stringify(body) };
    return JSON.parse((await get1(target, request)).text) as Body;
  };
  const statusOf = async (token: string) => {
    const headers = { authorization: `Bearer ${token}`, connection: 'close' };
    return (await get1(target, { path: DEFAULT, headers })).status;
  };
  const putSecret = (name: string, token: string) => {
    const headers = { 'content-type': 'application/merge-patch+json', connection: 'close' };
    const body = JSON.stringify({ stringData: { token } });
    return get1(target, {
      path: `${DEFAULT}/secrets/${name}`,
      pair,
      method: 'PATCH',
      headers,
      body,
    });
  };
  const { serviceAccounts } = pkiPaths(dataPaths(bundleDirectory(dataDir, 'b')).pki);
  const signingKey = readPem(serviceAccounts.signingKey);
  const ofB = new ServiceAccountTokens({ issuer, signingKey, acceptedKeys: [] });
  return { dataDir, post, statusOf, putSecret, ofB, restart };
}

async function checkRemoval(t: Test, start: Start): Promise<void> {
  warnings.length = 0;
  const { dataDir, post, statusOf, putSecret, ofB, restart } = await twoMachines(t, start);
  await post(`${DEFAULT}/serviceaccounts`, { metadata: { name: 'robot' } });
  await post(`${DEFAULT}/secrets`, { metadata: { name: 'held' } });
  const issue = async (spec = {}): Promise<string> => {
    const path = `${DEFAULT}/serviceaccounts/robot/token`;
    return (await post<{ status: { token: string } }>(path, { spec })).status.token;
  };
  // Like an API server of 0.9.0, this leaves no record.
  const signLike = async (token: string, jti: string): Promise<string> =>
    ofB.sign({ ...((await ofB.verify(token)) as Claims), jti });
  const unused = await issue();
  const bound = await issue({ boundObjectRef: { apiVersion: 'v1', kind: 'Secret', name: 'held' } });
  const old = await signLike(unused, 'old');
  const inSecret = await signLike(bound, 'in its Secret');
  await putSecret('held', inSecret);
  t.equal(await statusOf(old), 200);

  await removeMember('b', { dataDir });
  let count = 0;
  const isRejected = async () => (await statusOf(await signLike(unused, `${count++}`))) === 401;
  await pollUntil(isRejected, 'the removal counts');
  t.match(JSON.stringify(warnings), /"invalid token",{[^}]*not on record/, 'the log says why');
  t.equal(await statusOf(await signLike(bound, 'beside its Secret')), 401);
  const spec = { token: await signLike(unused, 'reviewed') };
  t.match(await post('/apis/authentication.k8s.io/v1/tokenreviews', { spec }), {
    status: { error: /not on record.*request a new token/ },
  });
  await restart();
  for (const token of [unused, old, inSecret, await issue()]) t.equal(await statusOf(token), 200);
}

t.test('a removal ends the signing of tokens, and keeps those that were issued', async (t) => {
  await t.test('with a bundle', (t) => checkRemoval(t, 'bundle'));
  await t.test('with --endpoints', (t) => checkRemoval(t, 'endpoints'));
});

t.test('a full store records a limited number of tokens', async (t) => {
  await using store = await openStore({ directory: join(root, 'full'), quotaBytes: 1 << 20 });
  let nowSeconds = 1_800_000_000;
  const clock = { wallMs: () => nowSeconds * 1000 };
  const ledger = storeLedger(store, clock, 2);
  const count = async () => (await store.count({ prefix: 'keelson/tokens/' })).count;
  for (const token of ['a', 'b', 'c']) await ledger.record(token, 2 ** 32);
  let fillers = 0;
  const isFull = () =>
    store.put(`filler/${fillers++}`, new Uint8Array(1 << 19)).then(
      () => false,
      (error: unknown) => hasCode(error, 'STORE_NO_SPACE'),
    );
  await pollUntil(isFull, 'the store is full');
  await ledger.record('issued', 2 ** 32);
  t.equal(await ledger.admits('from 0.9.0', nowSeconds), true);
  t.equal(await count(), 5);

  await t.rejects(ledger.record('refused', 2 ** 32), /store is full.* 2 tokens.*--quota-bytes/);
  t.equal(await ledger.admits('also from 0.9.0', 2 ** 32), true);
  t.equal(await count(), 5);
  const afterRemoval = {
    get: store.get.bind(store),
    memberList: () => Promise.resolve({ hasWithdrawals: true }),
  };
  const strict = storeLedger(afterRemoval as unknown as Store, clock);
  t.equal(await strict.admits('issued', 2 ** 32), true);
  t.equal(await strict.admits('refused', 2 ** 32), false);

  nowSeconds += 86_401;
  await t.resolves(ledger.record('later', 2 ** 32), 'an expired record makes room');
  t.equal(await count(), 5);
});

t.test('no token is issued without its record, and the error names the cause', async (t) => {
  const failing = (code: 'STORE_NO_SPACE' | 'RAFT_NO_LEADER') => {
    const store = {
      get: () => Promise.resolve({}),
      memberList: () => Promise.resolve({}),
      count: () => Promise.resolve({ count: 0 }),
      txn: () => Promise.resolve({}),
      optimisticPut: () => Promise.reject(storeError(code, code)),
    };
    return storeLedger(store as unknown as Store, context.clock);
  };
  t.equal(await failing('STORE_NO_SPACE').admits('token', 1), true, 'without room for its record');
  await t.rejects(failing('STORE_NO_SPACE').record('token', 1), /Internal error.*STORE_NO_SPACE/);
  await t.rejects(failing('RAFT_NO_LEADER').admits('token', 1), /RAFT_NO_LEADER/);
});

t.test('a record goes a day after its token has expired', async (t) => {
  await using store = await openStore();
  let nowSeconds = 1_800_000_000;
  const ledger = storeLedger(store, { wallMs: () => nowSeconds * 1000 });
  const count = async () => (await store.count({ prefix: 'keelson/tokens/' })).count;
  await ledger.record('short', nowSeconds + 600);
  await ledger.record('long', nowSeconds + 2 ** 32);
  nowSeconds += 600 + 86_400;
  await ledger.record('third', nowSeconds + 600);
  t.equal(await count(), 3);
  nowSeconds += 1;
  await ledger.record('fourth', nowSeconds + 600);
  t.equal(await count(), 3);
});
