/**
 * Goal: large leases, deletes, ranges, watches and backups work for a user who is not root, through
 * a follower, on both protocols, and while a member joins.
 * Method: real processes, and 16 MB of key names, which exceed a response between members.
 */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { fromUtf8 } from '../../../base/encoding/bytes';
import { run } from '../../launch/kubectl';
import { ResidentMemory } from '../commands/resident-memory';
import { PROTOCOLS, type Calls } from './protocols';
import { TODAY, UserCluster, type Member } from './user-cluster';

const KEYS = Array.from({ length: 4_000 }, (_, i) => `app/${100_000 + i}`.padEnd(4_000, '-'));
const CAP_MIB = 768;
const TTL_SECONDS = { long: 3_600, short: 15 };

t.setTimeout(20 * 60_000);

const isAll = (keys: readonly Uint8Array[]) => keys.map(fromUtf8).join() === KEYS.join();

async function start(t: Test): Promise<UserCluster> {
  const cluster = new UserCluster();
  t.teardown(() => cluster.close());
  await cluster.start();
  return cluster;
}

/** Attaches all keys to a new lease, which it renews meanwhile. */
async function fill(cluster: UserCluster, client: 'app' | 'root', ttlSeconds = TTL_SECONDS.long) {
  await cluster.settle();
  const store = cluster.follower[client];
  const { leaseId } = await store.grantLease(ttlSeconds);
  const put = (key: string) => ({ kind: 'put', key, value: 'v', leaseId }) as const;
  let revision = 0;
  for (let at = 0; at < KEYS.length; at += 125) {
    ({ revision } = await store.txn({ success: KEYS.slice(at, at + 125).map(put) }));
    await store.keepAliveLease(leaseId);
  }
  return { leaseId, revision };
}

async function useAndRevoke(t: Test, { root }: Member, calls: Calls, leaseId: string) {
  const renewals = await Promise.all(Array.from({ length: 64 }, () => calls.renew(leaseId)));
  t.strictSame([...new Set(renewals)], [TTL_SECONDS.long]);
  t.ok(isAll(await calls.keysOf(leaseId)));
  t.ok((await calls.leases()).includes(leaseId));
  await calls.put(KEYS[0]!, leaseId);

  await root.put('secret', '', { leaseId });
  for (const call of ['renew', 'keysOf', 'leases', 'revoke'] as const) {
    await t.rejects(calls[call](leaseId), /permission denied/, call);
  }
  await t.rejects(calls.put('app/more', leaseId), /permission denied/);
  const { revision } = await root.delete('secret');

  const [deleted] = await Promise.all([calls.watch(revision + 1), calls.revoke(leaseId)]);
  t.ok(isAll(deleted), 'the watch has the revocation');
}

async function keysInBackup(calls: Calls, file: string): Promise<unknown> {
  await calls.backup(file);
  const args = [TODAY, 'snapshot', 'inspect', file, '--output=json'];
  const { stdout, stderr, exitCode } = await run(process.execPath, args, { ms: 300_000 });
  return exitCode === 0 ? (JSON.parse(stdout) as { keys: number }).keys : stderr;
}

for (const [protocol, connect] of Object.entries(PROTOCOLS)) {
  t.test(`${protocol}, while a member joins`, async (t) => {
    const cluster = await start(t);
    const { follower, programs, workspace } = cluster;
    const memory = new ResidentMemory(() => programs.map(({ pid }) => pid));
    t.teardown(() => memory.stop());
    const whileJoining = (t: Test, work: (calls: Calls) => Promise<void>) =>
      cluster.whileJoining(
        async () => work(await connect(follower)),
        async (joined) => {
          for (const { app } of [...cluster.founders, joined]) {
            t.equal((await app.count({ prefix: 'app/' })).count, 0);
            t.strictSame((await app.status()).alarms, []);
          }
          const { anonymous } = memory.take();
          t.ok(anonymous < CAP_MIB, `${anonymous} MiB`);
        },
      );

    await t.test('a lease is used and revoked', async (t) => {
      const { leaseId } = await fill(cluster, 'app');
      await whileJoining(t, (calls) => useAndRevoke(t, follower, calls, leaseId));
    });

    await t.test('a lease expires', async (t) => {
      const { leaseId, revision } = await fill(cluster, 'root', TTL_SECONDS.short);
      await whileJoining(t, async (calls) => {
        t.ok(isAll(await calls.watch(revision + 1)));
        t.equal(await calls.renew(leaseId), 0);
      });
    });

    await t.test('a range is read, deleted and backed up', async (t) => {
      const { revision } = await fill(cluster, 'root');
      await whileJoining(t, async (calls) => {
        t.ok(isAll(await calls.range()));
        const watched = calls.watch(revision + 1);
        t.equal(await calls.deleteRange(), KEYS.length);
        t.equal(await keysInBackup(calls, join(workspace.directory, 'backup')), 0);
        t.ok(isAll(await watched));
      });
    });
  });
}
