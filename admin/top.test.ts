import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { NO_ID } from '../base/encoding/hex-id';
import { realCredentials } from '../base/node';
import { nullLogger, type LogFields } from '../base/ports/logger';
import type { Network } from '../base/ports/network';
import type { Operation, Revision, Txn } from '../store/kv';
import { SimReplicas } from '../store/test-support/sim-replicas';
import { KvServer, withLogin } from '../store/wire';
import type { StoreAccess } from '../setup/connect/store-access';
import { clusterLoad } from './top';

const NEW = 0 as Revision;
const JOBS = { start: utf8('/jobs/'), end: utf8('/jobs0') };
const txnOf = (...success: Operation[]): Txn => ({ compare: [], success, failure: [] });

function puts(leaseId = NO_ID): Txn {
  const put = { kind: 'put', value: utf8('secret'), leaseId, withPrevious: false } as const;
  return txnOf(...Array.from({ length: 50 }, (_, i) => ({ ...put, key: utf8(`/jobs/${i}`) })));
}

/** The client and `top` know only one follower. */
async function started() {
  const cluster = new SimReplicas('top', 3, { slowThresholds: {} });
  cluster.credentials = realCredentials(4);
  await cluster.startAll();
  const leader = await cluster.leader();
  const follower = cluster.members.find((each) => each !== leader)!;
  const slow: LogFields[] = [];
  follower.onWarn = (message, fields = {}) => message === 'slow request' && slow.push(fields);
  const { kv, process } = cluster.client([follower.address]);
  const network = cluster.network.of(process);
  const access = { network, endpoints: [follower.address], members: [] };
  const run = <T>(work: Promise<T>): Promise<T> => cluster.simulator.runUntilSettled(work);
  const top = (given: StoreAccess = access) => run(clusterLoad(given, process.clock));
  return { cluster, leader, follower, slow, kv, access, run, top };
}

t.test('one endpoint gives the load and the large deletes of all members', async (t) => {
  const { cluster, leader, follower, slow, kv, run, top } = await started();
  const other = cluster.client([leader.address]).kv;
  const watch = other.watch(JOBS);
  await run(watch.requestProgress());
  await run(kv.txn(puts()));
  const deletion = txnOf({ kind: 'deleteRange', range: JOBS, withPrevious: false });
  const { revision } = await run(kv.txn(txnOf({ kind: 'txn', txn: deletion })));
  const { leaseId } = await run(other.grantLease(600));
  await run(kv.txn(puts(leaseId)));
  await run(other.revokeLease(leaseId));
  const load = await top();
  t.same(
    load.members.map(({ name, state }) => `${name} ${state}`),
    ['r1 ok', 'r2 ok', 'r3 ok'],
  );
  t.match(load.prefixes[0], { prefix: '/jobs/', watches: 1 });
  t.match(load.deletes, [
    { member: leader.name, client: 'client2', range: `lease ${leaseId}`, keys: 50 },
    { member: follower.name, client: 'client1', range: '/jobs/*', keys: 50, revision },
  ]);
  t.notMatch(JSON.stringify(load), 'secret');
  t.same(slow, []);
  watch.close();
  await run(kv.txn(puts()));
  await cluster.simulator.runFor(20_000);
  await run(kv.list(JOBS, { limit: 1, selection: { sortBy: 'version', order: 'descending' } }));
  const row = follower.replica!.load.report().prefixes[0];
  t.match(row, { requests: 1, keysScanned: 50 }, 'a sorted list scans more than it returns');
  t.match((await top()).prefixes, [{ watches: 0 }]);
});

t.test('without a quorum, the log names the stage and top the missing members', async (t) => {
  const { cluster, follower, slow, kv, run, top } = await started();
  await run(kv.txn(puts()));
  for (const member of cluster.members) if (member !== follower) cluster.kill(member);
  await cluster.simulator.runFor(100);
  await run(Promise.allSettled([kv.get(JOBS.start), kv.optimisticPut(JOBS.start, JOBS.end, NEW)]));
  const line = (method: string) => slow.find((each) => each['method'] === method);
  t.ok(Number(line('get')?.['readIndexMs']) > 1_000, JSON.stringify(slow));
  t.ok(Number(line('optimisticPut')?.['electionMs']) > 1_000);
  const load = await top();
  t.same(load.members.map(({ state }) => state).sort(), ['ok', 'unreachable', 'unreachable']);
  t.match(load.prefixes[0], { prefix: '/jobs/', lastRejection: /no leader|timeout/ });
});

t.test('a live table outlasts its only endpoint', async (t) => {
  const { cluster, follower, top } = await started();
  await top();
  cluster.kill(follower);
  t.same((await top()).members.map(({ state }) => state).sort(), ['ok', 'ok', 'unreachable']);
});

t.test('another cluster at an advertised address does not get the password', async (t) => {
  const { cluster, leader, follower, access, top, run } = await started();
  const third = cluster.members.find((each) => each !== leader && each !== follower)!;
  const { kv: store, health } = third.replica!;
  const ids = { clusterId: '00000000000000c2', memberId: third.memberId };
  const { credentials } = cluster;
  const other = new KvServer({ store, health, ...ids, credentials, logger: nullLogger });
  const network = cluster.network.of(cluster.simulator.process('other'));
  await run(network.listen('other:1', (link) => other.accept(link)));
  const told = new Set<string>();
  const dial: Network['dial'] = (address, ...rest) => {
    const link = access.network.dial(address === third.address ? 'other:1' : address, ...rest);
    const send = link.send.bind(link);
    link.send = (frame) => {
      if (Buffer.from(frame).includes('hunter2')) told.add(address);
      return send(frame);
    };
    return link;
  };
  const tunnel = { dial, listen: access.network.listen.bind(access.network) };
  const login = { user: 'root', password: 'hunter2' };
  const { members } = await top({ ...access, network: withLogin(tunnel, login) });
  t.same([...told], [follower.address, leader.address]);
  t.match(
    members.find(({ name }) => name === third.name),
    { reason: 'it belongs to cluster 00000000000000c2' },
  );
});
