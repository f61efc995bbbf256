import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startKeelson } from 'keelson/testing';

const local = (path) => fileURLToPath(new URL(path, import.meta.url));
const lacks = (program, ...args) =>
  spawnSync(program, args).status !== 0 && `${program} does not work here`;
const WAIT = { timeoutMs: 30_000 };
const ENDPOINTS = {
  resource: 'endpointslices',
  labelSelector: 'kubernetes.io/service-name=greeter',
};
const images = { 'example.com/greeter': [process.execPath, local('operator.mjs')] };

const greeting = (version, name, spec) => ({
  apiVersion: `example.com/${version}`,
  kind: 'Greeting',
  metadata: { name },
  spec,
});

// Without `imageLevel`, the level is `isolated` on Linux and `shared` on macOS.
for (const imageLevel of ['isolated', 'shared']) {
  const skip =
    lacks('helm', 'version') ||
    (imageLevel === 'isolated' && lacks('bwrap', '--unshare-all', '--ro-bind', '/', '/', 'true'));

  describe(`the chart and its operator, at the level ${imageLevel}`, { skip }, () => {
    let k;
    before(async () => {
      k = await startKeelson({ images, imageLevel, certManager: true });
      const install = ['install', 'greeter', local('chart'), '--wait', '--timeout=1m'];
      await promisify(execFile)('helm', ['--kubeconfig', k.kubeconfigPath, ...install]);
    });
    after(() => k?.stop());

    const reconciled = (name) =>
      k.waitFor({ resource: 'greetings', name }, ({ status }) => status !== undefined, WAIT);

    test('the webhooks convert, default and reject', async () => {
      await k.apply(greeting('v1', 'old', { who: 'Ada' }));
      assert.equal((await reconciled('old')).status.text, 'Hello, Ada!');
      await assert.rejects(k.apply(greeting('v2', 'empty', {})), /name a recipient/);
    });

    test('another replica takes over when the leader is deleted', async () => {
      await k.apply(greeting('v2', 'first', { recipient: 'Grace' }));
      const leader = (await reconciled('first')).status.writtenBy;
      await k.delete({ resource: 'pods', name: leader });
      const isLedByOther = ({ spec }) => spec.holderIdentity && spec.holderIdentity !== leader;
      const lease = await k.waitFor({ resource: 'leases', name: 'greeter' }, isLedByOther, WAIT);
      // At the shared level the successor has only just started, so its webhook may not be Ready.
      const isServing = ({ targetRef, conditions }) =>
        targetRef.name === lease.spec.holderIdentity && conditions.ready;
      await k.waitFor(ENDPOINTS, ([slice]) => slice.endpoints.some(isServing), WAIT);
      await k.apply(greeting('v2', 'second', { recipient: 'Edsger' }));
      assert.notEqual((await reconciled('second')).status.writtenBy, leader);
    });
  });
}
