/** The checks of a running engine's tables, on files that LevelDB wrote. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import t from 'tap';
import { utf8 } from '../../../../base/encoding/bytes';
import { SeededRandom } from '../../../../base/ports/random';
import { readAll } from '../../engine';
import type { LevelTable } from '../formats/manifest';
import { levelDirectories, noPause, write } from '../test-support';
import { mergeInputs } from './merge-inputs';

const { root, open, namesIn } = levelDirectories(t);
const CORRUPT = { code: 'STORE_CORRUPT', message: /checksum mismatch in the block/ };

/** A running engine with a block for each key, and a flipped bit in the key `m-key`. */
async function withBadBlock(directory: string) {
  const engine = await open(directory);
  const random = new SeededRandom(directory);
  await write(
    engine,
    ['a-key', 'm-key', 'z-key'].map((key) => [key, random.bytes(20_000)]),
  );
  const path = join(root, directory, (await namesIn(directory, /\.ldb$/))[0]!);
  const table = await readFile(path);
  table.write('m-kex', table.indexOf('m-key'));
  await writeFile(path, table, { flag: 'r+' });
  return engine;
}

t.test('once a check has found a bad block, no read reaches it (S7)', async (t) => {
  const engine = await withBadBlock('found');
  const key = utf8('m-key');
  t.equal(engine.getSync(key), undefined, 'LevelDB notices nothing');
  const begun = engine.iterate({ start: utf8('a') });
  await t.rejects(engine.checkFiles(noPause), CORRUPT);
  const level = Level.prototype as unknown as { _getMany: (...given: unknown[]) => unknown };
  const gets = t.capture(level, '_getMany', level._getMany);
  t.throws(() => engine.getSync(key), CORRUPT);
  await t.rejects(engine.getMany([utf8('a-key'), key]), CORRUPT);
  t.equal(gets().length, 0);
  await t.rejects(begun.next(1), CORRUPT);
  await begun.close();
  const before = { start: utf8('a'), end: utf8('a-kez') };
  await t.rejects(readAll(engine, before), CORRUPT, 'LevelDB would read the next key');
  t.equal((await readAll(engine, { start: utf8('z') })).length, 1);
  for (const other of ['a-key', 'z-key']) t.ok(engine.getSync(utf8(other)), other);
  await engine.close();
});

t.test('reads beside known damage do not make LevelDB merge its table (S7)', async (t) => {
  const engine = await withBadBlock('read');
  // Each lookup of an older key passes this table.
  await write(engine, [
    ['0', utf8('first')],
    ['~', utf8('last')],
  ]);
  const tables = await namesIn('read', /\.ldb$/);
  t.equal(engine.prefersGetMany, false);
  await t.rejects(engine.checkFiles(noPause), CORRUPT);
  t.equal(engine.prefersGetMany, true);
  const keys = ['0', 'a-key', '1', 'z-key'].map((key) => utf8(key));
  for (let round = 0; round < 200; round++) await engine.getMany(keys);
  const lengths = (await engine.getMany(keys)).map((value) => value?.length);
  t.same(lengths, [5, 20_000, undefined, 20_000]);
  // A flush waits for a merge that has begun.
  await engine.flush();
  const left = await namesIn('read', /\.ldb$/);
  t.ok(tables.every((name) => left.includes(name)));
  await engine.close();
});

t.test('a second damaged table is found too', async (t) => {
  const engine = await open('second');
  const keys = ['a-key', 'z-key'];
  for (const key of keys) await write(engine, [[key, new SeededRandom(key).bytes(100)]]);
  for (const name of await namesIn('second', /\.ldb$/)) {
    const table = await readFile(join(root, 'second', name));
    table.write('-kex', table.indexOf('-key'));
    await writeFile(join(root, 'second', name), table, { flag: 'r+' });
  }
  await t.rejects(engine.checkFiles(noPause), CORRUPT);
  for (const key of keys) t.throws(() => engine.getSync(utf8(key)), { code: 'STORE_CORRUPT' });
  await engine.close();
});

t.test('a merge of a range also reads what its tables overlap in the next level', (t) => {
  const tables = ['1xz', '2am', '2nz', '3ab', '3kl', '3pq', '4ab', '4cc'].map(
    ([level, smallest, largest], number) => ({ number, level: Number(level), smallest, largest }),
  );
  const inputs = mergeInputs(tables as LevelTable[], { start: utf8('c'), end: utf8('d') });
  t.same(
    inputs.map(({ number }) => number),
    [0, 1, 3, 4, 7],
  );
  t.end();
});

t.test('a reclaim leaves a damaged table where it is', async (t) => {
  const engine = await withBadBlock('kept');
  await t.rejects(engine.reclaim({ start: utf8('') }), { code: 'STORE_CORRUPT' });
  await engine.close();
  await t.rejects(open('kept'), CORRUPT, 'it is still there');
});
