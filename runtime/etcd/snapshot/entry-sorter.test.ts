/** The sorter's temporary file: its writes behind the caller, and its reads ahead. */
import { readdirSync } from 'node:fs';
import t, { type Test } from 'tap';
import { deferred } from '../../../base/async/deferred';
import { RealDisk } from '../../../base/node';
import type { DiskFile } from '../../../base/ports/disk';
import { SeededRandom } from '../../../base/ports/random';
import { EntrySorter } from './entry-sorter';
import { PartReader } from './part-reader';
import { ScratchFile, type ScratchDisk } from './scratch-file';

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

/** Adds entries of 1 MiB in descending order, each filled with its key. A run has 15 of them. */
async function filled(t: Test, disk: ScratchDisk, count: number): Promise<EntrySorter> {
  const sorter = new EntrySorter(disk);
  t.teardown(() => sorter.close());
  for (let key = count - 1; key >= 0; key--) {
    await sorter.add(Buffer.of(key), Buffer.alloc(MIB, key));
  }
  return sorter;
}

async function intactCount(sorter: EntrySorter): Promise<number> {
  let count = 0;
  for await (const batch of sorter.batches('write')) {
    for (const { value } of batch) if (value.equals(Buffer.alloc(MIB, count))) count++;
  }
  return count;
}

t.test('a part gives its bytes in any lengths, reads each once, and one block ahead', async (t) => {
  const random = new SeededRandom('parts');
  const bytes = Buffer.from(Array.from({ length: 5_000 }, () => random.below(256)));
  for (const readBytes of [1, 7, 64, 9_000]) {
    let requested = 10;
    let newBlocks = 0;
    const read = (start: number, length: number, spare?: Buffer) => {
      if (start !== requested) t.fail(`a read at ${start} instead of ${requested}`);
      if (spare === undefined && length === readBytes) newBlocks++;
      const block = spare ?? Buffer.alloc(length);
      bytes.copy(block, 0, start, (requested += length));
      return Promise.resolve(block);
    };
    const reader = new PartReader({ file: { read }, start: 10, end: 4_990, readBytes, spares: [] });
    const taken: Buffer[] = [];
    for (let end = 10; end < 4_990;) {
      const length = Math.min(random.below(random.below(3) === 0 ? 200 : 8), 4_990 - end);
      const isFilled = reader.lacks(length);
      if (isFilled) await reader.fill(length);
      taken.push(reader.take(Buffer.alloc(length)));
      end += length;
      const aheadMin = isFilled ? Math.min(end + readBytes, 4_990) : 0;
      if (requested < aheadMin || requested > end + 2 * readBytes) t.fail(`${requested} at ${end}`);
    }
    t.ok(Buffer.concat(taken).equals(bytes.subarray(10, 4_990)), `blocks of ${readBytes}`);
    t.ok(newBlocks <= 4, 'blocks are used again');
  }
});

t.test('a run is not overwritten while it is being written', async (t) => {
  const { disk } = diskOf(t, () => undefined);
  for (const count of [20, 50]) t.equal(await intactCount(await filled(t, disk, count)), count);
});

t.test('a write that fails after the last entry fails the merge', async (t) => {
  const { disk } = diskOf(t, (file) => (file.writeAt = () => Promise.reject(new Error('ENOSPC'))));
  await t.rejects(intactCount(await filled(t, disk, 16)), /temporary file.*ENOSPC/);
});

t.test('a read that fails or is short fails the merge', async (t) => {
  const faults = [
    [() => Promise.reject(new Error('EIO')), /EIO/],
    [() => Promise.resolve(new Uint8Array(1)), /has what was written/],
  ] as const;
  for (const [fault, message] of faults) {
    const { disk } = diskOf(t, (file) => {
      const readAt = file.readAt.bind(file);
      file.readAt = (start, length) => (start > 5 * MIB ? fault() : readAt(start, length));
    });
    await t.rejects(intactCount(await filled(t, disk, 16)), message);
  }
});

t.test('a close while the file is being created leaves nothing', async (t) => {
  const opened = deferred<DiskFile>();
  const resumed = deferred();
  const { disk, directory } = diskOf(t, (file) => (opened.resolve(file), resumed.promise));
  const scratch = new ScratchFile(disk);
  const writing = scratch.write(0, Buffer.of(1));
  const file = await opened.promise;
  const closing = scratch.close();
  resumed.resolve();
  await closing;
  t.strictSame(readdirSync(directory), []);
  await t.rejects(file.readAt(0, 1), /before it is closed/);
  await t.rejects(writing, /has ended/);
});
