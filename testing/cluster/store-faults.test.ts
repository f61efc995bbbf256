/** Store faults across the processes of a cluster, from a test and from a shell. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { builtPath } from '../../base/node/package-info';
import { connectStore, type Watch } from '../../runtime/store-entry';
import { Auth, KV } from '../../store/etcd/proto';
import { EtcdCaller } from '../../store/test-support/etcd-member';
import { fetchThrough } from '../client/fetch';
import { startCluster, type Cluster, type Link } from '../index';

const run = promisify(execFile);

let cluster: Cluster;
t.before(async () => {
  cluster = await startCluster();
});
t.afterEach(() => cluster.storeFaults.clear());
t.teardown(() => cluster.stop());

async function keelson(dataDir: string, words: string) {
  const args = [builtPath('bin/keelson.ts'), ...words.split(' '), '--data-dir', dataDir];
  return (await run(process.execPath, args)).stdout.trim();
}

function connectAt({ store }: Link, replica: string, options = {}) {
  const endpoints = [store.endpoints[cluster.replicas.indexOf(replica)] ?? ''];
  return connectStore({ ...store, endpoints, ...options });
}

function tlsOf({ etcd: { ca = '', cert = '', key = '' } }: Link) {
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

function etcdOf(link: Link) {
  const { ca, key, cert } = tlsOf(link);
  const { port } = new URL(link.etcd.endpoints[0] ?? '');
  return new EtcdCaller(`localhost:${port}`, credentials.createSsl(ca, key, cert));
}

async function follower() {
  const leader = await cluster.leader();
  return cluster.replicas.find((name) => name !== leader) ?? '';
}

async function firstEvents(watch: Watch) {
  for await (const batch of watch) if (batch.kind === 'events') return batch.events;
  return [];
}

t.test("a fault without a match hits users' clients, and none of keelson's own", async (t) => {
  const fault = await cluster.storeFaults.add({ action: 'error' });
  await cluster.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } });
  await cluster.history({ key: 'k' });
  await cluster.connect().put('own', 'v');
  t.same(await cluster.storeRequests(), []);
  await using store = connectStore({ dataDir: cluster.dataDir });
  await t.rejects(store.put('k', 'v'), { code: 'STORE_OVERLOADED' });
  t.match(await cluster.storeRequests(), [{ client: 'local', faults: [fault.id] }]);
  t.equal(statSync(join(cluster.dataDir, 'faults.sock')).mode & 0o777, 0o600);
});

t.test(
  'one count covers all replicas and protocols, which name a client by its link',
  async (t) => {
    await using link = await cluster.link({ name: 'worker' });
    const match = { client: 'worker', operation: 'write' } as const;
    const fault = await cluster.storeFaults.add({ match, action: 'commit-then-timeout', times: 5 });
    for (const replica of cluster.replicas) {
      await using store = connectAt(link, replica);
      await t.rejects(store.put('count', 'v'), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
    }
    const etcd = etcdOf(link);
    t.teardown(() => etcd.close());
    await t.rejects(etcd.ask(KV.put, { key: utf8('count') }), { code: 14, details: /timed out/ });
    const url = new URL('/v3/kv/put', link.etcd.endpoints[0]);
    const request = { method: 'POST', body: JSON.stringify({ key: btoa('count') }) };
    t.equal((await fetchThrough(new Agent(tlsOf(link)), url, request)).status, 503);
    const { prevKv } = await etcd.ask(KV.put, { key: utf8('count'), prevKv: true });
    t.same([prevKv?.version, await fault.fired()], [5, 5]);
  },
);

t.test('a write after the loss of a lock is a finding, also in a shell', async (t) => {
  const links = [await cluster.link({ name: 'old' }), await cluster.link({ name: 'new' })] as const;
  await using old = connectAt(links[0], await follower());
  await using next = connectAt(links[1], await cluster.leader());
  const { leaseId } = await old.lock('ledger', { ttlSeconds: 60 });
  t.match(await cluster.locks(), [{ client: 'old', name: 'ledger', leaseId, ttlSeconds: 60 }]);
  await cluster.storeFaults.add({ match: { client: 'old' }, action: 'expire-lease' });
  await next.lock('ledger');
  await next.put('balance', '1');
  t.strictSame(await cluster.findings(), []);
  await old.put('balance', '2');
  t.match(await cluster.findings(), [
    { kind: 'write-without-lock', client: 'old', key: 'balance' },
  ]);
  const shown = keelson(cluster.dataDir, 'findings --fail-on-findings write-without-lock');
  t.match(await shown.catch((error: unknown) => error), {
    code: 1,
    stdout: /^write-without-lock: old wrote "balance" after it had lost the lock "ledger"/,
  });
});

t.test('through a follower, a late write meets its fence, and a watch expires', async (t) => {
  await using link = await cluster.link({ name: 'holder' });
  await using store = connectAt(link, await follower());
  const { leaseId } = await store.grantLease(600);
  await store.keepAliveLease(leaseId);
  const { revision } = await store.put('owner', 'holder', { leaseId });
  const watch = store.watch('data');
  await watch.requestProgress();
  const match = { client: 'holder' };
  const hold = await cluster.storeFaults.add({ match, action: 'hold', times: 1 });
  const write = store.optimisticPut('owner', 'late', revision);
  const held = await hold.held();
  await cluster.storeFaults.add({ match, action: 'expire-lease' });
  await held.release();
  t.match(await write, { succeeded: false, keyValue: undefined });
  await cluster.storeFaults.add({ match, action: 'watch-close' });
  await watch.requestProgress();
  await cluster.storeFaults.add({ match, action: 'watch-expire' });
  await t.rejects(firstEvents(watch), { code: 'STORE_COMPACTED' });
  const renewals = await cluster.storeRequests({ operation: 'keep-alive' });
  t.match(renewals, { length: 1, 0: match }, 'what the follower forwards is not seen');
});

t.test('a paused replica stalls no fault, and faults outlive its restart', async (t) => {
  const victim = await follower();
  await using link = await cluster.link({ name: 'patient' });
  await using store = connectAt(link, victim, { requestTimeoutMs: 60_000 });
  const watch = store.watch('p');
  await watch.requestProgress();
  const match = { client: 'patient', operation: 'put' } as const;
  const hold = await cluster.storeFaults.add({ match, action: 'hold' });
  const write = store.put('p', 'v');
  const first = await hold.held();
  await cluster.pause(victim);
  const silence = await cluster.storeFaults.add({ action: 'watch-silence' });
  t.equal(await silence.fired(), 1);
  await silence.remove();
  await cluster.restart(victim);
  await hold.waitUntilFired(2, { timeoutMs: 30_000 });
  const again = await hold.held();
  t.not(again.id, first.id, 'the request that died with its replica is no longer held');
  await again.release();
  await write;
  t.match(await firstEvents(watch), [{ keyValue: { version: 1 } }]);
  t.match(await cluster.storeRequests(match), [{ outcome: 'unknown' }, { outcome: 'ok' }]);
});

t.test("keelson fault manages the store's faults beside the API's", async (t) => {
  const fault = (words: string) => keelson(cluster.dataDir, `fault ${words}`);
  await cluster.faults.add({ match: { name: 'none' }, action: 'hold' });
  const id = await fault('add hold --operation put --prefix shell/ --client local');
  const write = keelson(cluster.dataDir, 'kv put shell/k v');
  await fault(`wait ${id} --held 1`);
  t.match(await fault('list'), /\n1 +hold .*\ns\d+ +hold +1 +1 +operation=put prefix=shell\//);
  t.equal(await fault(`release ${id}`), 'Released 1 request.');
  await write;
  await t.rejects(fault('add error --store --code 503'), /code must be one of STORE_/);
  await t.rejects(fault('add timeout --verb get'), /matches by --operation/);
  t.equal(await fault('clear'), 'Removed 2 faults.');
});

t.test('with authentication, a client is its user, and the hub still acts', async (t) => {
  await using link = await cluster.link({ name: 'someone' });
  const etcd = etcdOf(link);
  t.teardown(() => etcd.close());
  await etcd.ask(Auth.userAdd, { name: 'root', password: 'secret' });
  await etcd.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await etcd.ask(Auth.authEnable, {});
  await using store = connectAt(link, await follower(), { user: 'root', password: 'secret' });
  const watch = store.watch('auth');
  await watch.requestProgress();
  const match = { client: 'root' };
  await cluster.storeFaults.add({ match, action: 'commit-then-timeout', times: 1 });
  await cluster.storeFaults.add({ match, action: 'watch-expire' });
  await t.rejects(store.put('auth', 'v'), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
  await t.rejects(firstEvents(watch), { code: 'STORE_COMPACTED' });
  t.match((await store.get('auth')).keyValue, { version: 1 });
});

t.test('a cluster with a data directory refuses faults unless they are enabled', async (t) => {
  // Longer than the path of a socket may be.
  const dataDir = join(t.testdir(), 'long'.repeat(process.platform === 'linux' ? 30 : 0));
  const options = { dataDir, replicas: 1, apiservers: 0 } as const;
  const refusal = /No cluster in .* allows faults of the store.*--enable-faults/;
  {
    await using allowed = await startCluster({ ...options, enableFaults: true });
    const fault = await allowed.storeFaults.add({ action: 'hold' });
    const store = connectStore({ dataDir });
    const read = Promise.allSettled([store.get('k')]);
    await fault.held();
    t.match(await keelson(dataDir, 'fault list'), /^ID.*\ns1 +hold/);
    await allowed.stop();
    store.close();
    await read;
    await t.rejects(fault.fired(), /after stop/);
  }
  t.notOk(existsSync(join(dataDir, 'faults.sock')));
  await using plain = await startCluster(options);
  await t.rejects(plain.storeFaults.add({ action: 'hold' }), refusal);
  await t.rejects(keelson(dataDir, 'fault add timeout'), refusal);
});
