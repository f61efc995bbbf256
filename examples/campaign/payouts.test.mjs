import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCampaign } from 'keelson/testing';

const options = {
  cwd: import.meta.dirname,
  cluster: { apiservers: 0 },
  load: ({ store }) => store.put(`/orders/${randomUUID()}`, `order ${randomUUID()}`),
  check: async ({ store }) => {
    assert.equal((await store.count({ prefix: '/orders/' })).count, 0, 'An order is not paid');
    const paid = new Set();
    for await (const { value } of store.iterate({ prefix: '/payments/' })) {
      assert.ok(!paid.has(`${value}`), `${value} was paid twice`);
      paid.add(`${value}`);
    }
  },
};

test('a campaign finds a double payment, and the fix survives the same faults', async () => {
  using logs = mkdtempDisposableSync(join(tmpdir(), 'payouts-'));
  // This service recovers within a second or two, so a failing check need not wait long.
  const campaign = { ...options, seed: 'example', settleMs: 15_000, directory: logs.path };

  const error = await runCampaign({ ...campaign, command: ['node', 'payouts.mjs'] }).then(
    () => assert.fail('The bug was not found'),
    (error) => error,
  );
  console.log(error.message);
  const { replay } = error.result.failure;
  assert.match(error.message, /paid twice|repeated-write|write-without-lock/);

  await runCampaign({ ...campaign, command: ['node', 'payouts.mjs', 'fixed'], replay });
});
