import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster, startKeelson } from 'keelson/testing';
import { SECRETS, startSecretCache } from './secret-cache.mjs';

async function createSecret(server, name) {
  const body = JSON.stringify({ metadata: { name } });
  const response = await server.fetch(SECRETS, { method: 'POST', body });
  assert.equal(response.status, 201, await response.text());
}

test('after a 410, the informer finds the changes that it missed', async (t) => {
  const k = await startKeelson();
  t.after(() => k.stop());
  await createSecret(k, 'old');
  const cache = await startSecretCache(k.kubeconfig);
  t.after(() => cache.stop());

  const match = { verb: 'watch', resource: 'secrets' };
  const silence = await k.faults.add({ match, action: 'watch-silence', times: 1 });
  await silence.waitUntilFired();
  await k.fetch(`${SECRETS}/old`, { method: 'DELETE' });
  await createSecret(k, 'new');
  assert.deepEqual(cache.names(), ['old']);

  await k.faults.add({ match, action: 'watch-expire' });
  await cache.waitUntilItHas('new');
  assert.deepEqual(cache.names(), ['new']);
  assert.equal((await k.requests({ verb: 'list', resource: 'secrets' })).length, 2);
});

test('the informer misses nothing when the leader is killed', async (t) => {
  const cluster = await startCluster({ replicas: 3 });
  t.after(() => cluster.stop());
  const cache = await startSecretCache(cluster.kubeconfig);
  t.after(() => cache.stop());

  await createSecret(cluster, 'before');
  const leader = await cluster.leader();
  await cluster.kill(leader);
  assert.notEqual(await cluster.leader(), leader);
  await createSecret(cluster, 'after');

  await cache.waitUntilItHas('after');
  assert.deepEqual(cache.names(), ['before', 'after']);
});
