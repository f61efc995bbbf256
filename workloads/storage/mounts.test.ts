/** Which of its bound volumes a Pod waits for. */
import t from 'tap';
import { CSI_DRIVERS, isPodReady, NODES } from '../../apiserver/controllers';
import { SIMULATED_CONTROLLER_NAMES } from '..';
import { APP, startPodSimulation, type PodSimulation } from '../test-support/pods';
import { node, on, sized, using, shorthands } from './test-support';

let sim: PodSimulation;

t.before(async () => {
  sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
});

const { settled, claimOf, addClaim, addVolume, runOn, isReady, remove, change, lastEvent } =
  shorthands(() => sim);

t.test('volumes with one handle share the attachment of their disk', async (t) => {
  const csi = { driver: 'disks.example.com', volumeHandle: 'disk' };
  for (const name of ['alias-a', 'alias-b']) {
    await addVolume(name, '2Gi', { hostPath: undefined, csi, storageClassName: name });
    await addClaim(name, { storageClassName: name });
    t.ok(isPodReady(await runOn(1, `${name}-user`, name)), name);
  }
  await remove('alias-a-user');
  t.notOk(isPodReady(await runOn(2, 'alias-far', 'alias-a')), 'the other volume holds the disk');
  await remove('alias-b-user');
  t.ok(await isReady('alias-far'));
});

t.test('a claim that no container mounts blocks no Pod, and does not grow', async (t) => {
  const declare = (number: number, name: string, claim: string) =>
    sim.run(name, { volumes: using(claim).volumes, nodeName: node(number) });
  await addClaim('spare', { accessModes: ['ReadWriteOncePod'] });
  await declare(1, 'spare-first', 'spare');
  t.ok(isPodReady(await declare(2, 'spare-far', 'spare')));
  await change('spare', sized('3Gi'));
  t.same((await claimOf('spare'))?.status.capacity, { storage: '2Gi' });
  t.ok(isPodReady(await runOn(1, 'spare-user', 'spare')));
  t.same((await claimOf('spare'))?.status.capacity, { storage: '3Gi' });
});

t.test('a kubelet mounts no volume of another Node, or in the wrong mode', async (t) => {
  const nodeAffinity = { required: on('rack', 'near') };
  await addVolume('racked', '2Gi', { storageClassName: 'racked', nodeAffinity });
  await addClaim('racked', { storageClassName: 'racked' });
  t.notOk(isPodReady(await runOn(2, 'pinned', 'racked')));
  t.match(await lastEvent('pinned'), /^FailedMount: MountVolume.NodeAffinity check failed/);
  const metadata = { name: node(2), labels: { rack: 'near' } };
  await sim.client.patch(NODES, { metadata }, { metadata });
  t.ok(await isReady('pinned'));

  await addClaim('device', { volumeMode: 'Block' });
  const asDevice = (name: string) => ({
    ...using(name),
    containers: [{ ...APP, volumeDevices: [{ name, devicePath: '/dev/disk' }] }],
  });
  t.ok(isPodReady(await sim.run('as-device', asDevice('device'))));
  t.notOk(isPodReady(await sim.run('as-folder', using('device'))));
  t.match(await lastEvent('as-folder'), /volumeMode Block, but is specified in volumeMounts$/);
  await sim.run('no-device', asDevice('racked'));
  t.match(await lastEvent('no-device'), /Filesystem, but is specified in volumeDevices$/);
});

t.test(
  'Pods that run without an attachment, as earlier versions left them, carry on',
  async (t) => {
    const driver = { metadata: { name: 'late.example.com' }, spec: { attachRequired: false } };
    await sim.client.create(CSI_DRIVERS, driver);
    const csi = { driver: driver.metadata.name, volumeHandle: 'old' };
    await addVolume('old', '2Gi', { hostPath: undefined, csi, storageClassName: 'old' });
    await addClaim('old', { storageClassName: 'old' });
    for (const number of [1, 2]) await runOn(number, `old-${number}`, 'old');
    await settled(sim.client.delete(CSI_DRIVERS, driver));
    await runOn(3, 'old-3', 'old');
    t.same(await Promise.all(['old-1', 'old-2', 'old-3'].map(isReady)), [true, true, false]);
  },
);
