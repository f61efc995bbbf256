/**
 * Goal: a million keys are saved in etcd's format and restored within the memory cap, and the first
 * count is right. One delete then empties the full store, through leader kills (S9, S27).
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { whyUnusable } from '../../differential/etcd/etcd-oracle';
import { KEELSON } from '../../launch/process-cluster';
import { ResidentMemory } from '../commands/resident-memory';
import { CAP_MIB, FullCluster, noise, skip, STEP_MS } from './full-cluster';

const KEYS = 1_000_000;
const KEYS_PER_TXN = 100;
const options = { skip: whyUnusable('etcd') ?? skip };

t.setTimeout(2 * STEP_MS);

t.test('a restored store is emptied through leader kills', options, async (t) => {
  const source = await FullCluster.start(t, ['--replicas', '1', '--quota-bytes', '3GiB']);
  await source.capped('fill', async () => {
    for (let keys = 0; keys < KEYS; keys += KEYS_PER_TXN) {
      const success = Array.from({ length: KEYS_PER_TXN }, (_, i) => {
        return { kind: 'put', key: `/big/${KEYS + keys + i}`, value: noise(2_150) } as const;
      });
      await source.store.txn({ success });
    }
  });
  const { dataDir } = source.processes;
  const file = join(dataDir, 'backup');
  const restored = join(dataDir, 'restored');
  const { endpoints, ca, cert, key } = source.processes.upFile().etcd!;
  const flags = ['--endpoints', endpoints, '--cacert', ca, '--cert', cert, '--key', key];
  const save = ['--dial-timeout=60s', ...flags, 'snapshot', 'save', file];
  await source.capped('etcdctl snapshot save', () => promisify(execFile)('etcdctl', save));
  await source.processes.stop();

  const args = [KEELSON, 'snapshot', 'restore', file, '--data-dir', restored, '--replicas=3'];
  const child = spawn(process.execPath, args, { stdio: 'ignore' });
  const memory = new ResidentMemory(() => [child.pid!]);
  t.strictSame(await once(child, 'exit'), [0, null]);
  memory.stop();
  const { anonymous, resident } = memory.take();
  t.ok(anonymous < CAP_MIB, `restore: ${anonymous} MiB (${resident} resident)`);

  await t.test('on three replicas', async (t) => {
    const full = await FullCluster.start(t, [], restored);
    const { store, processes } = full;
    const count = async () => (await store.count({ prefix: '/big/' })).count;
    t.equal(await full.capped('first count', count), KEYS);
    await full.until('it is full', async () => (await store.status()).alarms.length > 0);
    const { deleted } = await full.capped('delete', () => store.delete({ prefix: '/big/' }));
    t.equal(deleted, KEYS);
    await full.capped('two kills, and until writes resume', async () => {
      for (let kills = 0; kills < 2; kills++) {
        await processes.wholeStatus();
        process.kill((await processes.leader()).pid, 'SIGKILL');
      }
      await full.writable();
    });
    t.equal(await count(), 0);
    await full.capped('until the space is back', () => full.reclaimed());
  });
});
