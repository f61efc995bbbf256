/** Provisioning, binding, reclaiming, attachment and resizing, on one server. */
import t from 'tap';
import {
  conditionOf,
  CSI_DRIVERS,
  isPodReady,
  kindOf,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STORAGE_CLASSES,
  VOLUME_ATTACHMENTS,
  VOLUME_ATTRIBUTES_CLASSES,
} from '../../apiserver/controllers';
import { SIMULATED_CONTROLLER_NAMES } from '..';
import { startPodSimulation, type PodSimulation } from '../test-support/pods';
import { accessModes, HOST, named, node, on, sized, using, ZONE, shorthands } from './test-support';

let sim: PodSimulation;

t.before(async () => {
  sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
});

const {
  settled,
  claimOf,
  volumeOf,
  phaseOf,
  eventsOf,
  addClaim,
  addVolume,
  runOn,
  isReady,
  remove,
  change,
  lastEvent,
  addClass,
} = shorthands(() => sim);

t.test('the default class provisions, expands and deletes a volume', async (t) => {
  await addClaim('data');
  const volume = (await volumeOf('data')) ?? '';
  t.has(await claimOf('data'), {
    spec: { storageClassName: 'standard' },
    status: { phase: 'Bound', accessModes },
  });
  await settled(sim.client.patch(CLAIMS, named('data'), { spec: sized('5Gi') }));
  t.has((await claimOf('data'))?.status, {
    capacity: { storage: '2Gi' },
    conditions: [{ type: 'Unused' }, { type: 'FileSystemResizePending' }],
    allocatedResourceStatuses: { storage: 'NodeResizePending' },
  });
  await sim.run('user', using('data'));
  for (const storage of ['5Gi', '6Gi']) {
    await change('data', sized(storage));
    const capacity = { storage };
    const allocatedResources = { storage };
    const status = { phase: 'Bound', accessModes, capacity, allocatedResources };
    const { conditions = [], ...rest } = (await claimOf('data'))!.status;
    t.same(rest, status, 'a mounted file system grows');
    t.same(
      conditions.map(({ type }) => type),
      ['Unused'],
    );
  }
  await remove('user');
  t.has(await sim.client.get(VOLUMES, volume), {
    spec: { capacity: { storage: '6Gi' } },
    status: { phase: 'Bound' },
  });
  await settled(sim.client.delete(CLAIMS, named('data')));
  t.same([await sim.client.list(VOLUMES), await sim.client.list(VOLUME_ATTACHMENTS)], [[], []]);
});

t.test("claims bind to the smallest of a user's volumes that fits, one each", async (t) => {
  await addVolume('tiny', '1Gi');
  await addVolume('large', '9Gi', { persistentVolumeReclaimPolicy: 'Delete' });
  await addVolume('medium', '3Gi');
  await addVolume('block', '2Gi', { volumeMode: 'Block' });
  await addVolume('reserved', '2Gi', { claimRef: { namespace: 'default', name: 'mine' } });
  for (const name of ['a', 'b', 'c', 'mine']) await addClaim(name, { storageClassName: '' });
  t.same(await Promise.all(['a', 'b', 'c', 'mine'].map(volumeOf)), [
    'medium',
    'large',
    undefined,
    'reserved',
  ]);
  await addVolume('unfit', '1Gi');
  t.same(await eventsOf('c'), ['FailedBinding 1'], 'a waiting claim causes no more writes');
  await addVolume('late', '2Gi', { persistentVolumeReclaimPolicy: 'Recycle' });
  t.equal(await volumeOf('c'), 'late');

  for (const name of ['a', 'b', 'c']) await settled(sim.client.delete(CLAIMS, named(name)));
  t.same(await Promise.all(['medium', 'large', 'late'].map(phaseOf)), [
    'Released',
    'Failed',
    'Available',
  ]);
  await addClaim('wrong', { storageClassName: '', volumeName: 'tiny' });
  t.same(await eventsOf('wrong'), ['VolumeMismatch 1']);

  const reserved = { metadata: { name: 'reserved' } };
  await sim.client.delete(VOLUMES, reserved);
  await settled(sim.client.patch(VOLUMES, reserved, { metadata: { finalizers: null } }));
  t.equal((await claimOf('mine'))?.status.phase, 'Lost');
});

t.test(
  'WaitForFirstConsumer binds a volume of the Node, or provisions one in its zone',
  async (t) => {
    const storageClassName = 'delayed';
    await addClaim('here', { storageClassName });
    await addClass(storageClassName, { volumeBindingMode: 'WaitForFirstConsumer' });
    await addClaim('there', { storageClassName });
    const nodeAffinity = { required: on(HOST, node(1)) };
    await addVolume('local', '2Gi', { storageClassName, nodeAffinity });
    const metadata = { name: 'local', labels: { [ZONE]: 'zone-c' } };
    await sim.client.patch(VOLUMES, { metadata }, { metadata });
    await sim.run('nowhere', { ...using('here'), nodeSelector: { disk: 'none' } });
    t.same(await eventsOf('here'), [
      'ProvisioningFailed 1',
      'WaitForFirstConsumer 1',
      'WaitForPodScheduled 1',
    ]);
    await sim.run('second', { ...using('there'), nodeSelector: { [HOST]: node(2) } });
    await sim.run('first', { ...using('here'), nodeSelector: { [HOST]: node(1) } });
    t.equal(await volumeOf('here'), 'local');
    t.ok(await isReady('first'), 'a zone label counts only for later Pods');
    t.notOk((await claimOf('here'))?.metadata.annotations?.['volume.kubernetes.io/selected-node']);
    const volume = await sim.client.get(VOLUMES, (await volumeOf('there')) ?? '');
    t.same(volume?.spec.nodeAffinity, { required: on(ZONE, 'zone-b') });
  },
);

t.test("volumes take turns in their class's allowed zones", async (t) => {
  const matchLabelExpressions = [{ key: ZONE, values: ['zone-c', 'zone-b'] }];
  await addClass('zonal', { allowedTopologies: [{ matchLabelExpressions }] });
  const nodes = [];
  for (const name of ['zonal-0', 'zonal-1', 'zonal-2']) {
    await addClaim(name, { storageClassName: 'zonal' });
    nodes.push((await sim.run(`${name}-user`, using(name))).spec.nodeName);
  }
  t.same(nodes, [node(3), node(2), node(3)]);
});

t.test('Pods that are scheduled together never share the free volumes of a Node', async (t) => {
  const storageClassName = 'disks';
  const provisioner = 'kubernetes.io/no-provisioner';
  await addClass(storageClassName, { provisioner, volumeBindingMode: 'WaitForFirstConsumer' });
  const label = (disks: string) =>
    [1, 2].map((number) =>
      sim.client.patch(
        NODES,
        { metadata: { name: node(number) } },
        { metadata: { labels: { disks } } },
      ),
    );
  const preferred = [{ weight: 1, preference: { ...on(HOST, node(1)).nodeSelectorTerms[0] } }];
  const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } };
  const names = ['db0', 'db1', 'db2', 'db3'];
  for (const name of names) {
    const claims = [`${name}-data`, `${name}-wal`];
    const nodeAffinity = { required: on(HOST, node(name === 'db0' ? 1 : 2)) };
    for (const claim of claims) {
      await addVolume(`disk-${claim}`, '2Gi', { storageClassName, nodeAffinity });
      await addClaim(claim, { storageClassName });
    }
    await sim.run(name, { ...using(...claims), affinity, nodeSelector: { disks: 'yes' } });
  }
  await settled(Promise.all(label('yes')));
  for (const name of names) t.ok(await isReady(name), name);
  const writes = await sim.client.list(VOLUMES);
  t.equal(writes.filter(({ spec }) => spec.claimRef?.name?.startsWith('db')).length, 8);
});

t.test('a ReadWriteOnce volume is attached to one Node at a time', async (t) => {
  await addClaim('once');
  await runOn(1, 'holder', 'once');
  t.ok(isPodReady(await runOn(1, 'neighbour', 'once')));
  const waiting = await runOn(2, 'waiter', 'once');
  t.equal(waiting.status.containerStatuses?.[0]?.state?.waiting?.reason, 'ContainerCreating');
  t.match(conditionOf(waiting, 'PodReadyToStartContainers')?.message, /to Node keelson-node-1$/);
  await remove('holder');
  t.match(await sim.story('waiter'), [
    /^FailedAttachVolume: Multi-Attach error for volume "pvc-.*" .* pod\(s\) holder, neighbour$/,
  ]);
  t.notOk(await isReady('waiter'));
  await remove('neighbour');
  t.ok(await isReady('waiter'));
  t.match((await sim.story('waiter'))[1], /^SuccessfulAttachVolume: /);

  await runOn(3, 'heir', 'once');
  await sim.node(node(2), 'fail');
  await sim.advance(3_600_000);
  t.notOk(await isReady('heir'), 'an evicted Pod on a failed Node keeps its volume');
  await remove('waiter', 0);
  await sim.advance(359_000);
  t.notOk(await isReady('heir'), 'and the Node keeps it for six more minutes');
  await sim.advance(1_000);
  t.ok(await isReady('heir'));
  await sim.node(node(2), 'recover');

  await runOn(1, 'last', 'once');
  await sim.node(node(3), 'fail');
  const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
  await sim.client.patch(NODES, { metadata: { name: node(3) } }, { spec: { taints } });
  t.ok(await isReady('last'), 'unless it is out of service');
  await sim.client.patch(NODES, { metadata: { name: node(3) } }, { spec: { taints: null } });
  await sim.node(node(3), 'recover');
});

t.test('other access modes, and a driver that needs no attachment', async (t) => {
  await addClaim('refused', { accessModes: ['ReadWriteMany'] });
  t.match(await lastEvent('refused'), /^ProvisioningFailed: .*ReadWriteMany is not supported/);
  const shares = { metadata: { name: 'shares' }, provisioner: 'volumes.keelson.dev' };
  await sim.client.create(STORAGE_CLASSES, shares);
  await addClaim('many', { accessModes: ['ReadWriteMany'], storageClassName: 'shares' });
  const spec = { attachRequired: false };
  await sim.client.create(CSI_DRIVERS, { metadata: { name: 'files.example.com' }, spec });
  const csi = { driver: 'files.example.com', volumeHandle: 'share' };
  await addVolume('share', '2Gi', { hostPath: undefined, csi, storageClassName: 'files' });
  await addClaim('share', { storageClassName: 'files' });
  for (const claim of ['many', 'share']) {
    for (const number of [1, 2]) t.ok(isPodReady(await runOn(number, `${claim}${number}`, claim)));
  }
  await addClaim('alone', { accessModes: ['ReadWriteOncePod'] });
  await runOn(1, 'owner', 'alone');
  t.notOk(isPodReady(await runOn(1, 'intruder', 'alone')));
  t.match(await lastEvent('intruder'), /^FailedMount: .* already in use by another pod$/);
  await remove('owner');
  t.ok(await isReady('intruder'));
});

t.test('offline, block and foreign volumes expand in their own ways', async (t) => {
  const conditions = async (name: string) =>
    ((await claimOf(name))?.status.conditions ?? []).map(({ type }) => type);
  await addClass('offline', { allowVolumeExpansion: true, parameters: { expansion: 'offline' } });
  await addClaim('cold', { storageClassName: 'offline' });
  await sim.run('broker', using('cold'));
  await change('cold', sized('3Gi'));
  t.same(await conditions('cold'), ['Unused', 'Resizing']);
  t.match(await lastEvent('cold'), /^VolumeResizeFailed: /);
  await remove('broker');
  t.same(await conditions('cold'), ['Unused', 'FileSystemResizePending']);

  await addClaim('raw', { volumeMode: 'Block' });
  await change('raw', sized('3Gi'));
  t.same(
    [await conditions('raw'), (await claimOf('raw'))?.status.capacity],
    [['Unused'], { storage: '3Gi' }],
  );

  await addVolume('own', '2Gi', { storageClassName: 'offline' });
  await addClaim('own', { storageClassName: 'offline' });
  await change('own', sized('3Gi'));
  t.match(await lastEvent('own'), /^ExternalExpanding: /);
});

t.test('a claim waits for its data source', async (t) => {
  const source = (kind: string, apiGroup?: string) => ({
    dataSourceRef: { apiGroup, kind, name: 'origin' },
  });
  await addClaim('filled', source('Backup', 'example.com'));
  await addClaim('clone', source('PersistentVolumeClaim'));
  await addClaim('small', { ...source('PersistentVolumeClaim'), ...sized('1Gi') });
  await addClaim('restored', source('VolumeSnapshot', 'snapshot.storage.k8s.io'));
  t.match(await lastEvent('filled'), /Assuming an external populator/);
  t.match(await lastEvent('clone'), /^ProvisioningFailed: .* the claim does not exist$/);
  t.match(await lastEvent('restored'), /^ProvisioningFailed: .* the snapshot does not exist$/);
  await addClaim('origin');
  t.match(await lastEvent('small'), /larger than the requested size$/);

  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const group = 'snapshot.storage.k8s.io';
  const definition = {
    metadata: {
      name: `volumesnapshots.${group}`,
      annotations: { 'api-approved.kubernetes.io': 'unapproved' },
    },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind: 'VolumeSnapshot', plural: 'volumesnapshots' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  };
  const definitions = 'customresourcedefinitions';
  const kind = kindOf('apiextensions.k8s.io/v1', 'CustomResourceDefinition', definitions);
  await settled(sim.client.create(kind, definition));
  const snapshots = kindOf(`${group}/v1`, 'VolumeSnapshot', 'volumesnapshots');
  await settled(sim.client.create(snapshots, named('origin')));
  t.match(await lastEvent('restored'), /the snapshot is not ready/);
  await settled(sim.client.patch(snapshots, named('origin'), { status: { readyToUse: true } }));
  const volumes = await Promise.all(['filled', 'clone', 'small', 'restored'].map(volumeOf));
  t.same(volumes.map(Boolean), [false, true, false, true]);
});

t.test('a VolumeAttributesClass must exist, for a new claim and for a change', async (t) => {
  const addAttributes = (name: string, driverName = 'volumes.keelson.dev') => {
    const object = { metadata: { name }, driverName, parameters: { tier: name } };
    return settled(sim.client.create(VOLUME_ATTRIBUTES_CLASSES, object));
  };
  await addClaim('tuned', { volumeAttributesClassName: 'silver' });
  t.match(await lastEvent('tuned'), /^ProvisioningFailed: .* "silver" not found$/);
  await addAttributes('silver');
  await addAttributes('foreign', 'example.com');
  for (const name of ['foreign', 'gold']) {
    await change('tuned', { volumeAttributesClassName: name });
    t.has((await claimOf('tuned'))?.status, {
      currentVolumeAttributesClassName: 'silver',
      modifyVolumeStatus: { targetVolumeAttributesClassName: name, status: 'Pending' },
    });
  }
  await addAttributes('gold');
  const { status } = (await claimOf('tuned')) ?? {};
  t.same(
    [status?.currentVolumeAttributesClassName, status?.modifyVolumeStatus],
    ['gold', undefined],
  );
  const volume = await sim.client.get(VOLUMES, (await volumeOf('tuned')) ?? '');
  t.equal(volume?.spec.volumeAttributesClassName, 'gold');
});

t.test('an ephemeral volume lives as long as its Pod', async (t) => {
  const ephemeral = { volumeClaimTemplate: { spec: { accessModes, ...sized('1Gi') } } };
  const spec = { containers: [{ name: 'c', image: 'i' }], volumes: [{ name: 'tmp', ephemeral }] };
  await settled(sim.client.create(PODS, { ...named('pod'), spec }));
  t.equal((await claimOf('pod-tmp'))?.status.phase, 'Bound');
  await settled(sim.client.delete(PODS, named('pod')));
  t.equal(await claimOf('pod-tmp'), undefined);
});

t.test('the attacher ignores a driver until a volume or a CSIDriver names it', async (t) => {
  const attach = (name: string) => {
    const source = { persistentVolumeName: name };
    const spec = { attacher: name, nodeName: 'keelson-node-1', source };
    return settled(sim.client.create(VOLUME_ATTACHMENTS, { metadata: { name }, spec }));
  };
  const names = ['volume.test', 'driver.test'];
  const attached = () =>
    Promise.all(
      names.map(async (name) => (await sim.client.get(VOLUME_ATTACHMENTS, name))?.status.attached),
    );
  for (const name of names) await attach(name);
  t.same(await attached(), [false, false]);
  const spec = {
    accessModes,
    capacity: { storage: '1Gi' },
    csi: { driver: 'volume.test', volumeHandle: 'a' },
  };
  await settled(sim.client.create(VOLUMES, { metadata: { name: 'volume.test' }, spec }));
  t.same(await attached(), [true, false]);
  await settled(sim.client.create(CSI_DRIVERS, { metadata: { name: 'driver.test' }, spec: {} }));
  t.same(await attached(), [true, true]);
});

t.test('a claim that is older than the default class gets it', async (t) => {
  await sim.client.delete(STORAGE_CLASSES, { metadata: { name: 'standard' } });
  await addClaim('early', sized('20Gi'));
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  const metadata = { name: 'cloud', annotations };
  await settled(sim.client.create(STORAGE_CLASSES, { metadata, provisioner: 'example.com/disks' }));
  t.has(await claimOf('early'), {
    spec: { storageClassName: 'cloud' },
    status: { phase: 'Pending' },
  });
  t.same(await eventsOf('early'), ['FailedBinding 1', 'ExternalProvisioning 1']);
  t.same(sim.warnings, [], 'no write of any test was rejected');
});
