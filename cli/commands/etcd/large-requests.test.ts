/** The highest `--max-request-bytes` and `--max-txn-ops`, through every layer of real members. */
import { randomBytes } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { restoreMember } from '../../../backup/restore/restore';
import { etcdCaller } from '../../../runtime/replica/test-support/real-members';
import { connectStore } from '../../../runtime/store-entry';
import type { Revision } from '../../../store';
import { Cluster, KV, Maintenance, Watch, type Of } from '../../../store/etcd/proto';
import { HIGHEST_LIMITS } from '../../../store/limits';
import { planCluster, startFromFlags, type Flags } from './test-support/members';

const root = t.testdir();
const { requestBytesMax: BYTES, operationsPerTxnMax: OPERATIONS } = HIGHEST_LIMITS;
const RAISED = { 'max-request-bytes': String(BYTES), 'max-txn-ops': String(OPERATIONS) };
const KEY = utf8('big');
const FIRST = randomBytes(BYTES - KEY.length);
const SECOND = randomBytes(BYTES - KEY.length);

t.setTimeout(580_000);

async function start(t: Test, planned: Flags, limits: Flags = {}) {
  const url = String(planned['listen-client-urls']).replace('https:', 'http:');
  const urls = { 'listen-client-urls': url, 'advertise-client-urls': url };
  // A member's one thread serves all of them here, so it is often busy.
  const member = await startFromFlags(t, {
    ...planned,
    ...urls,
    ...limits,
    'election-timeout': '5000',
  });
  const address = url.replace('http://', '');
  const etcd = etcdCaller(t, address);
  const read = async (revision = 0) =>
    (await etcd.ask(KV.range, { key: KEY, revision: revision as Revision })).kvs[0]!.value;
  const hash = async () => {
    await etcd.ask(KV.range, { key: KEY, countOnly: true });
    return (await etcd.ask(Maintenance.hashKv, {})).hash;
  };
  return { member, url, address, etcd, read, hash, serving: () => member.logged(/serving/) };
}

const operations = <T>(make: (key: Uint8Array, i: number) => T, count = OPERATIONS): T[] =>
  Array.from({ length: count }, (_, i) => make(utf8(`small/${i}`), i));

t.test('members with different limits carry the largest requests, and agree', async (t) => {
  const plan = await planCluster(root, 3);
  const [a, b, plain] = await Promise.all([
    start(t, plan[0]!, RAISED),
    start(t, plan[1]!, RAISED),
    start(t, plan[2]!),
  ]);
  await Promise.all([a, b, plain].map(({ serving }) => serving()));
  const native = connectStore({
    insecurePlaintext: true,
    endpoints: [a.address],
    requestTimeoutMs: 60_000,
  });
  t.teardown(() => native.close());
  for (const { etcd } of [a, b, plain]) await etcd.ask(KV.put, { key: utf8('first') });

  // At least one of the two is a follower.
  const { header } = await a.etcd.ask(KV.put, { key: KEY, value: FIRST });
  const replaced = await b.etcd.ask(KV.put, { key: KEY, value: SECOND, prevKv: true });
  const revision = header!.revision;
  const next = replaced.header!.revision;
  t.ok(FIRST.equals(replaced.prevKv!.value));
  t.ok(SECOND.equals(await plain.read()));
  t.match(await native.status(), { format: { version: 5 } });
  await t.rejects(a.etcd.ask(KV.put, { key: utf8('big1'), value: FIRST }), /request is too large/);
  await t.rejects(plain.etcd.ask(KV.put, { key: KEY, value: FIRST }), /larger than max/);

  await t.test('watches deliver both values', async (t) => {
    const stream = plain.etcd.open(Watch.watch).on('error', () => undefined);
    stream.write({ createRequest: { key: KEY, startRevision: next, prevKv: true } });
    for await (const { events } of stream as AsyncIterable<Of<typeof Watch.watch.response>>) {
      if (events.length === 0) continue;
      t.ok(SECOND.equals(events[0]!.kv!.value) && FIRST.equals(events[0]!.prevKv!.value));
      break;
    }
    for await (const event of native.watch(KEY, { startRevision: next }).events()) {
      t.ok(SECOND.equals(event.keyValue.value) && FIRST.equals(event.previous!.value));
      break;
    }
  });

  await t.test('so do JSON and the native protocol', async (t) => {
    const body = JSON.stringify({ key: btoa('a'), value: FIRST.toString('base64', 0, 4_190_000) });
    t.equal((await fetch(`${a.url}/v3/kv/put`, { method: 'POST', body })).status, 200);
    const { keyValues } = await native.list({ prefix: '' });
    t.same(
      keyValues.map(({ value }) => value.length),
      [4_190_000, SECOND.length],
      'the fullest page',
    );
    const reads = await Promise.all(Array.from({ length: 10 }, () => native.get(KEY)));
    t.ok(
      reads.every(({ keyValue }) => SECOND.equals(keyValue!.value)),
      'more than a link holds',
    );
    await native.put('a', FIRST);
    await native.delete('a');
  });

  await t.test('a transaction has that many compares, and operations in each branch', async (t) => {
    const value = randomBytes(10);
    const compare = operations((key) => ({ key, version: 0 }));
    const success = operations((key) => ({ requestPut: { key, value } }));
    const failure = operations((key, i) =>
      i % 2 ? { requestDeleteRange: { key } } : { requestPut: { key } },
    );
    // Three members share this thread, so on a busy machine the response may come too late.
    await a.etcd.ask(KV.txn, { compare, success, failure }).catch((error: unknown) => {
      if (!String(error).includes('timed out')) throw error;
    });
    t.equal((await native.count({ prefix: 'small/' })).count, OPERATIONS);
    const tooMany = operations((key) => ({ requestPut: { key } }), OPERATIONS + 1);
    await t.rejects(a.etcd.ask(KV.txn, { success: tooMany }), /too many operations/);
    await t.rejects(plain.etcd.ask(KV.txn, { failure }), /too many operations/);
  });

  await t.test('the log, a backup and a snapshot carry them', async (t) => {
    await plain.member.close();
    await a.etcd.ask(KV.put, { key: utf8('x'), value: FIRST });
    const back = await start(t, plan[2]!);
    await b.member.close();
    const restarted = await start(t, plan[1]!);
    await Promise.all([back.serving(), restarted.serving()]);
    const hash = await a.hash();
    t.same([await back.hash(), await restarted.hash()], [hash, hash]);

    const file = join(root, 'backup.db');
    const download = back.etcd.open(Maintenance.snapshot).end({});
    for await (const { blob } of download as AsyncIterable<{ blob: Uint8Array }>)
      appendFileSync(file, blob);
    const [both, joiner] = (await planCluster(root, 2)) as [Flags, Flags];
    const sole: Flags = { ...both, 'initial-cluster': `m0=${String(both['listen-peer-urls'])}` };
    await restoreMember(file, {
      name: 'm0',
      dataDir: String(sole['data-dir']),
      bumpRevision: 0,
      initialCluster: String(sole['initial-cluster']),
      initialAdvertisePeerUrls: String(sole['initial-advertise-peer-urls']),
    });
    const restored = await start(t, sole);
    await restored.serving();
    t.ok(FIRST.equals(await restored.read(revision)), 'a backup has the history');
    const client = connectStore({ insecurePlaintext: true, endpoints: [restored.address] });
    t.teardown(() => client.close());
    t.match(await client.status(), { format: { version: 5 } });
    await restored.etcd.ask(Cluster.memberAdd, { peerUrls: [String(joiner['listen-peer-urls'])] });
    const joined = await start(t, { ...joiner, 'initial-cluster-state': 'existing' });
    await joined.member.logged(/receiving a snapshot/);
    await joined.serving();
    t.ok(SECOND.equals(await joined.read()));
  });
});
