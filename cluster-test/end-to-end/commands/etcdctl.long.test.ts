/**
 * Goal: the `etcd` section of `up.json` is all that an etcd client needs, for every replica.
 * Method: the real etcdctl uses those certificates alongside kubectl, and a snapshot that it takes
 * is restored.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { whyUnusable } from '../../differential/etcd/etcd-oracle';
import { run } from '../../launch/kubectl';
import { eventually, keelson, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(600_000);

t.test(
  'etcdctl uses the replicas of keelson up',
  { skip: whyUnusable('etcd') ?? false },
  async (t) => {
    const cluster = await ProcessCluster.start();
    t.teardown(() => cluster.destroy());
    const etcd = cluster.upFile().etcd!;
    const etcdctl = async (args: string, endpoints = etcd.endpoints): Promise<string> => {
      const files = ['--cacert', etcd.ca, '--cert', etcd.cert, '--key', etcd.key];
      // The default timeouts are two and five seconds.
      const timeouts = ['--dial-timeout=60s', '--command-timeout=60s'];
      const all = [...files, ...timeouts, '--endpoints', endpoints, ...args.split(' ')];
      const { stdout, stderr } = await run('etcdctl', all, { env: { ETCDCTL_API: '3' } });
      return `${stdout}${stderr}`;
    };
    const endpoints = etcd.endpoints.split(',');
    t.equal(endpoints.length, 3);
    t.equal(await etcdctl('put hello world'), 'OK\n');
    for (const each of endpoints) t.equal(await etcdctl('get hello', each), 'hello\nworld\n', each);
    t.match(await etcdctl('get /registry/namespaces/default --keys-only'), 'namespaces/default');
    const status = await etcdctl('endpoint status --cluster', endpoints[0]);
    t.equal(status.match(/https:.*, 3\.6\.0, /g)?.length, 3, 'members know where the others are');
    t.match(await etcdctl('lease grant 100', endpoints[1]), /granted with TTL\(100s\)/);

    const leader = await cluster.leader();
    const members = (await etcdctl('member list')).split('\n');
    const next = members.find((line) => line !== '' && !line.includes(leader.name)) ?? '';
    const [id = '', , other] = next.split(', ');
    await eventually('it leads', async () => {
      const said = await etcdctl(`move-leader ${id}`);
      const isMoved = /^Leadership transferred/.test(said);
      return (isMoved && (await cluster.leader()).name === other) || undefined;
    });

    for (const each of [
      'user add root:secret',
      'user grant-role root root',
      'user add eve:apple',
      'role add own',
      'role grant-permission own readwrite own/ --prefix',
      'user grant-role eve own',
      'auth enable',
    ]) {
      await etcdctl(each);
    }
    for (const each of endpoints) {
      t.equal(await etcdctl('--user eve:apple put own/a 1', each), 'OK\n', 'with what it may do');
      t.match(await etcdctl('--user eve:apple get hello', each), /permission denied/);
    }
    t.equal(await etcdctl('get hello'), 'hello\nworld\n', 'the store’s own client is no user');
    const kv = await keelson(['kv', 'get', 'own/a', '--data-dir', cluster.dataDir]);
    t.match(kv.stdout, /1/, 'nor is who speaks keelson’s own wire');

    const file = join(cluster.dataDir, 'snapshot');
    t.match(await etcdctl(`snapshot save ${file}`, endpoints[0]), /Snapshot saved/);
    t.match(
      (await keelson(['snapshot', 'inspect', file])).stdout,
      /is valid: revision \d+, \d+ keys/,
    );
    const restored = `${cluster.dataDir}-restored`;
    t.teardown(() => rmSync(restored, { recursive: true, force: true }));
    const args = ['snapshot', 'restore', file, '--data-dir', restored, '--replicas', '1'];
    t.match((await keelson(args)).stdout, /Restored cluster/);
    t.ok(existsSync(join(restored, 'cluster.json')));
    const without = await run('etcdctl', ['--endpoints', etcd.endpoints, 'get', 'hello'], {
      env: { ETCDCTL_API: '3' },
    });
    t.not(without.exitCode, 0, 'nobody reads without a certificate of the store');
  },
);
