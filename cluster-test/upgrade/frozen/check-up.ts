/**
 * Further checks of `keelson up`. Its Kubernetes objects, also those that are invalid today, must
 * be served, updated and deleted, in the directory and after a restore.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { LATEST_KUBERNETES_VERSION } from '../../../apiserver/features';
import type { Kubectl } from '../../launch/kubectl';
import { KEELSON, ProcessCluster } from '../../launch/process-cluster';
import { outputOf } from '../command';
import type { Opening } from './forms/form';
import { manifestsIn, readObjects, recordedObjectsIn } from './forms/objects';
import { checkBackupsWithUsers } from './test-form';

/** The recorded objects are served, and can be updated and deleted. */
export async function expectObjects(t: Test, kubectl: Kubectl, folder: string): Promise<void> {
  const files = ['-f', manifestsIn(folder)];
  const recorded = readFileSync(recordedObjectsIn(folder), 'utf8');
  t.equal(await readObjects(kubectl, folder), recorded, 'the objects are served');
  t.equal(await kubectl.ok(['get', 'widget/w', '-ojsonpath={.size}']), '3');
  await kubectl.ok(['label', ...files, 'upgraded=true']);
  t.equal(await readObjects(kubectl, folder), recorded, 'a label changes no generation');
  await kubectl.ok(['delete', ...files]);
  t.equal(await kubectl.ok(['get', ...files, '--ignore-not-found']), '', 'they can be deleted');
}

async function checkObjects(t: Test, folder: string, dataDir: string): Promise<void> {
  const cluster = await ProcessCluster.start([], { dataDir });
  await expectObjects(t, cluster.kubectl(), folder).finally(() => cluster.stop());
}

/** A cluster keeps its Kubernetes version, and has all its objects after a move to the latest. */
async function checkMovingUp(t: Test, folder: string, dataDir: string): Promise<void> {
  const cluster = await ProcessCluster.start([], { dataDir });
  const version = () => cluster.kubectl().ok(['get', '--raw=/version']);
  try {
    t.match(await version(), 'v1.36.0');
    await cluster.stop();
    await cluster.up(['--kubernetes-version=latest']);
    t.match(await version(), `v${LATEST_KUBERNETES_VERSION}.0`);
    await expectObjects(t, cluster.kubectl(), folder);
  } finally {
    await cluster.stop();
  }
}

/** A directory of 0.9.0 has no settings and no ports. It must keep those of its next start. */
async function checkRemembering(t: Test, { folder }: Opening): Promise<void> {
  const dataDir = join(folder, 'data');
  const cluster = await ProcessCluster.start(['--quota-bytes=1GiB'], { dataDir });
  const ports = () =>
    cluster.upFile().processes.map(({ addresses, metrics }) => [addresses, metrics]);
  try {
    const before = ports();
    await cluster.stop();
    await cluster.up();
    t.match(cluster.output, `--quota-bytes=${2 ** 30}`, 'a setting is remembered');
    t.strictSame(ports(), before, 'the ports stay');
  } finally {
    await cluster.stop();
  }
}

/** Verifies the members, and checks the objects and backups of a cluster that was stopped. */
export async function checkUp(t: Test, opening: Opening): Promise<void> {
  const { folder, ending } = opening;
  await t.resolves(outputOf(KEELSON, 'verify', join(folder, 'data')), 'the members verify');
  if (ending !== 'stopped') return;
  if (opening.release === '0.9.0') await checkRemembering(t, opening);
  await checkObjects(t, folder, join(folder, 'data'));
  await checkBackupsWithUsers(t, opening);

  const restored = join(folder, 'restored');
  const backup = join(folder, 'backups', 'keelson');
  await outputOf(KEELSON, 'snapshot', 'restore', backup, `--data-dir=${restored}`, '--replicas=1');
  await (opening.release === '0.10.0' ? checkMovingUp : checkObjects)(t, folder, restored);
}
