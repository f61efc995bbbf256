/**
 * Goal: a full store is copied to a new member, saved and emptied by one delete, within the memory
 * cap, without an election and without a failed read (S9, S27).
 */
import { join } from 'node:path';
import t from 'tap';
import { keelson } from '../../launch/process-cluster';
import { FullCluster, skip, STEP_MS, VALUE_BYTES } from './full-cluster';

t.setTimeout(2 * STEP_MS);

t.test('a full store is copied, saved, and emptied by a prefix delete', { skip }, async (t) => {
  const full = await FullCluster.start(t);
  const { processes: cluster, store } = full;
  const keys = await full.capped('fill', () => full.fill());
  t.ok(keys * VALUE_BYTES > 0.95 * 2 ** 31, `${keys} keys`);
  const admin = async (...args: string[]) => {
    const { exitCode, stderr } = await keelson([...args, '--data-dir', cluster.dataDir], STEP_MS);
    t.equal(exitCode, 0, `${args[0]} ${args[1]} ${exitCode === 0 ? '' : stderr}`);
  };
  await full.capped('catch-up', async () => {
    await admin('member', 'add', 'replica-4');
    await full.until('the learner has the state', async () => {
      return (await cluster.status()).filter(({ revision }) => revision > 1).length === 4;
    });
  });
  await admin('member', 'remove', 'replica-4');
  const file = join(cluster.dataDir, 'backup');
  await full.capped('backup', () => admin('snapshot', 'save', file));
  await full.undisturbed(async () => {
    const { deleted } = await full.capped('delete', () => store.delete({ prefix: '/big/' }));
    t.equal(deleted, keys);
    await full.capped('backup after the delete', () => admin('snapshot', 'save', file));
    await full.capped('until writes resume', () => full.writable());
    await full.capped('until the space is back', () => full.reclaimed());
  });
});
