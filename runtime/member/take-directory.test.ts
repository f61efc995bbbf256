import { join } from 'node:path';
import t from 'tap';
import { RealClock } from '../../base/node';
import { withOwnDirectory } from '../../setup/data-dir/own-directories';
import { takeDirectory } from './take-directory';

t.test('a directory that cannot be created is named by its path, with a remedy', async (t) => {
  const root = t.testdir({ file: '' });
  const directory = join(root, 'file', 'member');
  const claim = { directory, lock: 'held', checkFiles: () => undefined } as const;
  const take = () => takeDirectory(claim, new RealClock(), () => undefined);
  for (const attempt of [take, () => withOwnDirectory(root, take)]) {
    const error = await attempt().catch((error: unknown) => error);
    t.match(error, {
      code: 'ENOTDIR',
      message: /^Cannot create .*\. Use a different directory\.$/,
    });
    t.notMatch(String(error), '/proc/');
  }
});
