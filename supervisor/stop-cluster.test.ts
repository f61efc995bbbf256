/** Stopping a cluster while other processes start, stop or look at it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import t from 'tap';
import { holderOf, lockDirectory } from '../base/node/disk/directory-lock';
import { builtPath } from '../base/node/package-info';
import { stopCluster } from './stop-cluster';

t.test('looking at a free directory never keeps another process out', async (t) => {
  const root = t.testdir({ logs: {} });
  for (let i = 0; i < 50; i++) {
    const [, lock] = await Promise.all([holderOf(root), lockDirectory(root)]);
    if ('heldBy' in lock) throw new Error(`locked by ${lock.heldBy}`);
    await lock.release();
  }
  t.same(await Promise.all([stopCluster(root), stopCluster(root)]), [false, false]);
});

t.test('a supervisor that takes over at once is not waited for, or killed', async (t) => {
  const root = t.testdir({ logs: {} });
  // It keeps the lock, under the name of a successor.
  const script = `
    const [, module, root, file] = process.argv;
    process.on('SIGTERM', () => require('fs').writeFileSync(file, 'process 1, started later'));
    process.stdin.resume();
    require(module).lockDirectory(root).then(() => console.log('locked'));`;
  const module = builtPath('base/node/disk/directory-lock.ts');
  const child = spawn(process.execPath, ['-e', script, module, root, join(root, 'lock')]);
  t.teardown(() => void child.stdin.end());
  await once(child.stdout, 'data');
  t.equal(await stopCluster(root, 20_000), true);
  t.match(await holderOf(root), /started later/);
});
