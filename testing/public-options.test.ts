/**
 * Every public function and method rejects an unknown option and a wrong type, without effect. It
 * obeys valid options in any kind of object.
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import t, { type Test } from 'tap';
import { reserveAddress } from '../base/test-support/free-ports';
import { explore, runCampaign, startCluster, startKeelson } from './index';
import {
  createApiServer,
  openMemoryStore,
  ServiceAccountTokens,
  standardPlugins,
} from '../runtime/api-entry';
import { createNetwork, salvageRaftState, startRaftNode } from '../runtime/raft-entry';
import { connectStore, NO_ID, openStore, restoreStore, storeError } from '../runtime/store-entry';

/** The name of one option, and a call that is valid apart from the options that it is given. */
type Row = readonly [option: string, call: (options: never) => unknown];

/** No option accepts a bigint. */
const WRONG = 1n;

async function checkRows(t: Test, rows: readonly Row[]): Promise<void> {
  for (const [option, call] of rows) {
    const attempt = async (options: object): Promise<void> => {
      await call(options as never);
    };
    const typo = option + option.slice(-1);
    const unknown = new RegExp(`unknown .*"${typo}".* Did you mean "${option}"\\?`);
    await t.rejects(attempt({ [typo]: 1 }), { message: unknown }, `unknown in ${String(call)}`);
    const wrong = { name: 'TypeError', message: new RegExp(`"${option}" must be`) };
    await t.rejects(attempt({ [option]: WRONG }), wrong, `wrong in ${String(call)}`);
  }
}

/** The options of a row, added to those that a call requires. */
function beside(required: object, options: object): never {
  return { ...required, ...options } as never;
}

/** The options as getters of a class, which a spread and JSON would drop. */
function asGetters<Options extends object>(options: Options): Options {
  const getters = Object.entries(options).map(
    ([name, value]) => [name, { get: (): unknown => value }] as const,
  );
  return Object.create(
    Object.create(Object.prototype, Object.fromEntries(getters)) as object,
  ) as Options;
}

const FORMS: Record<string, <Options extends object>(options: Options) => Options> = {
  frozen: Object.freeze,
  'without a prototype': (options) => Object.assign(Object.create(null) as object, options),
  'of another realm': (options) => Object.assign(runInNewContext('({})') as object, options),
  proxied: (options) => new Proxy(options, {}),
  getters: asGetters,
};

t.test('the store obeys options in any kind of object', async (t) => {
  const codec = {
    encode: (value: string) => `<${value}`,
    decode: (bytes: Buffer) => bytes.toString().slice(1),
  };
  for (const [name, as] of Object.entries(FORMS)) {
    await using store = await openStore(as({ requestTimeoutMs: 30_000 }));
    const view = store.values('/', as({ codec }));
    for (const key of ['a', 'b']) await view.set(key, key, as({ ttlSeconds: 600 }));
    const { keyValues } = await store.list(as({ prefix: '/' }), as({ limit: 1 }));
    t.same(
      keyValues.map(({ value, leaseId }) => [String(value), leaseId === NO_ID]),
      [['<a', false]],
      name,
    );
    t.match(await Array.fromAsync(view.iterate(as({ prefix: 'b' }))), { length: 1 }, name);
    const signal = AbortSignal.abort(new Error('aborted'));
    await t.rejects(
      store.locks.request('lock', as({ signal }), () => 1),
      /aborted/,
      name,
    );
  }
  const directory = t.testdir({ '.snapshot': {} });
  const slow = Promise.withResolvers<string>();
  const logger = {
    ...console,
    info: (message: string) => /slow/.test(message) && slow.resolve(message),
  };
  await using shared = await openStore(
    asGetters({ directory, shared: true, slowRequestMs: 1e-9, logger }),
  );
  await shared.put('key', 'value');
  t.match(await slow.promise, 'slow');
});

t.test('a class may be the options and the state machine of a Raft member', async (t) => {
  class Counter {
    readonly directory: string;
    #count = 0;
    constructor(directory: string) {
      this.directory = directory;
    }
    apply(): number {
      return ++this.#count;
    }
    snapshot(): number {
      return this.#count;
    }
    restore(count: number): void {
      this.#count = count;
    }
  }
  const directory = join(t.testdir(), 'é $x %41#?');
  for (const name of ['lost+found', '.snapshot'])
    mkdirSync(join(directory, name), { recursive: true });
  const member = { id: 'a', members: { a: await reserveAddress() }, bootstrap: true };
  {
    await using node = await startRaftNode(Object.assign(new Counter(directory), member));
    t.equal(await node.propose('add'), 1);
  }
  const salvaged = new Counter(directory);
  await salvageRaftState(salvaged);
  t.equal(salvaged.snapshot(), 1);
});

t.test('the test kit obeys inherited options, and those of the global fetch', async (t) => {
  await using k = await startKeelson(asGetters({ kubernetesVersion: '1.33' }));
  t.has(
    await (
      await k.fetch('/version', { redirect: 'manual', cache: 'no-store', keepalive: true })
    ).json(),
    { minor: '33' },
  );
  const user = await k.addUser(asGetters({ name: 'dev', groups: ['team'] }));
  const body = new Blob(['{"kind":"SelfSubjectReview"}']).stream();
  const path = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
  const review = await user.fetch(path, { method: 'POST', body, duplex: 'half' });
  t.has(await review.json(), { status: { userInfo: { username: 'dev', groups: ['team'] } } });

  const metadata = { name: 'a', namespace: 'default', labels: { mine: 'yes' } };
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata };
  await k.apply({ ...object, data: { a: '1' } }, asGetters({ fieldManager: 'first' }));
  await t.rejects(k.apply({ ...object, data: { a: '2' } }, asGetters({ force: false })), /"first"/);
  await k.apply({ ...object, metadata: { name: 'b' } });
  const listed = await k.list(asGetters({ resource: 'configmaps', labelSelector: 'mine' }));
  t.match(listed, { length: 1 });
  const target = asGetters({ resource: 'configmaps', namespace: 'default', name: 'a' });
  await k.delete(target, asGetters({ propagationPolicy: 'Orphan' as const }));
  t.same(await k.findings(asGetters({ workloads: true })), []);
});

t.test('so do a restore and the API server', async (t) => {
  const root = t.testdir();
  await using source = await openStore();
  await source.put('key', 'value');
  await source.saveSnapshot(join(root, 'backup'));
  const directory = join(root, 'restored');
  const bumpRevision = 2 ** 50;
  await restoreStore(join(root, 'backup'), asGetters({ directory }), asGetters({ bumpRevision }));
  await using restored = await openStore({ directory });
  t.ok((await restored.currentRevision()) > bumpRevision);

  await using memory = await openMemoryStore();
  for (const [name, as] of Object.entries(FORMS)) {
    const limits = as({ requestTimeoutMs: 1_234, writeRequestsInFlightMax: Infinity });
    await using api = createApiServer(as({ kv: memory.kv, limits }));
    t.has(api.limits, { requestTimeoutMs: 1_234, writeRequestsInFlightMax: Infinity }, name);
  }
});

t.test("so do explore, a signer and a Pod runtime, and a user's kv may be a proxy", async (t) => {
  const root = t.testdir({ 'scenario.yaml': 'steps: [{ run: "true" }]' });
  const scenario = join(root, 'scenario.yaml');
  await t.rejects(explore(asGetters({ scenario, command: ['true'], steps: [9] })), /no step 9/);

  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const issuer = 'https://issuer.test';
  await using memory = await openMemoryStore();
  const get = (_: object, name: string | symbol): unknown => {
    const value: unknown = Reflect.get(memory.kv, name);
    return typeof value === 'function' ? value.bind(memory.kv) : value;
  };
  const kv = new Proxy({}, { get }) as typeof memory.kv;
  for (const [name, as] of Object.entries(FORMS)) {
    const options = { issuer, signingKey, acceptedKeys: [], audiences: ['mine'] };
    const tokens = new ServiceAccountTokens(as(options));
    t.same(tokens.audiences, ['mine'], name);
    t.same(await tokens.verify(await tokens.sign({ iss: issuer } as never)), { iss: issuer }, name);
    let controls = 0;
    const runtime = as({
      level: 'shared' as const,
      runs: () => false,
      openPod: () => Promise.reject(new Error('no Pod runs')),
      onControl: () => (controls += 1),
    });
    await createApiServer({ kv, workloads: as({ runtime }) })[Symbol.asyncDispose]();
    t.equal(controls, 1, name);
  }
  const withoutTxn: unknown = Object.create(kv, { txn: { value: undefined } });
  t.throws(() => createApiServer({ kv: withoutTxn as never }), /"kv" must be .*txn/);
});

t.test('keelson/store', async (t) => {
  const root = t.testdir();
  const durable = { directory: join(root, 'data') };
  await using store = await openStore();
  const election = store.election('election');
  const leadership = await election.campaign('value');
  const { leaseId } = leadership;
  const view = store.values('/view/');
  const range = { prefix: 'k' };
  const put = { kind: 'put', key: 'k', value: 'v' } as const;
  const member = { memberId: NO_ID, name: 'b', address: 'b:1' };
  const work = (): number => 1;
  const revision = await store.currentRevision();
  await checkRows(t, [
    ['logger', (o) => openStore(o)],
    ['shared', (o) => openStore(beside(durable, o))],
    ['shared', (o) => restoreStore('backup', beside(durable, o))],
    ['bumpRevision', (o) => restoreStore('backup', durable, o)],
    ['requestTimeoutMs', (o) => connectStore(beside({ dataDir: root }, o))],
    ['details', (o) => storeError('STORE_TIMEOUT', 'late', o)],
    ['signal', (o) => store.ready(o)],
    ['signal', (o) => store.saveSnapshot(join(root, 'backup'), o)],
    ['revision', (o) => store.get('k', o)],
    ['prefix', (o) => store.list(o)],
    ['limit', (o) => store.list(range, o)],
    ['sortBy', (o) => store.list(range, { selection: o })],
    ['pageSize', (o) => store.iterate(range, o)],
    ['serializable', (o) => store.count(range, o)],
    ['startRevision', (o) => store.watch(range, o)],
    ['leaseId', (o) => store.put('k', 'v', o)],
    ['withPrevious', (o) => store.delete(leadership.key, o)],
    ['end', (o) => store.delete(beside({ start: '' }, o))],
    ['leaseId', (o) => store.optimisticPut('k', 'v', 0, o)],
    ['signal', (o) => store.optimisticDelete(leadership.key, revision, o)],
    ['signal', (o) => store.txn({ success: [put] }, o)],
    ['failure', (o) => store.txn(beside({ success: [put] }, o))],
    ['operator', (o) => store.txn({ compare: [beside(leadership.fence, o)], success: [put] })],
    ['ignoreLease', (o) => store.txn({ success: [beside(put, o)] })],
    ['withPrevious', (o) => store.txn({ success: [beside({ kind: 'deleteRange', ...range }, o)] })],
    ['countOnly', (o) => store.txn({ success: [put, beside({ kind: 'range', ...range }, o)] })],
    ['signal', (o) => store.lease(60, o)],
    ['leaseId', (o) => store.grantLease(60, o)],
    ['signal', (o) => store.keepAliveLease(leaseId, o)],
    ['signal', (o) => store.revokeLease(leaseId, o)],
    ['withKeys', (o) => store.leaseTimeToLive(leaseId, o)],
    ['withKeys', (o) => store.atLeader.leaseTimeToLive(leaseId, o)],
    ['signal', (o) => store.leaseList(o)],
    ['ttlSeconds', (o) => store.lock('lock', o)],
    ['ttlSeconds', (o) => store.tryLock('lock', o)],
    ['ttlSeconds', (o) => store.withLock('lock', work, o)],
    ['mode', (o) => store.locks.request('lock', o, work)],
    ['ttlSeconds', (o) => election.campaign('value', o)],
    ['signal', (o) => election.leader(o)],
    ['signal', (o) => election.observe(o)],
    ['signal', (o) => leadership.proclaim('other', o)],
    ['signal', (o) => store.compact(revision, o)],
    ['signal', (o) => store.currentRevision(o)],
    ['signal', (o) => store.status(o)],
    ['signal', (o) => store.endpointStatus(undefined, o)],
    ['signal', (o) => store.memberList(o)],
    ['signal', (o) => store.memberListAt('b:1', undefined, o)],
    ['address', (o) => store.memberAdd(beside(member, o))],
    ['signal', (o) => store.memberAdd(member, o)],
    ['signal', (o) => store.memberPromote(NO_ID, o)],
    ['signal', (o) => store.memberMove(NO_ID, 'b:1', o)],
    ['signal', (o) => store.memberRemove(NO_ID, o)],
    ['signal', (o) => store.transferLeadership(undefined, o)],
    ['codec', (o) => store.values('/view/', o)],
    ['fence', (o) => store.transaction(work, o)],
    ['keepTtl', (o) => store.transaction((tx) => tx.set(view, 'k', 1, o))],
    ['signal', (o) => view.get('k', o)],
    ['signal', (o) => view.getMany(['k'], o)],
    ['ttlSeconds', (o) => view.set('k', 1, o)],
    ['ttlSeconds', (o) => view.update('k', work, o)],
    ['fence', (o) => view.delete('k', o)],
    ['limit', (o) => view.list(o)],
    ['reverse', (o) => view.iterate(o)],
    ['startRevision', (o) => view.watch(o)],
    ['prefix', (o) => view.live(o)],
  ]);
  t.equal(await store.currentRevision(), revision, 'nothing was written');
  t.strictSame((await store.leaseList()).leaseIds, [leaseId]);
  t.strictSame(readdirSync(root), []);
});

t.test('keelson/raft', async (t) => {
  let applied = 0;
  const options = {
    id: 'a',
    members: { a: await reserveAddress() },
    directory: t.testdir(),
    bootstrap: true,
    apply: () => ++applied,
    snapshot: () => applied,
    restore: () => undefined,
  };
  const { directory, apply, restore } = options;
  await checkRows(t, [
    ['profile', (o) => startRaftNode(beside(options, o))],
    ['listen', (o) => createNetwork(o)],
    ['logger', (o) => salvageRaftState(beside({ directory, apply, restore }, o))],
  ]);
  t.strictSame(readdirSync(options.directory), []);
  await using node = await startRaftNode(options);
  await checkRows(t, [
    ['signal', (o) => node.propose('command', o)],
    ['learner', (o) => node.addMember('b', options.members.a, o)],
  ]);
  t.equal(await node.propose('command'), 1, 'it is the first command');
  t.equal(node.status().members.length, 1);
});

t.test('keelson', async (t) => {
  await using store = await openMemoryStore();
  const { kv } = store;
  await using api = createApiServer({ kv });
  await checkRows(t, [
    ['allowAnonymous', (o) => createApiServer(beside({ kv }, o))],
    ['requestTimeoutMs', (o) => createApiServer({ kv, limits: o })],
    ['listPageSize', (o) => createApiServer({ kv, cacheLimits: o })],
    ['serving', (o) => createApiServer({ kv, authorities: o })],
    ['faults', (o) => createApiServer({ kv, control: o })],
    ['controllers', (o) => createApiServer({ kv, workloads: o })],
    ['count', (o) => createApiServer({ kv, workloads: { nodes: o } })],
    ['enableAdmissionPlugins', (o) => standardPlugins({} as never, o)],
    ['issuer', (o) => new ServiceAccountTokens(o)],
    ['port', (o) => api.listen(o)],
  ]);
  t.equal(await kv.currentRevision(), 1, 'nothing was written');
});

t.test('keelson/testing', async (t) => {
  await using k = await startKeelson();
  const target = { resource: 'configmaps', namespace: 'default', name: 'a' };
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } };
  const stored = await k.apply(object);
  const fault = await k.faults.add({ match: { resource: 'pods' }, action: 'hold' });
  await checkRows(t, [
    ['manifests', (o) => startKeelson(o)],
    ['port', (o) => startKeelson({ webhooks: o })],
    ['replicas', (o) => startCluster(o)],
    ['quotaBytes', (o) => startCluster(beside({ apiservers: 0 as const }, o))],
    ['scenario', (o) => explore(o)],
    ['command', (o) => runCampaign(o)],
    ['groups', (o) => k.addUser(beside({ name: 'dev' }, o))],
    ['method', (o) => k.fetch('/api', o)],
    ['force', (o) => k.apply({ ...object, data: { changed: 'yes' } }, o)],
    ['namespace', (o) => k.get(beside(target, o))],
    ['labelSelector', (o) => k.list(beside({ resource: 'pods' }, o))],
    ['propagationPolicy', (o) => k.delete(target, o)],
    ['namespace', (o) => k.waitFor(beside(target, o))],
    ['timeoutMs', (o) => k.waitFor(target, undefined, o)],
    ['user', (o) => k.requests(o)],
    ['user', (o) => k.watches(o)],
    ['workloads', (o) => k.findings(o)],
    ['clusterWide', (o) => k.minimalRoles('dev', o)],
    ['reveal', (o) => k.history(beside(target, o))],
    ['match', (o) => k.faults.add(beside({ action: 'hold' }, o))],
    ['timeoutMs', (o) => fault.held(o)],
    ['timeoutMs', (o) => fault.waitUntilFired(1, o)],
  ]);
  t.strictSame(await k.get(target), stored);
  t.equal((await k.faults.list()).length, 1);
});

t.test('the handle of a cluster, and Pod rules', async (t) => {
  const options = asGetters({ replicas: 1 as const, workloads: true });
  await using cluster = await startCluster(options);
  await using client = connectStore(asGetters({ dataDir: cluster.dataDir }));
  t.match(await client.memberList(), { members: { length: 1 } });
  await checkRows(t, [
    ['timeoutMs', (o) => cluster.leader(o)],
    ['timeoutMs', (o) => cluster.restart('replica-1', o)],
    ['offsetMs', (o) => cluster.inject('move-clock', o)],
    ['groups', (o) => cluster.addUser(beside({ name: 'dev' }, o))],
    ['name', (o) => cluster.link(o)],
    ['key', (o) => cluster.history(beside({ key: 'a' }, o))],
    ['match', (o) => cluster.pods.add(beside({ action: 'crash' }, o))],
  ]);
  t.strictSame(await cluster.pods.list(), []);
});
