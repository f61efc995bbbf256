/** Provisioning, binding, reclaiming and expansion, on one server. */
import t from 'tap';
import {
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STORAGE_CLASSES,
  type PersistentVolumeClaimSpec,
  type PersistentVolumeSpec,
} from '../../apiserver/controllers';
import { startSimulation, type Simulation } from '../test-support';

const accessModes = ['ReadWriteOnce' as const];
const sized = (storage: string) => ({ resources: { requests: { storage } } });
const named = (name: string) => ({ metadata: { namespace: 'default', name } });

let sim: Simulation;

t.before(async () => {
  const controllers = ['storage-class', 'volume-binder', 'volume-provisioner', 'ephemeral-volume'];
  sim = await startSimulation(t, { controllers });
});

async function settled<T>(write: Promise<T>) {
  await write;
  await sim.idle();
}

const claimOf = (name: string) => sim.client.get(CLAIMS, `default/${name}`);
const volumeOf = async (name: string) => (await claimOf(name))?.spec.volumeName;
const phaseOf = async (name: string) => (await sim.client.get(VOLUMES, name))?.status.phase;
const eventsOf = async (name: string) =>
  (await sim.events(named(name))).map(({ reason, count }) => `${reason} ${count}`);

const addClaim = (name: string, spec: PersistentVolumeClaimSpec = {}) =>
  settled(
    sim.client.create(CLAIMS, { ...named(name), spec: { accessModes, ...sized('2Gi'), ...spec } }),
  );

function addVolume(name: string, storage: string, more: PersistentVolumeSpec = {}) {
  const spec = { accessModes, capacity: { storage }, hostPath: { path: '/data' }, ...more };
  return settled(sim.client.create(VOLUMES, { metadata: { name }, spec }));
}

t.test('the default class provisions, expands and deletes a volume', async (t) => {
  await addClaim('data');
  const volume = (await volumeOf('data')) ?? '';
  t.has(await claimOf('data'), {
    spec: { storageClassName: 'standard' },
    status: { phase: 'Bound', accessModes },
  });
  await settled(sim.client.patch(CLAIMS, named('data'), { spec: sized('5Gi') }));
  t.same((await claimOf('data'))?.status.capacity, { storage: '5Gi' });
  t.has(await sim.client.get(VOLUMES, volume), {
    spec: { capacity: { storage: '5Gi' } },
    status: { phase: 'Bound' },
  });
  await settled(sim.client.delete(CLAIMS, named('data')));
  t.same(await sim.client.list(VOLUMES), []);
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

t.test('WaitForFirstConsumer binds a volume of the selected Node, or provisions one', async (t) => {
  const storageClassName = 'delayed';
  await addClaim('here', { storageClassName });
  await sim.client.create(STORAGE_CLASSES, {
    metadata: { name: storageClassName },
    provisioner: 'volumes.keelson.dev',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  await addClaim('there', { storageClassName });
  const matchExpressions = [{ key: 'place', operator: 'In' as const, values: ['here'] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  await addVolume('local', '2Gi', { storageClassName, nodeAffinity });
  t.same(await eventsOf('here'), ['ProvisioningFailed 1', 'WaitForFirstConsumer 1']);
  for (const name of ['there', 'here']) {
    await settled(sim.client.create(NODES, { metadata: { name, labels: { place: name } } }));
    const annotations = { 'volume.kubernetes.io/selected-node': name };
    await settled(sim.client.patch(CLAIMS, named(name), { metadata: { annotations } }));
  }
  t.match([await volumeOf('here'), await volumeOf('there')], ['local', /^pvc-/]);
});

t.test('an ephemeral volume lives as long as its Pod', async (t) => {
  const ephemeral = { volumeClaimTemplate: { spec: { accessModes, ...sized('1Gi') } } };
  const spec = { containers: [{ name: 'c', image: 'i' }], volumes: [{ name: 'tmp', ephemeral }] };
  await settled(sim.client.create(PODS, { ...named('pod'), spec }));
  t.equal((await claimOf('pod-tmp'))?.status.phase, 'Bound');
  await settled(sim.client.delete(PODS, named('pod')));
  t.equal(await claimOf('pod-tmp'), undefined);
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
