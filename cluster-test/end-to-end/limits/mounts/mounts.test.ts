/** Runs the cases that mount volumes, each file in a mount namespace of its own. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';

const UNSHARE = ['--mount', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])];
const trial = spawnSync('unshare', [...UNSHARE, 'mount', '--bind', __dirname, __dirname]);
const skip = trial.status !== 0 && 'it needs a mount namespace, which unshare cannot create here';

t.test('a volume is mounted over a directory in use', { skip }, async (t) => {
  const root = t.testdir();
  for (const name of ['library-cases', 'command-cases']) {
    const args = [...UNSHARE, process.execPath, join(__dirname, `${name}.js`), root];
    await t.spawn('unshare', args, name);
  }
});
