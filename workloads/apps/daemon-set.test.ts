import t, { type Test } from 'tap';
import {
  CONTROLLER_REVISIONS,
  DAEMON_SETS,
  isPodReady,
  NODES,
  PODS,
} from '../../apiserver/controllers';
import { targetNodeOf } from './daemon-set/placement';
import { imageOf, SELECTOR, startApps, templateOf } from './test-support';

async function daemon(t: Test, spec: object = {}) {
  const apps = await startApps(t);
  for (const name of ['a', 'b', 'c'])
    await apps.create(NODES, { metadata: { name, labels: { role: 'worker' } } });
  const changeNode = async (name: string, body: object) => {
    await apps.client.patch(NODES, { metadata: { name } }, body as never);
    await apps.idle();
  };
  for (const name of ['a', 'b', 'c']) await changeNode(name, { spec: { taints: null } });
  await apps.create(DAEMON_SETS, {
    spec: { selector: SELECTOR, template: templateOf('v1'), ...spec },
  });
  await apps.startPods();
  return {
    ...apps,
    changeNode,
    change: (spec: object) => apps.patch(DAEMON_SETS, { spec } as never),
    /** `a:v1 b:v2`. */
    daemons: async () =>
      (await apps.list(PODS))
        .map((pod) => `${targetNodeOf(pod)!}:${imageOf(pod)}`)
        .sort()
        .join(' '),
    on: async (node: string) =>
      (await apps.list(PODS)).find((pod) => targetNodeOf(pod) === node)!.metadata,
  };
}

t.test('a DaemonSet follows the labels and taints of Nodes', async (t) => {
  const apps = await daemon(t, {
    template: templateOf('v1', { nodeSelector: { role: 'worker' } }),
  });
  const taint = (key: string, effect: string) => ({ spec: { taints: [{ key, effect }] } });
  t.match((await apps.get(DAEMON_SETS)).status, {
    desiredNumberScheduled: 3,
    numberAvailable: 3,
    updatedNumberScheduled: 3,
  });
  t.ok(await apps.staysStill(DAEMON_SETS));
  await apps.changeNode('a', taint('node.kubernetes.io/unreachable', 'NoExecute'));
  await apps.changeNode('b', taint('reserved', 'NoSchedule'));
  await apps.changeNode('c', { metadata: { labels: { role: 'other' } } });
  t.equal(await apps.daemons(), 'a:v1 b:v1');
  t.match((await apps.get(DAEMON_SETS)).status, {
    desiredNumberScheduled: 1,
    numberMisscheduled: 1,
  });
  await apps.changeNode('b', taint('reserved', 'NoExecute'));
  await apps.changeNode('c', { metadata: { labels: { role: 'worker' } } });
  await apps.client.delete(NODES, { metadata: { name: 'a' } });
  await apps.idle();
  t.equal(await apps.daemons(), 'c:v1');
});

for (const [maxSurge, maxUnavailable, most, fewest] of [
  [0, 1, 3, 2],
  [0, '50%', 3, 1],
  [1, 0, 4, 3],
] as const) {
  t.test(
    `a DaemonSet with surge ${maxSurge} and unavailability ${maxUnavailable} uses and keeps its bounds`,
    async (t) => {
      const apps = await daemon(t, {
        revisionHistoryLimit: 1,
        updateStrategy: { rollingUpdate: { maxSurge, maxUnavailable } },
      });
      await apps.change({ template: templateOf('broken') });
      const stuck = await apps.startPods();
      await apps.change({ template: templateOf('v2') });
      const steps = [...stuck, ...(await apps.startPods())];
      t.equal(Math.max(...steps.map((pods) => pods.length)), most);
      t.equal(Math.min(...steps.map((pods) => pods.filter(isPodReady).length)), fewest);
      t.equal(await apps.daemons(), 'a:v2 b:v2 c:v2');
      t.same(
        (await apps.list(CONTROLLER_REVISIONS)).map(({ revision }) => revision).sort(),
        [1, 3],
        'the first revision was still in use when the limit was exceeded',
      );
    },
  );
}

t.test('a DaemonSet with OnDelete replaces only failed Pods, with growing delays', async (t) => {
  const apps = await daemon(t, { updateStrategy: { type: 'OnDelete' } });
  await apps.change({ template: templateOf('v2') });
  for (const delayMs of [0, 1000, 2000]) {
    const { name } = await apps.on('b');
    await apps.patch(PODS, { status: { phase: 'Failed' } }, name, 'status');
    if (delayMs > 0) {
      await apps.advance(delayMs - 1);
      t.equal((await apps.on('b')).name, name);
      await apps.advance(1);
    }
    t.not((await apps.on('b')).name, name);
  }
  t.equal(await apps.daemons(), 'a:v1 b:v2 c:v1');
  t.ok((await apps.messages(DAEMON_SETS)).some((text) => text.startsWith('FailedDaemonPod: ')));
});
