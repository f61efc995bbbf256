/** Locks and elections of `keelson/store` on real processes: under faults, and beside etcdctl. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { connectStore, type Revision, type StoreClient } from '../../../runtime/store-entry';
import { startCluster, type Cluster } from '../../../testing';
import { whyUnusable } from '../../differential/etcd/etcd-oracle';

let cluster: Cluster;
t.before(async () => {
  cluster = await startCluster({ replicas: 3, controllers: false });
});
t.teardown(() => cluster.stop());

/** Starts etcdctl, and reads its output line by line. */
function etcdctl(t: Test, ...args: string[]) {
  const up = readFileSync(join(cluster.dataDir, 'up.json'), 'utf8');
  const { endpoints, ca, cert, key } = (JSON.parse(up) as { etcd: Record<string, string> }).etcd;
  const access = { endpoints, cacert: ca, cert, key };
  const flags = Object.entries(access).map(([name, value]) => `--${name}=${String(value)}`);
  const child = spawn('etcdctl', [...flags, '--dial-timeout=60s', ...args]);
  t.teardown(() => child.kill('SIGKILL'));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const stop = () => {
    child.kill('SIGINT');
    return once(child, 'exit');
  };
  return { line: async () => String((await lines.next()).value), stop };
}

/** Waits until `count` clients hold the lock or wait for it. */
async function queued(store: StoreClient, name: string, count: number) {
  const range = { prefix: `${name}/` };
  for (;;) {
    const found = await store.count(range);
    if (found.count === count) return;
    await using watch = store.watch(range, { startRevision: (found.revision + 1) as Revision });
    await watch[Symbol.asyncIterator]().next();
  }
}

t.test('a leadership outlasts a killed, a paused and a partitioned leader', async (t) => {
  await using one = connectStore({ dataDir: cluster.dataDir });
  await using two = connectStore({ dataDir: cluster.dataDir });
  let leadership = await one.election('boss').campaign('start');
  for (const [round, fault] of (['kill', 'pause', 'partition', 'kill'] as const).entries()) {
    const store = round % 2 === 0 ? two : one;
    const campaign = store.election('boss').campaign(fault);
    await queued(store, 'boss', 2);
    await cluster[fault](await cluster.leader());
    await cluster.leader();
    const leader = await store.election('boss').leader();
    t.equal(leader?.createRevision, leadership.fencingRevision, `it still leads after ${fault}`);
    t.notOk(leadership.signal.aborted);

    await leadership.resign();
    const next = await campaign;
    t.ok(next.fencingRevision > leadership.fencingRevision);
    t.notOk((await store.txn({ compare: [leadership.fence] })).succeeded);
    t.ok((await store.txn({ compare: [next.fence] })).succeeded);
    leadership = next;
    await cluster.heal();
  }
});

t.test('etcdctl shares locks and elections', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  await using store = connectStore({ dataDir: cluster.dataDir });
  const ours = await store.lock('job');
  const theirs = etcdctl(t, 'lock', 'job');
  await queued(store, 'job', 2);
  const acquired = theirs.line();
  t.equal(await Promise.race([acquired, store.currentRevision().then(() => 'waits')]), 'waits');
  await ours.release();
  t.match(await acquired, /^job\/[0-9a-f]+$/);
  t.equal(await store.tryLock('job'), undefined);
  await Promise.all([store.lock('job'), theirs.stop()]);

  const election = store.election('chair');
  const candidate = etcdctl(t, 'elect', 'chair', 'etcdctl');
  t.equal(await candidate.line(), String((await election.leader())?.key));
  t.equal(String((await election.leader())?.value), 'etcdctl');
  const [leadership] = await Promise.all([election.campaign('keelson'), candidate.stop()]);
  const observer = etcdctl(t, 'elect', '--listen', 'chair');
  t.same([await observer.line(), await observer.line()], [String(leadership.key), 'keelson']);
});
