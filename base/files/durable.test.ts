import fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import * as durable from './durable';

type Test = Pick<typeof t, 'capture'>;

const FORMS = {
  asynchronous: {
    makeDirectory: durable.makeDirectory,
    move: durable.move,
    replace: (path: string) =>
      durable.replaceFile(path, `${path}.tmp`, (file) => file.writeFile('new')),
  },
  blocking: {
    makeDirectory: durable.makeDirectorySync,
    move: durable.moveSync,
    replace: (path: string) => durable.replaceFileSync(path, `${path}.tmp`, 'new'),
  },
};

/** Records the inodes that are synced. Each sync fails with `failure.code`, if that is set. */
function observeSyncs(t: Test, failure: { code?: string } = {}): number[] {
  const inodes: number[] = [];
  const sync = (fd: number): void => {
    inodes.push(fs.fstatSync(fd).ino);
    if (failure.code !== undefined) throw Object.assign(new Error('sync'), failure);
  };
  t.capture(fs, 'fsyncSync', sync);
  t.capture(fs, 'fsync', (fd: number, done: () => void) => {
    sync(fd);
    done();
  });
  return inodes;
}

for (const [form, { makeDirectory, move, replace }] of Object.entries(FORMS)) {
  t.test(`${form}: contents and every name that leads to them are synced (S61)`, async (t) => {
    const root = t.testdir();
    const inodes = (...paths: string[]) => paths.map((path) => fs.statSync(join(root, path)).ino);
    const synced = observeSyncs(t);
    for (const state of ['new', 'existing']) {
      await makeDirectory(join(root, 'a/b'));
      t.same(synced.splice(0).slice(0, 3), inodes('a/b', 'a', ''), state);
    }
    await replace(join(root, 'a/b/file'));
    t.same(synced.splice(0), inodes('a/b/file', 'a/b'));
    await move(join(root, 'a/b/file'), join(root, 'file'));
    t.same(synced.splice(0), inodes('', 'a/b'));
  });

  t.test(`${form}: only a directory that cannot be synced at all is skipped`, async (t) => {
    const root = t.testdir({ file: 'old', unreadable: {} });
    const failure = { code: 'EINVAL' };
    observeSyncs(t, failure);
    fs.chmodSync(join(root, 'unreadable'), 0o300);
    await t.resolves(async () => makeDirectory(join(root, 'unreadable/a')));
    fs.chmodSync(join(root, 'unreadable'), 0o700);
    await t.rejects(async () => replace(join(root, 'file')), failure);
    t.same(fs.readdirSync(root), ['file', 'unreadable']);
    t.equal(fs.readFileSync(join(root, 'file'), 'utf8'), 'old');
    failure.code = 'EIO';
    await t.rejects(async () => makeDirectory(root), failure);
  });
}
