/**
 * Goal: in a store at 80 % of its quota, large commands stay within the memory cap or are rejected.
 * They raise no alarm, fail no read and cause no election (S9, S27).
 */
import t from 'tap';
import { FullCluster, noise, skip, STEP_MS, VALUE_BYTES } from './full-cluster';

t.setTimeout(2 * STEP_MS);

t.test('large transactions, revocations and compactions raise no alarm', { skip }, async (t) => {
  // On a slow disk, the watch's reading outlasts the default history.
  const full = await FullCluster.start(t, ['--auto-compaction-retention=1h']);
  const { store } = full;
  const { leaseId } = await store.grantLease(3_600);
  const large = Array.from({ length: 128 }, (_, i) => `/large/${i}`);
  await full.capped('fill', async () => {
    await full.fill(15_000, leaseId);
    for (const key of large) await store.put(key, noise(1_500_000));
  });
  const { revision: filled } = await store.put('/small', '1');
  const overwrite = large.map((key) => ({ kind: 'put', key, value: '' }) as const);
  const tooLarge = { code: 'STORE_TOO_LARGE', outcome: 'none', message: /Split it/ };
  await full.undisturbed(async () => {
    await full.capped('rejections', async () => {
      await t.rejects(store.txn({ success: overwrite }), tooLarge);
      await t.rejects(store.delete({ prefix: '/big/' }, { withPrevious: true }), tooLarge);
    });
    await full.capped('transactions', async () => {
      await store.txn({ success: overwrite.slice(0, 40) });
      await store.txn({ success: large.map((key) => ({ kind: 'deleteRange', range: { key } })) });
    });
    const watch = store.watch({ prefix: '/big/' }, { startRevision: filled, fragments: true });
    await full.capped('revocation', () => store.revokeLease(leaseId));
    t.equal((await store.count({ prefix: '/big/' })).count, 0);
    t.ok((await store.get('/big/14999', { revision: filled })).keyValue, 'the history is kept');
    await full.capped('its events, with previous values', async () => {
      let bytes = 0;
      for await (const batch of watch) {
        if (batch.kind !== 'events') continue;
        for (const { previous } of batch.events) bytes += previous!.value.length;
        if (batch.more !== true) break;
      }
      t.equal(bytes, 15_000 * VALUE_BYTES);
    });
    const { revision } = await store.put('/small', '2');
    await store.compact(revision);
    await full.capped('compaction', () => full.reclaimed());
  });
});
