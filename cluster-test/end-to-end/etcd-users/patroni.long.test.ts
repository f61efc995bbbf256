/** Patroni keeps one PostgreSQL primary on three replicas, with TLS and a password. */
import t from 'tap';
import { waitFor } from '../../fault-injection/harness/processes';
import { run } from '../../launch/kubectl';
import { ProcessCluster } from '../../launch/process-cluster';
import { missingPrograms } from '../../launch/programs';
import { missingPatroni, startPatroni, type PatroniNode } from './patroni';

t.setTimeout(600_000);

const USERS = [
  'user add root:secret',
  'user grant-role root root',
  'user add patroni:apple',
  'role add patroni',
  'role grant-permission patroni readwrite /service/ --prefix',
  'user grant-role patroni patroni',
  'auth enable',
];

function waitForRows(node: PatroniNode, wanted: string): Promise<void> {
  return waitFor(`${node.name} has the rows ${wanted}`, async () => {
    const found = await node.sql("select string_agg(n::text, ',' order by n) from numbers");
    if (found !== wanted) throw new Error(`It has ${found}`);
  });
}

const skip = missingPatroni() || missingPrograms('etcdctl');

t.test('Patroni survives a killed store leader, and fails over', { skip }, async (t) => {
  const cluster = await ProcessCluster.start(['--apiservers', '0']);
  t.teardown(() => cluster.destroy());
  const { endpoints, ...tls } = cluster.upFile().etcd!;
  const etcdctl = async (args: string): Promise<string> => {
    const access = ['--endpoints', endpoints, '--cacert', tls.ca, '--cert', tls.cert];
    const timeouts = ['--dial-timeout=60s', '--command-timeout=60s'];
    const all = [...access, '--key', tls.key, ...timeouts, ...args.split(' ')];
    return (await run('etcdctl', all, { env: { ETCDCTL_API: '3' } })).stdout.trim();
  };
  for (const each of USERS) await etcdctl(each);
  t.match(await etcdctl('auth enable'), /Enabled/);
  const store = {
    endpoints: endpoints.split(','),
    tls,
    user: { name: 'patroni', password: 'apple' },
  };
  const first = await startPatroni('first', store);
  t.teardown(() => first.close());
  await first.waitForRole('primary');
  await first.sql('create table numbers as select 1 as n');
  const second = await startPatroni('second', store);
  t.teardown(() => second.close());
  await second.waitForRole('replica');

  const leaderKey = (): Promise<string> => etcdctl('get /service/test/leader --print-value-only');
  const startedAt = await first.sql('select pg_postmaster_start_time()');
  process.kill((await cluster.leader()).pid, 'SIGKILL');
  // Patroni applies this setting only after a cycle in which it has reached the store.
  const body = JSON.stringify({ postgresql: { parameters: { work_mem: '5MB' } } });
  await waitFor('the configuration is stored', async () => {
    const response = await fetch(`${first.url}/config`, { method: 'PATCH', body });
    if (!response.ok) throw new Error(await response.text());
  });
  await waitFor('the replica has the new setting', async () => {
    if ((await second.sql('show work_mem')) !== '5MB') throw new Error('It has the old one');
  });
  t.equal(await leaderKey(), 'first');
  t.equal(await first.sql('select pg_postmaster_start_time()'), startedAt, 'it was not demoted');
  await first.sql('insert into numbers values (2)');
  await waitForRows(second, '1,2');

  await first.crash();
  await second.waitForRole('primary');
  t.equal(await leaderKey(), 'second', 'the lease of the old primary has expired');
  await waitFor('it accepts writes', () => second.sql('insert into numbers values (3)'));
  t.equal(await second.sql('select sum(n) from numbers'), '6');
});
