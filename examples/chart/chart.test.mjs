import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { after, before, beforeEach, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startKeelson } from 'keelson/testing';

const CHART = fileURLToPath(new URL('shop', import.meta.url));
const WEB_PODS = { resource: 'pods', labelSelector: 'app=shop' };
const skip = spawnSync('helm', ['version']).error !== undefined && 'helm is not on PATH';

const database = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'database' },
  stringData: { url: 'postgres://db/shop' },
};

describe('the shop chart', { skip }, () => {
  let k;
  before(async () => (k = await startKeelson({ workloads: true, manifests: [database] })));
  beforeEach(() => k.reset());
  after(() => k.stop());

  const helm = (...args) =>
    promisify(execFile)('helm', ['--kubeconfig', k.kubeconfigPath, ...args]);
  const deploy = (...flags) => helm('upgrade', '--install', 'shop', CHART, ...flags);
  const waitsFor = (reason) => (pods) =>
    pods.some(({ status }) => status.containerStatuses?.[0].state.waiting?.reason === reason);

  test('a failed migration stops the upgrade before any Pod is replaced', async () => {
    await deploy('--wait');
    await k.pods.add({ match: { container: 'migrate' }, action: 'crash' });
    await assert.rejects(deploy('--set', 'image=example.com/shop:2.0'), /pre-upgrade hooks failed/);
    const images = (await k.list(WEB_PODS)).map((pod) => pod.spec.containers[0].image);
    assert.deepEqual(images, Array(3).fill('example.com/shop:1.0'));
  });

  test('a release that crashes takes no capacity away', async () => {
    await deploy('--wait');
    await k.pods.add({ match: { container: 'web', image: '*:2.0' }, action: 'crash' });
    await deploy('--set', 'image=example.com/shop:2.0');
    await k.clock.advance('11m');
    const { status } = await k.get({ resource: 'deployments', name: 'shop' });
    assert.ok(status.conditions.some(({ reason }) => reason === 'ProgressDeadlineExceeded'));
    assert.equal(status.availableReplicas, 3);
  });

  test('Pods wait for a missing Secret', async () => {
    await deploy('--set', 'databaseSecret=other');
    await k.waitFor(WEB_PODS, waitsFor('CreateContainerConfigError'));
    await k.apply({ ...database, metadata: { name: 'other' } });
    await k.waitFor({ resource: 'deployments', name: 'shop' }, (d) => d.status.readyReplicas === 3);
  });

  test('the report runs once a day', async () => {
    await deploy();
    await k.clock.advance('2d');
    const jobs = await k.list({ resource: 'jobs', labelSelector: 'task=report' });
    assert.deepEqual(
      jobs.map(({ status }) => status.succeeded),
      [1, 1],
    );
  });
});
