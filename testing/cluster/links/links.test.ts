/** `cluster.link()`, through real clients of a store without API servers. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { promisify } from 'node:util';
import { Etcd3 } from 'etcd3';
import t, { type Test } from 'tap';
import { addMember, promoteMember, removeMember } from '../../../admin/members';
import { pollUntil } from '../../../base/test-support/wait';
import { missingPrograms } from '../../../cluster-test/launch/programs';
import { connectStore, type ConnectStoreOptions } from '../../../runtime/store-entry';
import type { StoreClient } from '../../../store/client';
import { startCluster, type Link, type LinkOptions, type StoreCluster } from '../../index';
import { targetOf } from './targets';

let cluster: StoreCluster;
let direct: StoreClient;

t.before(async () => {
  cluster = await startCluster({ apiservers: 0 });
  direct = cluster.connect();
});
t.teardown(() => cluster.stop());

const valueOf = async (key: string) => (await direct.get(key)).keyValue?.value.toString();

function nativeOf(t: Test, link: Link, options: ConnectStoreOptions = {}) {
  const store = connectStore({ ...link.store, requestTimeoutMs: 60_000, ...options });
  t.teardown(() => store.close());
  return store;
}

function etcdOf(t: Test, { etcd: { endpoints, ca, cert, key } }: Link) {
  const credentials = ca && {
    rootCertificate: readFileSync(ca),
    certChain: readFileSync(cert!),
    privateKey: readFileSync(key!),
  };
  // Node.js rejects an address as the server's name, which this client would send.
  const hosts = endpoints[0]!.replace('127.0.0.1', 'localhost');
  const client = new Etcd3({ hosts, ...(credentials && { credentials }) });
  t.teardown(() => client.close());
  return client;
}

/** A link, and a way to write through it on a connection that is open. */
async function connected(t: Test, protocol: 'native' | 'etcd', options?: LinkOptions) {
  const link = await cluster.link(options);
  const client = protocol === 'native' ? nativeOf(t, link) : etcdOf(t, link);
  const put = async (key: string, value = 'v'): Promise<unknown> =>
    client instanceof Etcd3 ? client.put(key).value(value).exec() : client.put(key, value);
  await put('first');
  return { link, put, client };
}

/** Follows whether a promise has settled. */
function tracked(promise: Promise<unknown>) {
  const state = { isSettled: false, done: promise.finally(() => (state.isSettled = true)) };
  return state;
}

/** Several writes of another client, during which a free request would have ended. */
async function others() {
  for (let i = 0; i < 10; i++) await direct.put('other', String(i));
}

for (const protocol of ['native', 'etcd'] as const) {
  for (const tls of [true, false]) {
    t.test(`a cut holds each direction: ${protocol}, tls ${tls}`, async (t) => {
      const { link, put } = await connected(t, protocol, { tls });
      for (const direction of ['requests', 'responses', undefined] as const) {
        const key = `${link.name}/${direction}`;
        await link.cut(direction);
        const write = tracked(put(key));
        if (direction === 'responses') await pollUntil(async () => (await valueOf(key)) === 'v');
        await others();
        t.notOk(write.isSettled, `no response with ${direction ?? 'both'} cut`);
        if (direction !== 'responses') t.equal(await valueOf(key), undefined);
        await link.heal();
        await write.done;
        t.equal(await valueOf(key), 'v');
      }
    });
  }
}

t.test('a cut holds new connections, and leaves other links alone', async (t) => {
  const { link, client } = await connected(t, 'native');
  const other = await connected(t, 'native');
  const store = client as StoreClient;
  const { leaseId } = await store.grantLease(60);
  await link.cut();
  await link.reset();
  const calls = [
    store.put('again', 'v'),
    store.keepAliveLease(leaseId),
    nativeOf(t, link).put('new', 'v'),
  ].map(tracked);
  await t.rejects(nativeOf(t, link, { requestTimeoutMs: 3_000 }).get('first'));
  await other.put('beside');
  t.notOk(calls.some(({ isSettled }) => isSettled));
  await cluster.heal();
  await Promise.all(calls.map(({ done }) => done));
});

for (const tls of [true, false]) {
  t.test(`a write outlives its client in a cut, but no reset: tls ${tls}`, async (t) => {
    for (const isReset of [true, false]) {
      const { link, put, client } = await connected(t, 'native', { tls });
      await link.cut('requests');
      const write = put(link.name).catch(() => undefined);
      await others();
      client.close();
      await write;
      t.equal(await valueOf(link.name), undefined);
      if (isReset) await link.reset();
      await link.heal();
      if (isReset) await others();
      else await pollUntil(async () => (await valueOf(link.name)) === 'v');
      t.equal(await valueOf(link.name), isReset ? undefined : 'v');
    }
  });
}

t.test('a delay and a limit slow one direction, until they end', async (t) => {
  const { link, put } = await connected(t, 'etcd');
  const elapsedMs = async (value?: string) => {
    const startMs = performance.now();
    await put('timed', value);
    return performance.now() - startMs;
  };
  await link.delay(100);
  t.ok((await elapsedMs()) >= 200, 'each way');
  await link.delay(0);
  await link.throttle(100_000, 'requests');
  t.ok((await elapsedMs('x'.repeat(30_000))) >= 300);

  await link.delay(3_600_000, 'responses');
  const delayed = tracked(put('delayed'));
  await pollUntil(async () => (await valueOf('delayed')) === 'v');
  await others();
  t.notOk(delayed.isSettled);
  await link.delay(0, 'responses');
  await delayed.done;

  await link.throttle(1, 'requests');
  const throttled = put('throttled', 'x'.repeat(30_000));
  await others();
  t.equal(await valueOf('throttled'), undefined);
  await link.heal();
  await throttled;
});

t.test('a reset fails the request in flight, and the client connects again', async (t) => {
  for (const tls of [true, false]) {
    const { link, client } = await connected(t, 'etcd', { tls });
    const watcher = await (client as Etcd3).watch().key('watched').create();
    const lost = new Promise((resolve) => watcher.once('disconnected', resolve));
    const back = new Promise((resolve) => watcher.once('connected', resolve));
    await link.reset();
    t.match(await lost, { message: /ECONNRESET|dropped/ });
    await back;
    await watcher.cancel();
  }
});

t.test('a plain link keeps web pages out', async (t) => {
  await using link = await cluster.link({ tls: false });
  t.strictSame(Object.keys(link.env), ['KEELSON_CLIENT', 'KEELSON_STORE', 'ETCDCTL_ENDPOINTS']);
  const statusWith = (headers: Record<string, string>) =>
    new Promise((resolve, reject) => {
      get(`${link.etcd.endpoints[0]}/version`, { headers, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', reject);
    });
  const browser = { 'user-agent': 'Mozilla/5.0 (X11) Gecko/20100101' };
  t.equal(await statusWith({ host: 'store.example' }), 200);
  t.equal(await statusWith(browser), 200);
  t.equal(await statusWith({ ...browser, host: 'rebound.example' }), 403);
  t.equal(await statusWith({ origin: 'http://page.example' }), 403);
});

t.test('etcdctl needs only the variables', { skip: missingPrograms('etcdctl') }, async (t) => {
  for (const tls of [true, false]) {
    await using link = await cluster.link({ tls });
    const env = { PATH: process.env['PATH'], ...link.env };
    await promisify(execFile)(
      'etcdctl',
      ['--command-timeout=60s', '--dial-timeout=60s', 'put', link.name, 'v'],
      { env },
    );
    t.equal(await valueOf(link.name), 'v');
  }
});

t.test('names, arguments and the end of a link', async (t) => {
  const link = await cluster.link({ name: 'worker' });
  t.strictSame(JSON.parse(link.env['KEELSON_STORE']!), link.store);
  t.strictSame(link.env, {
    KEELSON_CLIENT: 'worker',
    KEELSON_STORE: link.env['KEELSON_STORE'],
    ETCDCTL_ENDPOINTS: link.etcd.endpoints.join(','),
    ETCDCTL_CACERT: link.store.ca,
    ETCDCTL_CERT: link.store.cert,
    ETCDCTL_KEY: link.store.key,
  });
  await t.rejects(cluster.link({ name: 'worker' }), /"worker" is open/);
  await t.rejects(cluster.link({ name: 'keelson store client' }), /"name" must be/);
  await t.rejects(cluster.link({ name: 'x'.repeat(65) }), /"name" must be/);
  await t.resolves(cluster.link({ name: 'x'.repeat(64) }));
  await t.rejects(cluster.link({ name: 'replica-7' }), /Members have such names/);
  await t.rejects(link.cut('request' as never), /"direction" must be 'both' or/);
  await t.rejects(link.delay(Infinity), /"ms" must be/);
  await t.rejects(link.throttle(0), /"bytesPerSecond" must be/);
  await t.rejects((link.heal as (way: string) => Promise<void>)('requests'), /both directions/);

  const store = nativeOf(t, link, { requestTimeoutMs: 1_000 });
  await link.close();
  await t.rejects(store.get('first'), { code: 'STORE_UNREACHABLE' });
  t.notOk(existsSync(link.store.key!));
  const next = await cluster.link({ name: 'worker' });
  await link.close();
  await t.rejects(link.cut(), /after close\(\) of worker/);
  await t.resolves(nativeOf(t, next).get('first'));
});

t.test('endpoints spread over the members that have started', (t) => {
  const targets = (...names: string[]) => {
    const members = names.map((name) => ({ name, address: name, hasStarted: name !== 'new' }));
    return ['a', 'b', 'c'].map((name) => targetOf(name, ['a', 'b', 'c'], members)).join('');
  };
  t.equal(targets('c', 'b', 'a', 'd'), 'abc');
  t.equal(targets('b', 'c', 'new'), 'bbc');
  t.equal(targets('b', 'd', 'e'), 'dbe');
  t.equal(targets('d'), 'ddd');
  t.end();
});

t.test('an endpoint of a removed member leads to its successor', async (t) => {
  const link = await cluster.link();
  const plain = await cluster.link({ tls: false });
  const options = { dataDir: cluster.dataDir };
  const nameAt = async (i: number) =>
    (await nativeOf(t, link, { endpoints: [link.store.endpoints[i]!] }).status()).name;
  await addMember('replica-4', options);
  await promoteMember('replica-4', { ...options, wait: true });
  await removeMember('replica-2', options);
  const names = await Promise.all([0, 1, 2].map(nameAt));
  t.strictSame(names, ['replica-1', 'replica-4', 'replica-3']);
  for (const each of [link, plain]) {
    const { members } = await etcdOf(t, each).cluster.memberList({ linearizable: true });
    t.strictSame(
      Object.fromEntries(members.map(({ name, clientURLs }) => [name, clientURLs])),
      Object.fromEntries(names.map((name, i) => [name, [each.etcd.endpoints[i]]])),
      "a client that follows etcd's member list stays on its link",
    );
  }
});

t.test("with authentication, a link's name is its user", async (t) => {
  const root = etcdOf(t, await cluster.link({ name: 'root' }));
  await root.role('root').create();
  await (await root.user('root').create('secret')).addRole('root');
  const role = await root.role('app').create();
  await role.grant({ permission: 'Readwrite', range: root.range({ prefix: 'app/' }) });
  await (await root.user('app').create('secret')).addRole('app');
  await root.auth.authEnable();

  const app = nativeOf(t, await cluster.link({ name: 'app', tls: false }));
  await app.put('app/a', '1');
  await t.rejects(app.put('b', '1'), /permission/i);
  const stranger = await cluster.link();
  await t.rejects(nativeOf(t, stranger).get('app/a'), /permission|user/i);
  await t.resolves(nativeOf(t, stranger, { user: 'app', password: 'secret' }).get('app/a'));
  t.equal(await valueOf('app/a'), '1');
  t.equal((await cluster.history({ key: 'app/a' })).items.length, 1);
});
