/** DaemonSets and StatefulSets. */
import t, { type Test } from 'tap';
import {
  CONTROLLER_REVISIONS,
  DAEMON_SETS,
  isPodReady,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PODS,
  STATEFUL_SETS,
} from '../../apiserver/controllers';
import { JsonNumber } from '../../apiserver/machinery/object';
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
      // Of two outdated Pods from the same second, the name decides which one stays.
      await apps.advance(1000);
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

const volumeClaimTemplates = [
  {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  },
];

async function stateful(t: Test, spec: object = {}) {
  const apps = await startApps(t);
  await apps.create(STATEFUL_SETS, {
    spec: {
      replicas: 3,
      serviceName: 'peers',
      selector: SELECTOR,
      template: templateOf('v1'),
      ...spec,
    },
  });
  return {
    ...apps,
    change: (spec: object) => apps.patch(STATEFUL_SETS, { spec } as never),
    /** `0:v1 1:v2`. */
    members: async () =>
      (await apps.list(PODS))
        .map((pod) => `${pod.metadata.name.slice(4)}:${imageOf(pod)}`)
        .join(' '),
    claims: async () => (await apps.list(CLAIMS)).map(({ metadata }) => metadata.name),
  };
}

t.test(
  'OrderedReady creates Pods with identity and claims, each after the one before',
  async (t) => {
    const apps = await stateful(t, {
      volumeClaimTemplates,
      minReadySeconds: 10,
      ordinals: { start: 5 },
      replicas: 2,
    });
    await apps.startPods();
    t.equal(await apps.members(), '5:v1');
    await apps.advance(10_000);
    await apps.startPods();
    const { status } = await apps.get(STATEFUL_SETS);
    t.match(status, { replicas: 2, readyReplicas: 2, availableReplicas: 1, currentReplicas: 2 });
    const pod = await apps.get(PODS, 'web-6');
    t.same(pod.metadata.labels, {
      app: 'web',
      'apps.kubernetes.io/pod-index': '6',
      'controller-revision-hash': status.updateRevision,
      'statefulset.kubernetes.io/pod-name': 'web-6',
    });
    t.match(pod.spec, {
      hostname: 'web-6',
      subdomain: 'peers',
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data-web-6' } }],
    });
    t.same((await apps.messages(STATEFUL_SETS)).slice(0, 2), [
      'SuccessfulCreate: create Claim data-web-5 Pod web-5 in StatefulSet web success',
      'SuccessfulCreate: create Pod web-5 in StatefulSet web successful',
    ]);
    await apps.advance(10_000);
    t.ok(await apps.staysStill(STATEFUL_SETS));
  },
);

t.test('OrderedReady scales down from the top, and not while another Pod is unready', async (t) => {
  const apps = await stateful(t);
  await apps.startPods();
  await apps.setReady('web-0', false);
  await apps.change({ replicas: 1 });
  t.equal(await apps.members(), '0:v1 1:v1 2:v1');
  await apps.patch(PODS, { metadata: { finalizers: ['example.com/hold'] } }, 'web-2');
  await apps.setReady('web-0');
  t.equal(await apps.members(), '0:v1 1:v1 2:v1');
  await apps.patch(PODS, { metadata: { finalizers: null } }, 'web-2');
  t.equal(await apps.members(), '0:v1');
});

t.test(
  'a StatefulSet updates one Pod at a time down to the partition, and rolls back',
  async (t) => {
    const apps = await stateful(t, { podManagementPolicy: 'Parallel', revisionHistoryLimit: 1 });
    const numbers = async () =>
      (await apps.list(CONTROLLER_REVISIONS)).map(({ revision }) => revision).sort();
    t.equal(await apps.members(), '0:v1 1:v1 2:v1');
    await apps.startPods();
    const first = (await apps.get(STATEFUL_SETS)).status.updateRevision;
    await apps.change({
      template: templateOf('v2'),
      updateStrategy: { rollingUpdate: { partition: 1 } },
    });
    t.equal(await apps.members(), '0:v1 1:v1 2:v2');
    await apps.startPods();
    await apps.patch(PODS, { status: { phase: 'Failed' } }, 'web-0', 'status');
    t.equal((await apps.get(PODS, 'web-0')).status.phase, 'Pending');
    t.equal(await apps.members(), '0:v1 1:v2 2:v2');
    t.match((await apps.get(STATEFUL_SETS)).status, {
      currentRevision: first,
      currentReplicas: 1,
      updatedReplicas: 2,
    });
    await apps.change({ template: templateOf('v1') });
    await apps.startPods();
    t.same(
      [await numbers(), (await apps.get(STATEFUL_SETS)).status.updateRevision],
      [[2, 3], first],
    );
    await apps.change({
      template: templateOf('v3'),
      updateStrategy: { rollingUpdate: { partition: 0 } },
    });
    await apps.startPods();
    const { status } = await apps.get(STATEFUL_SETS);
    t.same([await numbers(), status.currentRevision], [[3, 4], status.updateRevision]);
    const { data } = await apps.get(CONTROLLER_REVISIONS, status.updateRevision);
    t.match(
      JSON.stringify(data),
      /^{"spec":{"template":{"\$patch":"replace","metadata":{"labels".*"image":"v3","imagePullPolicy"/,
    );
  },
);

t.test('OrderedReady removes an unready Pod only if no other is unready', async (t) => {
  const apps = await stateful(t);
  await apps.startPods();
  for (const name of ['web-1', 'web-2']) await apps.setReady(name, false);
  await apps.change({ replicas: 1 });
  t.equal(await apps.members(), '0:v1 1:v1 2:v1');
  await apps.setReady('web-1');
  t.equal(await apps.members(), '0:v1');
});

t.test('scaling down does not complete a partitioned update', async (t) => {
  const apps = await stateful(t, { replicas: 4 });
  await apps.startPods();
  const first = (await apps.get(STATEFUL_SETS)).status.currentRevision;
  await apps.change({
    template: templateOf('v2'),
    updateStrategy: { rollingUpdate: { partition: 1 } },
  });
  await apps.startPods();
  await apps.change({ replicas: 2 });
  t.equal((await apps.get(STATEFUL_SETS)).status.currentRevision, first);
  await apps.remove(PODS, 'web-0');
  t.equal(await apps.members(), '0:v1 1:v2');
});

t.test('an unusual template has one revision too', async (t) => {
  const terminationGracePeriodSeconds = new JsonNumber('9223372036854775807');
  const { metadata, spec } = templateOf('v1', { terminationGracePeriodSeconds });
  const template = { metadata: { ...metadata, creationTimestamp: '2020-01-01T00:00:00Z' }, spec };
  const apps = await stateful(t, { template });
  await apps.startPods();
  t.equal((await apps.list(CONTROLLER_REVISIONS)).length, 1);
});

t.test('OnDelete updates only the Pods of a StatefulSet that are deleted', async (t) => {
  const apps = await stateful(t, { updateStrategy: { type: 'OnDelete' } });
  await apps.startPods();
  await apps.change({ template: templateOf('v2') });
  await apps.remove(PODS, 'web-1');
  t.equal(await apps.members(), '0:v1 1:v2 2:v1');
});

for (const [whenScaled, whenDeleted, scaled, deleted] of [
  ['Retain', 'Retain', 2, 2],
  ['Delete', 'Retain', 1, 1],
  ['Retain', 'Delete', 2, 0],
  ['Delete', 'Delete', 1, 0],
] as const) {
  t.test(`claims follow whenScaled ${whenScaled} and whenDeleted ${whenDeleted}`, async (t) => {
    const apps = await stateful(t, { volumeClaimTemplates, replicas: 2 });
    await apps.startPods();
    await apps.change({ persistentVolumeClaimRetentionPolicy: { whenScaled, whenDeleted } });
    await apps.remove(PODS, 'web-1');
    await apps.startPods();
    t.same(await apps.claims(), ['data-web-0', 'data-web-1']);
    await apps.change({ replicas: 1 });
    t.equal((await apps.claims()).length, scaled);
    await apps.remove(STATEFUL_SETS);
    t.equal((await apps.claims()).length, deleted);
  });
}

t.test('a Pod waits for its deleted claim to disappear', async (t) => {
  const apps = await stateful(t, { volumeClaimTemplates, replicas: 1 });
  await apps.patch(CLAIMS, { metadata: { finalizers: ['example.com/hold'] } }, 'data-web-0');
  await apps.remove(CLAIMS, 'data-web-0');
  await apps.remove(PODS, 'web-0');
  t.equal(await apps.members(), '');
  t.match(
    (await apps.messages(STATEFUL_SETS)).at(-1),
    /^FailedCreate: .* pvc data-web-0 is being deleted$/,
  );
  await apps.patch(CLAIMS, { metadata: { finalizers: null } }, 'data-web-0');
  t.same([await apps.members(), await apps.claims()], ['0:v1', ['data-web-0']]);
});

for (const podManagementPolicy of ['OrderedReady', 'Parallel']) {
  t.test(`an adopted Pod that lacks a claim stops the set, ${podManagementPolicy}`, async (t) => {
    const apps = await stateful(t, { podManagementPolicy, replicas: 2 });
    await apps.startPods();
    const { spec } = await apps.get(STATEFUL_SETS);
    await apps.remove(STATEFUL_SETS, 'web', { propagationPolicy: 'Orphan' });
    await apps.create(STATEFUL_SETS, {
      spec: { ...spec, volumeClaimTemplates, template: templateOf('v2') },
    });
    t.same([await apps.members(), await apps.claims()], ['0:v1 1:v1', ['data-web-0']]);
    t.match((await apps.messages(STATEFUL_SETS)).at(-1), /^FailedUpdate: .* may not change fields/);
    await apps.remove(PODS, 'web-1');
    t.equal(await apps.members(), '0:v1', 'later ordinals are not reached');
    await apps.remove(PODS, 'web-0');
    await apps.startPods();
    t.equal(await apps.members(), '0:v2 1:v2');
  });
}

t.test('OrderedReady creates no Pod above one that it cannot update', async (t) => {
  const apps = await stateful(t, { replicas: 2 });
  await apps.startPods();
  const { spec } = await apps.get(STATEFUL_SETS);
  await apps.remove(STATEFUL_SETS, 'web', { propagationPolicy: 'Orphan' });
  await apps.remove(PODS, 'web-0');
  await apps.create(STATEFUL_SETS, { spec: { ...spec, volumeClaimTemplates, replicas: 3 } });
  await apps.startPods();
  t.equal(await apps.members(), '0:v1 1:v1');
});

t.test('a StatefulSet that is being deleted reports its Pods, and creates none', async (t) => {
  const apps = await stateful(t, { podManagementPolicy: 'Parallel' });
  await apps.patch(PODS, { metadata: { finalizers: ['example.com/hold'] } }, 'web-1');
  await apps.remove(STATEFUL_SETS, 'web', { propagationPolicy: 'Foreground' });
  t.equal((await apps.get(STATEFUL_SETS)).status.replicas, 1);
  t.same([await apps.members(), await apps.list(CONTROLLER_REVISIONS)], ['1:v1', []]);
});

t.test('a StatefulSet of two billion replicas fails at once', async (t) => {
  const apps = await stateful(t, { replicas: 2e9, podManagementPolicy: 'Parallel' });
  t.match(await apps.messages(STATEFUL_SETS), [/^FailedCreate: .* at most 20000 Pods/]);
  t.equal(await apps.members(), '');
});

t.test('a StatefulSet that has orphaned its Pods keeps its last status', async (t) => {
  const apps = await stateful(t);
  await apps.startPods();
  const { status } = await apps.get(STATEFUL_SETS);
  await apps.patch(STATEFUL_SETS, { metadata: { finalizers: ['example.com/hold'] } });
  await apps.remove(STATEFUL_SETS, 'web', { propagationPolicy: 'Orphan' });
  t.notOk((await apps.list(PODS)).some(({ metadata }) => metadata.ownerReferences?.length));
  t.ok(status.replicas > 0);
  await apps.patch(STATEFUL_SETS, { spec: { replicas: 7 } });
  t.strictSame((await apps.get(STATEFUL_SETS)).status, { ...status, observedGeneration: 2 });
});
