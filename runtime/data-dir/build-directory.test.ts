import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { buildDirectory, buildingPath } from './build-directory';

const restore = (root: string): Promise<void> =>
  buildDirectory(root, 'restore', ({ cluster }) => writeFile(cluster, ''));

t.test('an interrupted build is replaced by the next, and a running one is not', async (t) => {
  const parent = t.testdir();
  const [running, interrupted] = [join(parent, 'running'), join(parent, 'interrupted')];
  await buildDirectory(running, 'restore', async ({ root, kubeconfig }) => {
    writeFileSync(kubeconfig, '');
    cpSync(root, buildingPath(interrupted, 'restore'), { recursive: true });
    await t.rejects(restore(running), /in use by another restore/);
  });
  await restore(interrupted);
  t.same(readdirSync(parent, { recursive: true }).sort(), [
    'interrupted',
    'interrupted/cluster.json',
    'running',
    'running/kubeconfig',
  ]);
});

t.test("a user's directory of the same name is left alone", async (t) => {
  const parent = t.testdir({ 'data.restoring': { 'backup.snapshot': '' } });
  await t.rejects(restore(join(parent, 'data')), /holds other files/);
  t.same(readdirSync(join(parent, 'data.restoring')), ['backup.snapshot']);
});
