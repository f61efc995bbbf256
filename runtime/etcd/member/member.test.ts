import { resolve } from 'node:path';
import t from 'tap';
import { etcdIdentityOf, type BootstrapFlags } from './identity';

const A = 'https://10.0.0.1:2380';
const B = 'https://10.0.0.2:2380';
const FLAGS = { name: 'a', initialCluster: `a=${A},b=${B}`, initialAdvertisePeerUrls: A };

t.test('all members derive the same ids from --initial-cluster and its token', (t) => {
  const a = etcdIdentityOf(FLAGS);
  const b = etcdIdentityOf({
    name: 'b',
    initialCluster: `b=${B},a=${A}`,
    initialAdvertisePeerUrls: B,
  });
  t.same([b.clusterId, b.members], [a.clusterId, a.members]);
  t.same(a.members, [
    { memberId: a.memberId, name: 'a', address: '10.0.0.1:2380' },
    { memberId: b.memberId, name: 'b', address: '10.0.0.2:2380' },
  ]);
  t.not(etcdIdentityOf({ ...FLAGS, initialClusterToken: 'x' }).clusterId, a.clusterId);
  t.not(etcdIdentityOf({ ...FLAGS, initialCluster: `a=${A}` }).clusterId, a.clusterId);
  t.has(etcdIdentityOf({}), {
    members: [{ name: 'default', address: 'localhost:2380' }],
    directory: resolve('default.etcd/keelson'),
  });
  t.end();
});

t.test('bootstrap flags that contradict each other are errors', (t) => {
  const cases: readonly (readonly [BootstrapFlags, RegExp])[] = [
    [{ name: 'c' }, /--name is c, but --initial-cluster lists only: a, b/],
    [{ initialAdvertisePeerUrls: B }, /They must match/],
    [{ initialAdvertisePeerUrls: 'http://10.0.0.1:2380' }, /They must match/],
    [{ initialCluster: `a=${A},b=${A}` }, /10.0.0.1:2380 twice/],
    [{ initialCluster: A }, /entries name=URL/],
    [{ initialCluster: 'a=https://10.0.0.1' }, /--initial-cluster must have URLs/],
  ];
  for (const [flags, error] of cases) t.throws(() => etcdIdentityOf({ ...FLAGS, ...flags }), error);
  t.end();
});
