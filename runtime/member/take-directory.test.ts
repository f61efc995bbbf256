import { join } from 'node:path';
import t from 'tap';
import { lockDirectory, RealClock } from '../../base/node';
import { checkMemberDirectory } from '../../setup/data-dir/member-file';
import { withOwnDirectory } from '../../setup/data-dir/own-directories';
import { takeDirectory, type DirectoryClaim } from './take-directory';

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

/** Takes a directory by the rule of `keelson replica`, and releases it. */
async function takeAsReplica(directory: string, lock: DirectoryClaim['lock']): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const checkFiles = (at: string): void => checkMemberDirectory(at, 'rejected');
  await takeDirectory({ directory, lock, checkFiles }, new RealClock(), (release) =>
    stack.defer(async () => {
      await release();
    }),
  );
}

t.test('a replica takes a new volume, and any lock file that a crash leaves', async (t) => {
  const ordinary = {
    volume: { 'lost+found': {}, '.snapshot': {}, '.zfs': {}, '.DS_Store': '', '.gitkeep': '' },
    killed: { lock: 'process 1, started 2027-01-01T00:00:00.000Z\n' },
    helper: { lock: 'process 1, through process 2, started 2027-01-01T00:00:00.000Z\n' },
    fullDisk: { lock: '' },
    powerCut: { lock: '\0'.repeat(44) },
  };
  const names = Object.keys(ordinary);
  const root = t.testdir({ ...ordinary, foreign: { lock: 'mine' } });
  const take = (name: string) => takeAsReplica(join(root, name), { waitMs: 0, remedy: '' });
  for (const name of names) await t.resolves(take(name), name);
  await t.rejects(take('foreign'), /lock is in the way/);
});

t.test('a replica waits for a predecessor that is still stopping', async (t) => {
  const directory = t.testdir();
  const predecessor = await lockDirectory(directory);
  let released: Promise<void> | undefined;
  const waitMs = (): number => {
    if ('release' in predecessor) released ??= predecessor.release();
    return Infinity;
  };
  await takeAsReplica(directory, { waitMs, remedy: '' });
  t.ok(released, 'it found the directory locked');
  await released;
});
