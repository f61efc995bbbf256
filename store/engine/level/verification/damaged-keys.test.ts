/** Which reads a damaged table fails, if its key range also covers the keys of an older table. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { readAll } from '../../engine';
import { FOOTER_BYTES, readFooter } from '../formats/table';
import type { LevelTable } from '../formats/manifest';
import { openLevelEngine } from '../level-engine';
import { levelDirectories, noPause, write } from '../test-support';
import { DamagedKeys } from './damaged-keys';

const { root, filesIn, namesIn } = levelDirectories(t);
const CORRUPT = { code: 'STORE_CORRUPT' };
const OLDER = ['b', 'l', 'm', 'n', 'y'];
const NEWER = ['a', 'm', 'z'];

/** A running engine with two tables, and where the parts of the newer one lie. */
async function withWideTable(directory: string, cache: object = { openFilesLimit: 1024 }) {
  const files = filesIn(directory);
  const engine = await openLevelEngine({ directory: join(root, directory), files, ...cache });
  for (const keys of [OLDER, NEWER]) {
    await write(
      engine,
      keys.map((key) => [key, utf8(key)]),
    );
  }
  const path = join(root, directory, (await namesIn(directory, /\.ldb$/)).sort().at(-1)!);
  const bytes = await readFile(path);
  const footer = bytes.length - FOOTER_BYTES;
  const { metaindex, index } = readFooter(bytes.subarray(footer), footer);
  const at = { data: 3, filter: metaindex.offset - 16, metaindex: metaindex.offset + 5 };
  return { engine, path, bytes, at: { ...at, index: index.offset + 3, footer: footer + 4 } };
}

function flipped(bytes: Buffer, ...positions: number[]): Buffer {
  const copy = Buffer.from(bytes);
  for (const at of positions) copy[at] = copy[at]! ^ 32;
  return copy;
}

for (const part of ['filter', 'metaindex', 'footer'] as const) {
  t.test(`a damaged ${part} fails only the reads of the table's own keys`, async (t) => {
    const { engine, path, bytes, at } = await withWideTable(part);
    await writeFile(path, flipped(bytes, at[part]), { flag: 'r+' });
    await t.rejects(engine.checkFiles(noPause), CORRUPT);
    for (const key of NEWER) t.throws(() => engine.getSync(utf8(key)), CORRUPT, key);
    for (const key of ['b', 'l', 'n', 'y']) t.equal(fromUtf8(engine.getSync(utf8(key))!), key);
    t.equal((await readAll(engine, { start: utf8('b'), end: utf8('y') })).length, 4);
    await t.rejects(engine.checkFiles(noPause), CORRUPT, 'the damage stays known');
    await engine.close();
  });
}

t.test('a table that LevelDB may have to open again fails every read in its range', async (t) => {
  // Without a limit on open files, the engine does not fill the table cache.
  const { engine, path, bytes, at } = await withWideTable('uncached', {});
  await writeFile(path, flipped(bytes, at.footer), { flag: 'r+' });
  await t.rejects(engine.checkFiles(noPause), CORRUPT);
  t.throws(() => engine.getSync(utf8('n')), CORRUPT);
  await engine.close();
});

t.test("other damage fails every read in the table's range", async (t) => {
  const { engine, bytes, at } = await withWideTable('other');
  const table = [...(await filesIn('other').tables()).values()].find(
    ({ smallest }) => smallest === 'a',
  ) as LevelTable;
  await engine.close();
  const error = new Error('damaged');
  const cases = {
    'a data block': flipped(bytes, at.data),
    'the index': flipped(bytes, at.index),
    'the filter and the footer': flipped(bytes, at.filter, at.footer),
    'a longer file': Buffer.concat([bytes.subarray(0, -FOOTER_BYTES), bytes]),
    'no visible damage': bytes,
    'an unreadable file': undefined,
  };
  for (const [name, found] of Object.entries(cases)) {
    const damaged = new DamagedKeys();
    damaged.add(table, error, found, true);
    t.throws(() => damaged.rejectGet(utf8('n')), error, name);
    t.same([damaged.maySeek(utf8('0')), damaged.maySeek(utf8('~'))], [false, true], name);
  }
  const lacksLastKey = new DamagedKeys();
  lacksLastKey.add(
    { ...table, largest: `${table.largest}z` },
    error,
    flipped(bytes, at.footer),
    true,
  );
  t.throws(() => lacksLastKey.rejectGet(utf8('n')), error, 'a file that lacks keys');
});
