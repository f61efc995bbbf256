/** The name under which commands show a member that etcd's API has added. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { pollUntil } from '../base/test-support/wait';
import { RAFT_PROFILES } from '../raft';
import { Cluster } from '../store/etcd/proto';
import { openStoreAccess } from '../setup/connect/store-access';
import { startEtcdMember } from '../runtime/etcd/member/start-member';
import type { StoreOptions } from '../setup/settings/options';
import { etcdCaller, planMembers } from '../runtime/replica/test-support/real-members';
import { clusterStatus } from './status';
import { transferLeadership } from './transfer';
import { storeUsage } from './usage/usage';

const root = t.testdir();
const dataDir = join(root, 'm0');

async function statuses(options: StoreOptions) {
  const { responses } = await clusterStatus(options);
  return responses.flatMap((each) => (each.reachable ? each.status : []));
}

/** Starts the last of the members at `urls`, and returns its endpoint once it has the role. */
async function start(t: Test, urls: string[], role: string): Promise<string> {
  const name = `m${urls.length - 1}`;
  const url = urls.at(-1)!;
  const bootstrap = {
    name,
    dataDir: join(root, name),
    initialCluster: urls.map((each, i) => `m${i}=${each}`).join(),
    initialAdvertisePeerUrls: url,
    isExisting: urls.length > 1,
    discovery: [],
  };
  const ports = { peer: { listenUrls: [url] }, client: { listenUrls: ['http://127.0.0.1:0'] } };
  const member = await startEtcdMember(
    { bootstrap, ports, tuning: { raft: RAFT_PROFILES.default } },
    { clock: new RealClock(), random: systemRandom().random, logger: nullLogger },
  );
  t.teardown(() => member.close());
  const { host } = new URL(member.clientUrls![0]!);
  const own = { dataDir, endpoints: [host], insecurePlaintext: true };
  await pollUntil(async () => (await statuses(own))[0]?.role === role, `${name} is a ${role}`);
  return host;
}

t.test('status, du and a transfer know an added member by its name', async (t) => {
  const urls = (await planMembers(2)).map(({ address }) => `http://${address}`);
  const first = await start(t, urls.slice(0, 1), 'leader');
  await etcdCaller(t, first).ask(Cluster.memberAdd, { peerUrls: urls.slice(1) });
  const second = await start(t, urls, 'follower');
  await etcdCaller(t, second).ask(Cluster.memberList, { linearizable: true });
  const remote = { dataDir, endpoints: [first, second], insecurePlaintext: true };
  for (const options of [{ dataDir }, remote]) {
    t.same((await statuses(options)).map(({ name }) => name).sort(), ['m0', 'm1']);
  }
  const usage = await storeUsage(openStoreAccess({ ...remote, endpoints: [second] }));
  t.equal(usage.member?.name, 'm1');
  const [, added] = await statuses(remote);
  for (const to of ['m1', `member-${added!.memberId}`]) {
    t.equal((await transferLeadership({ ...remote, to })).to, 'm1');
  }
});
