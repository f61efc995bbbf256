/** A command's temporary bytes, in memory and on disk. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { SpillFile } from './spill-file';

function useTmpdir(t: Test, directory: string): void {
  const before = process.env['TMPDIR'];
  process.env['TMPDIR'] = directory;
  t.teardown(() => {
    if (before === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = before;
  });
}

t.test('it gives back every part, and leaves no name in the directory', (t) => {
  const directory = t.testdir();
  useTmpdir(t, directory);
  const file = new SpillFile(64);
  t.teardown(() => file.close());
  const parts = [10, 0, 54, 1, 200, 30, 170, 5].map((length, i) => Buffer.alloc(length, i));
  const offsets = parts.map((part) => file.append(part));
  const read = parts.map(({ length }, i) => Buffer.from(file.read(offsets[i]!, length)));
  t.same(read, parts);
  t.same(readdirSync(directory), []);
  t.end();
});

t.test('it needs its directory only beyond its memory, and names the remedy', (t) => {
  useTmpdir(t, join(t.testdir(), 'absent'));
  const file = new SpillFile(64);
  file.append(Buffer.alloc(64));
  t.throws(() => file.append(Buffer.of(1)), /absent: ENOENT.*set TMPDIR/);
  t.end();
});
