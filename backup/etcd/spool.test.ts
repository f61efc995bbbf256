/** The spool's temporary file: its writes behind the caller, and its reads ahead. */
import { readdirSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { RealDisk } from '../../base/node';
import type { DiskFile } from '../../base/ports/disk';
import { Spool, type ScratchDisk } from './spool';

const MIB = 1024 * 1024;

/** A real disk, whose files `prepare` may change before they are used. */
function diskOf(t: Test, prepare: (file: DiskFile) => unknown) {
  const directory = t.testdir();
  const real = new RealDisk(directory);
  const disk: ScratchDisk = {
    remove: (path) => real.remove(path),
    freeBytes: () => Promise.resolve(Infinity),
    open: async (path, options) => {
      const file = await real.open(path, options);
      await prepare(file);
      return file;
    },
  };
  return { directory, disk };
}

/** Appends numbered parts of 1 MiB from two buffers in turn. The first 16 stay in memory. */
async function filled(t: Test, disk: ScratchDisk, count: number): Promise<Spool> {
  const spool = new Spool(disk);
  t.teardown(() => spool.close());
  const buffers = [Buffer.alloc(MIB), Buffer.alloc(MIB)];
  for (let part = 0; part < count; part++) await spool.append(buffers[part % 2]!.fill(part));
  return spool;
}

async function intactCount(spool: Spool): Promise<number> {
  let count = 0;
  for await (const piece of await spool.finish()) {
    if (Buffer.alloc(MIB, count).equals(piece)) count++;
  }
  return count;
}

t.test('a buffer is not filled again while it is being written', async (t) => {
  const { disk } = diskOf(t, (file) => {
    const writeAt = file.writeAt.bind(file);
    file.writeAt = (start, bytes) => setImmediate().then(() => writeAt(start, bytes));
  });
  for (const count of [0, 16, 17, 30]) {
    t.equal(await intactCount(await filled(t, disk, count)), count);
  }
});

t.test('a write that fails after the last part fails the end', async (t) => {
  const { disk } = diskOf(t, (file) => (file.writeAt = () => Promise.reject(new Error('ENOSPC'))));
  await t.rejects((await filled(t, disk, 17)).finish(), /temporary file.*ENOSPC/);
});

t.test('a read that fails or is short fails the stream', async (t) => {
  const faults = [
    [() => Promise.reject(new Error('EIO')), /EIO/],
    [() => Promise.resolve(new Uint8Array(1)), /has what was written/],
  ] as const;
  for (const [fault, message] of faults) {
    const { disk } = diskOf(t, (file) => {
      const readAt = file.readAt.bind(file);
      file.readAt = (start, length) => (start > 5 * MIB ? fault() : readAt(start, length));
    });
    await t.rejects(intactCount(await filled(t, disk, 24)), message);
  }
});

t.test('a close while the file is being created leaves nothing', async (t) => {
  const opened = Promise.withResolvers<DiskFile>();
  const resumed: PromiseWithResolvers<void> = Promise.withResolvers();
  const { disk, directory } = diskOf(t, (file) => (opened.resolve(file), resumed.promise));
  const spool = await filled(t, disk, 17);
  const file = await opened.promise;
  const closing = spool.close();
  resumed.resolve();
  await closing;
  t.strictSame(readdirSync(directory), []);
  await t.rejects(file.readAt(0, 1), /before it is closed/);
  await t.rejects(spool.finish(), /has ended/);
});

t.test('the file reaches the disk, and is freed, in parts of 16 MiB', async (t) => {
  const calls: string[] = [];
  const { disk } = diskOf(t, (file) => {
    file.sync = async () => void calls.push(`sync ${(await file.size()) / MIB}`);
    file.truncate = (length) => Promise.resolve(void calls.push(`truncate ${length / MIB}`));
  });
  const spool = await filled(t, disk, 16 + 40);
  t.equal(await intactCount(spool), 56);
  await spool.close();
  t.strictSame(calls, ['sync 16', 'sync 32', 'truncate 24', 'truncate 8']);
});
