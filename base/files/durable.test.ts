import fs from 'node:fs';
import t from 'tap';
import { syncDirectory } from './durable';

t.test('syncDirectory syncs the directory itself, and passes a failure on', async (t) => {
  const directory = t.testdir();
  const synced: number[] = [];
  t.capture(fs, 'fsync', (fd: number, done: (error: Error) => void) => {
    synced.push(fs.fstatSync(fd).ino);
    done(new Error('EIO'));
  });
  await t.rejects(syncDirectory(directory), /EIO/);
  t.same(synced, [fs.statSync(directory).ino]);
});
