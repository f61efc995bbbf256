/** Which addresses Pods get. */
import t from 'tap';
import { NODES, type Lister, type Pod } from '../../apiserver/controllers';
import { addressRemedy } from '../findings/remedies';
import { startPodSimulation } from '../test-support/pods';
import { PodIps } from './addresses';

const NO_PODS = { index: () => () => [] } as unknown as Lister<Pod>;
const podOn = (nodeName: string, index = 0) =>
  ({ metadata: { name: `p${index}`, uid: `u${index}` }, spec: { nodeName } }) as Pod;

void t.test("a Node's podCIDR holds its Pods", async (t) => {
  const sim = await startPodSimulation(t);
  for (const index of [0, 1, 2]) {
    const nodeName = `keelson-node-${index + 1}`;
    const podCIDR = `198.18.${index}.0/24`;
    t.same((await sim.client.get(NODES, nodeName))?.spec, { podCIDR, podCIDRs: [podCIDR] });
    t.match((await sim.run(`p${index}`, { nodeName })).status.podIP, `198.18.${index}.`);
  }
});

void t.test('a freed address is used last, and a full or missing range stops no Pod', (t) => {
  const named = [{ name: 'a', labels: {}, taints: [], podCidr: '10.244.0.0/24' }];
  const ips = new PodIps(NO_PODS, { named });
  const freed = ips.reserve(podOn('a'));
  ips.release(podOn('a'));
  const all = Array.from({ length: 253 }, (_, index) => ips.reserve(podOn('a', index)));
  t.same(all.toSorted(), all.map((_, index) => `10.244.0.${index + 2}`).sort());
  t.equal(all.at(-1), freed);
  t.match(ips.reserve(podOn('a', 253)), /^198\.18\./);
  t.match(new PodIps(NO_PODS, {}).reserve(podOn('keelson-node-257')), /^198\.18\.(?!256)/);
  t.end();
});

void t.test('a finding names the reserved range only if a server rejected it', (t) => {
  t.match(addressRemedy(['FATAL: no pg_hba.conf entry for host "198.18.1.7"']), '198.18.0.0/16');
  t.notOk(addressRemedy(['FATAL: no pg_hba.conf entry for host "10.244.1.7"']));
  t.notOk(addressRemedy(['dial tcp 198.18.1.7:5432: connection refused']));
  t.end();
});
