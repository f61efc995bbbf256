/**
 * Goal: a full store is copied to a new member, saved, restored and emptied by one delete, within
 * the memory cap, without an election and without a failed read (S9, S27).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { KEELSON, keelson } from '../process-cluster';
import { ResidentMemory } from '../resident-memory';
import { CAP_MIB, FullCluster, skip, STEP_MS, VALUE_BYTES } from './full-cluster';

t.setTimeout(2 * STEP_MS);

t.test('a full store is copied, restored, and emptied by a prefix delete', { skip }, async (t) => {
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
  const [file, restored] = [join(cluster.dataDir, 'backup'), join(cluster.dataDir, 'restored')];
  await full.capped('backup', () => admin('snapshot', 'save', file));
  await full.undisturbed(async () => {
    const { deleted } = await full.capped('delete', () => store.delete({ prefix: '/big/' }));
    t.equal(deleted, keys);
    await full.capped('until writes resume', () => full.writable());
    await full.capped('until the space is back', () => full.reclaimed());
  });
  await cluster.stop();
  await restore(t, file, restored);
  await t.test('the restored store is emptied through leader kills', { skip }, async (t) => {
    const next = await FullCluster.start(t, ['--quota-bytes', '1900MiB'], restored);
    const { count } = await next.capped('first count', () => next.store.count({ prefix: '/big/' }));
    t.equal(count, keys);
    await next.until('it is full', async () => (await next.store.status()).alarms.length > 0);
    await next.capped('delete, two kills, and until writes resume', async () => {
      await next.store.delete({ prefix: '/big/' });
      for (let kills = 0; kills < 2; kills++) {
        await next.processes.wholeStatus();
        process.kill((await next.processes.leader()).pid, 'SIGKILL');
      }
      await next.writable();
    });
    await next.capped('until the space is back', () => next.reclaimed());
    t.equal((await next.store.count({ prefix: '/big/' })).count, 0);
  });
});

async function restore(t: Test, file: string, dataDir: string): Promise<void> {
  const args = [KEELSON, 'snapshot', 'restore', file, '--data-dir', dataDir];
  const child = spawn(process.execPath, args, { stdio: 'ignore' });
  const memory = new ResidentMemory(() => [child.pid!]);
  t.strictSame(await once(child, 'exit'), [0, null]);
  memory.stop();
  const { anonymous, resident } = memory.take();
  t.ok(anonymous < CAP_MIB, `restore: ${anonymous} MiB (${resident} resident)`);
  rmSync(file);
}
