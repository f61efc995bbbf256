/** `startCluster` and `connectStore`, on real processes. */
import { existsSync, globSync, readdirSync, readFileSync, watch } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { pollUntil } from '../../base/test-support/wait';
import type { ClusterFile } from '../../setup/data-dir/data-directory';
import { connectStore } from '../../runtime/store-entry';
import { startCluster, type Cluster } from '../index';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

/** A write that overlaps a failover may time out with an unknown outcome, so it is retried. */
async function create(cluster: Cluster, name: string) {
  const body = JSON.stringify({ metadata: { name } });
  for (;;) {
    const response = await cluster.fetch(CONFIG_MAPS, { method: 'POST', body });
    const text = await response.text();
    if ([201, 409].includes(response.status)) return;
    if (response.status < 429) throw new Error(text);
  }
}

function pidsOf({ dataDir }: Cluster) {
  const text = readFileSync(join(dataDir, 'up.json'), 'utf8');
  return (JSON.parse(text) as { processes: { pid: number }[] }).processes.map(({ pid }) => pid);
}

t.test('a cluster keeps its writes through kills, pauses and partitions', async (t) => {
  const cluster = await startCluster({ replicas: 3 });
  t.teardown(() => cluster.stop());
  const store = connectStore({ dataDir: cluster.dataDir });
  t.teardown(() => store.close());

  const faults = ['kill', 'pause', 'partition'] as const;
  for (const fault of faults) {
    const leader = await cluster.leader();
    await cluster[fault](leader);
    t.not(await cluster.leader(), leader, `another member leads after ${fault}`);
    await create(cluster, fault);
    await cluster.waitFor({ resource: 'cm', name: fault }, undefined, { timeoutMs: 30_000 });
    await cluster.heal();
  }
  for (const name of faults) {
    const { keyValue } = await store.get(Buffer.from(`/registry/configmaps/default/${name}`));
    t.ok(keyValue, `the store has ${name}`);
  }

  await cluster.kill('apiserver-1');
  await t.rejects(cluster.fetch('/readyz'));
  await Promise.all([cluster.kill('replica-1'), cluster.heal(), cluster.heal()]);
  t.equal(pidsOf(cluster).length, 4, 'calls may overlap');
  t.equal((await cluster.fetch(`${CONFIG_MAPS}/kill`)).status, 200, 'it keeps its URL');
  const dev = await cluster.addUser({ name: 'dev' });
  t.equal((await dev.fetch(CONFIG_MAPS)).status, 403);

  await t.rejects(cluster.kill('replica-4'), /Unknown member "replica-4". Members: replica-1/);
  await t.rejects(cluster.pause(1 as never), /expected a member's name/);
  const kill = cluster.kill.bind(cluster, 'replica-1') as (name: string) => Promise<void>;
  await t.rejects(kill('replica-2'), /unexpected argument 'replica-2'/);
  const heal = cluster.heal.bind(cluster) as (name: string) => Promise<void>;
  await t.rejects(heal('replica-1'), /heals all members/);
  await t.rejects(cluster.partition([]), /at least one member on each side/);
  await cluster.pause('replica-1');
  await cluster.partition(['replica-2']);
  await t.rejects(cluster.leader({ timeoutMs: 0 }), /No leader .*replica-1: down \(paused\)/);
  await t.rejects(cluster.waitFor({ resource: 'pods' }, undefined, { timeoutMs: 1 }), /Timed out/);
  await t.rejects(cluster.restart('apiserver-1', { timeoutMs: 1 }), /not ready .*needs a quorum/);

  const pids = pidsOf(cluster);
  t.equal(pids.length, 4);
  await cluster.stop();
  for (const pid of pids) t.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
  t.notOk(existsSync(cluster.dataDir) || existsSync(cluster.kubeconfigPath));
  await t.rejects(cluster.heal(), /heal\(\) was called after stop\(\)/);
});

t.test('the handle leaves an API server that is killed, paused or cut off', async (t) => {
  await using cluster = await startCluster({ replicas: 1, apiservers: 2, controllers: false });
  for (const fault of ['kill', 'pause', 'partition'] as const) {
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: fault } };
    await cluster.apply(object);
    const following: PromiseWithResolvers<void> = Promise.withResolvers();
    const hasData = ({ data }: { data?: object }) => (following.resolve(), data);
    const waiting = cluster.waitFor(object, hasData, { timeoutMs: 60_000 });
    await following.promise;
    await cluster[fault]('apiserver-1');
    await cluster.apply({ ...object, data: { a: 'b' } });
    t.has(await waiting, { data: { a: 'b' } }, `a wait outlasts ${fault}`);
    await cluster.waitFor(object, hasData, { timeoutMs: 60_000 });
    t.equal((await cluster.requests({ verb: 'patch', name: fault })).length, 1, 'of apiserver-2');
    await cluster.heal();
  }
  t.equal((await cluster.requests({ verb: 'patch', name: 'kill' })).length, 0, 'of apiserver-1');
  const never = t.rejects(cluster.waitFor({ resource: 'pods' }, undefined, { timeoutMs: 60_000 }));
  await Promise.all(cluster.apiservers.map((name) => cluster.kill(name)));
  await never;
});

t.test('a cluster starts whole if another program takes the port of a replica', async (t) => {
  const folder = t.testdir();
  t.intercept(process, 'env', { value: { ...process.env, TMPDIR: folder } });
  const other = createServer((socket) => socket.destroy());
  t.teardown(() => void other.close());
  const watcher = watch(folder, { recursive: true }, (_, file) => {
    if (file?.endsWith('/cluster.json') !== true) return;
    watcher.close();
    const { members } = JSON.parse(readFileSync(join(folder, file), 'utf8')) as ClusterFile;
    const listen = () => other.listen(Number(members[1]!.address.split(':')[1]), '127.0.0.1');
    // The supervisor's probe holds the port for a moment.
    listen().once('error', () => setTimeout(listen, 20));
  });
  await using cluster = await startCluster({ replicas: 3, controllers: false });
  t.ok(other.listening);
  t.equal(pidsOf(cluster).length, 4);
});

t.test('bad options are rejected, and leave no file', async (t) => {
  const folder = t.testdir();
  t.intercept(process, 'env', { value: { ...process.env, TMPDIR: folder } });
  await t.rejects(startCluster({ replicas: 2 as never }), /"replicas" must be 1 or 3/);
  await t.rejects(startCluster({ replica: 3 } as never), /unknown option "replica"/);
  await t.rejects(startCluster({ apiservers: 0, port: 0 }), /"port" requires an API server/);
  await t.rejects(startCluster({ apiservers: 17 }), /from 0 to 16/);
  await t.rejects(startCluster({ autoCompactionMode: 'revision' }), /requires --auto-compaction/);
  await t.rejects(startCluster({ controllers: ['nonsense'] }), /nonsense/);
  t.strictSame(readdirSync(folder), []);
});

t.test('a signal ends the start, which leaves no file', async (t) => {
  const folder = t.testdir();
  t.intercept(process, 'env', { value: { ...process.env, TMPDIR: folder } });
  await t.rejects(startCluster({ signal: AbortSignal.abort() }), { name: 'AbortError' });
  await t.rejects(startCluster({ signal: AbortSignal.timeout(1) }), { name: 'TimeoutError' });
  const controller = new AbortController();
  const starting = startCluster({ signal: controller.signal });
  await pollUntil(() => globSync(`${folder}/**/member.json`).length > 0);
  controller.abort();
  await t.rejects(starting, { name: 'AbortError' });
  t.strictSame(readdirSync(folder), []);
});

if (isLongRun) {
  t.test('a given data directory is kept, and opens with other options', async (t) => {
    const dataDir = t.testdir();
    await using first = await startCluster({ replicas: 1, dataDir, enableFaults: true });
    await create(first, 'kept');
    await first.faults.add({ match: { verb: 'get' }, action: 'error', code: 503 });
    t.equal((await first.fetch(`${CONFIG_MAPS}/kept`)).status, 503);
    await first.stop();

    await using second = await startCluster({ dataDir, apiservers: 2, controllers: false });
    await second.kill('apiserver-1');
    t.equal((await second.fetch(`${CONFIG_MAPS}/kept`)).status, 200);
  });
}
