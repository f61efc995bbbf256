import t from 'tap';
import { planMembers, startMember } from '../runtime/replica/test-support/real-members';
import { clusterStatus } from './status';

const dataDir = t.testdir();

t.test('the other members name an endpoint that is down, even without a quorum', async (t) => {
  const members = await planMembers(2);
  const common = { dataDir, insecurePlaintext: true };
  await startMember(t, { ...common, name: 'm0', members });
  const status = await clusterStatus({ ...common, endpoints: members.map((it) => it.address) });
  t.match(status.responses, [{ reachable: true }, { reachable: false }]);
  t.equal(status.members.find(({ address }) => address === members[1]!.address)?.name, 'm1');
});
