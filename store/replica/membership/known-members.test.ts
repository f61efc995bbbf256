/** How members without certificates recognize each other when links or states are lost (S51). */
import t from 'tap';
import { realCredentials } from '../../../base/node';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { askEndpoint, MemberKeys, openRemoteSnapshot, withLogin } from '../../wire';

const credentials = realCredentials(4);

async function start(seed: string) {
  const cluster = new SimReplicas(seed, 3);
  cluster.credentials = credentials;
  await cluster.startAll();
  const leader = await cluster.leader();
  const [a, b] = cluster.members.filter((each) => each !== leader) as [SimMember, SimMember];
  const run = <T>(work: Promise<T>): Promise<T> => cluster.simulator.runUntilSettled(work);
  return { cluster, leader, a, b, run };
}

t.test('a new key reaches a member that has no link to its owner', async (t) => {
  const { cluster, a, b, run } = await start('relay');
  await cluster.stop(a);
  cluster.network.partition([a.name], [b.name]);
  await cluster.start(a);
  for (const { replica } of [a, b]) await run(replica!.kv.currentRevision());
  t.ok(b.replica!.keys!.isSigned('token', a.replica!.keys!.sign('token')));
});

t.test('members forget the keys of unlisted members, the oldest first', (t) => {
  const a = new MemberKeys(credentials, { memberId: 'a', incarnation: 1 });
  const b = new MemberKeys(credentials, { memberId: 'b', incarnation: 1 });
  b.merge(a.announce());
  t.ok(b.isSigned('token', a.sign('token')));
  b.merge(Array.from({ length: 16 }, (_, id) => `${id} 1 key`));
  t.notOk(b.isSigned('token', a.sign('token')));
  t.end();
});

t.test('during a rebuild, only the rebuilding member gets the state', async (t) => {
  const { cluster, leader, a, run } = await start('rebuild');
  const { kv } = leader.replica!;
  await run(kv.changeAuth({ kind: 'userAdd', user: 'root', passwordHash: 'x' }));
  await run(kv.changeAuth({ kind: 'userGrantRole', user: 'root', role: 'root' }));
  await run(kv.changeAuth({ kind: 'enable', tokenSecret: 'secret' }));
  await cluster.simulator.runFor(1_000);
  await cluster.stop(a);
  for (let i = 0; i < 40; i++) a.engines.current.flip(i / 40, i % 8);
  cluster.mayRebuild = true;
  const process = cluster.simulator.process('stranger');
  const edges = { network: cluster.network.of(process), clock: process.clock };
  const source = {
    address: leader.address,
    serializable: true,
    withSessions: true,
    silenceMs: 10_000,
  };
  const claims = ['', 'guess'].map((password) =>
    withLogin(edges.network, { isMember: true, password }),
  );
  const download = async (): Promise<void> => {
    t.match(await askEndpoint(edges, a.address, 1_000), { status: { role: 'rebuilding' } });
    for (const network of [edges.network, ...claims]) {
      await t.rejects(openRemoteSnapshot({ ...edges, ...source, network }), {
        code: 'STORE_AUTH_REFUSED',
      });
    }
  };
  a.faults = (step) => (step === 'rebuildAfterSwitch' ? download() : undefined);
  await cluster.start(a);
  t.ok((await run(a.replica!.status())).rebuiltMs > 0);
});

t.test('a member without a leader still responds to what needs none', async (t) => {
  const { cluster, leader, a, b, run } = await start('leaderless');
  await run(cluster.client().kv.memberRemove(b.memberId));
  await run(a.replica!.kv.currentRevision());
  cluster.kill(leader);
  await cluster.simulator.runFor(5_000);
  const { kv } = cluster.client([a.address]);
  t.match(await run(kv.transferLeadership(undefined)), { reason: 'notLeader' });
  t.equal((await run(kv.memberRemove(b.memberId))).members.length, 2);
});
