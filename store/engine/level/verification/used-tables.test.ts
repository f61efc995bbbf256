/** The check of the tables that reads and merges have used, on files that LevelDB wrote. */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { RealDisk } from '../../../../base/node';
import { SeededRandom } from '../../../../base/ports/random';
import { DEFAULT_TUNING } from '../../../tuning';
import { readAll, type Flush, type KvEngine } from '../../engine';
import { openLevelEngine } from '../level-engine';
import { levelDirectories, noPause, write } from '../test-support';
import type { LevelTable } from '../formats/manifest';
import { mergeInputs } from './merge-inputs';
import { ReadKeys } from './read-keys';

const { root, disk, filesIn, open, namesIn } = levelDirectories(t);

/** A running engine whose newest table has a flipped bit in the key `m-key`. */
async function withHiddenUpdate(directory: string, wasChecked: boolean) {
  const engine = await open(directory);
  await write(engine, [['a', utf8('unrelated')]]);
  await write(engine, [['m-key', utf8('old')]]);
  await write(engine, [['m-key', utf8('new')]]);
  // Unlike a get, a scan leaves no block in LevelDB's cache.
  if (wasChecked) await readAll(engine, { start: utf8('m') });
  await engine.checkFiles(noPause, 'used');
  const path = join(root, directory, (await namesIn(directory, /\.ldb$/)).at(-1)!);
  const table = await readFile(path);
  const at = table.indexOf('m-key');
  const setKey = async (key: string) => {
    table.write(key, at);
    await writeFile(path, table, { flag: 'r+' });
  };
  await setKey('m-kex');
  return { engine, setKey };
}

t.test('once a check has found a bad block, the reads of that block fail (S7)', async (t) => {
  const CORRUPT = { code: 'STORE_CORRUPT', message: /checksum mismatch in the block/ };
  for (const scope of ['used', 'all'] as const) {
    const engine = await open(`found-${scope}`);
    const random = new SeededRandom(scope);
    // A block for each key.
    await write(
      engine,
      ['a-key', 'm-key', 'z-key'].map((key) => [key, random.bytes(20_000)]),
    );
    const path = join(root, `found-${scope}`, (await namesIn(`found-${scope}`, /\.ldb$/))[0]!);
    const table = await readFile(path);
    table.write('m-kex', table.indexOf('m-key'));
    await writeFile(path, table, { flag: 'r+' });
    const key = utf8('m-key');
    t.equal(engine.getSync(key), undefined, 'LevelDB notices nothing');
    await t.rejects(engine.checkFiles(noPause, scope), CORRUPT);
    t.throws(() => engine.getSync(key), CORRUPT);
    await t.rejects(engine.getMany([key]), CORRUPT);
    for (const reverse of [false, true]) {
      await t.rejects(readAll(engine, { start: key, end: utf8('m-kez') }, { reverse }), CORRUPT);
    }
    for (const other of ['a-key', 'z-key']) t.ok(engine.getSync(utf8(other)), other);
    await engine.close();
  }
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
  for (const key of keys) engine.getSync(utf8(key));
  for (let checks = 0; checks < 3; checks++) await t.rejects(engine.checkFiles(noPause, 'used'));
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
  const { engine } = await withHiddenUpdate('kept', true);
  await t.rejects(engine.reclaim({ start: utf8('') }), { code: 'STORE_CORRUPT' });
  await t.rejects(engine.checkFiles(noPause), { code: 'STORE_CORRUPT' }, 'it is still there');
  await engine.close();
});

t.test('a table that is corrupted while open is found by the check after its use', async (t) => {
  const key = utf8('m-key');
  type Use = (engine: KvEngine, setKey: (key: string) => Promise<void>) => unknown;
  const uses: Record<string, Use> = {
    get: (engine) => t.equal(fromUtf8(engine.getSync(key)!), 'old', 'LevelDB notices nothing'),
    getMany: (engine) => engine.getMany([key]),
    scan: (engine) => readAll(engine, { start: utf8('b') }),
    reverse: (engine) => readAll(engine, { start: utf8('a') }, { reverse: true }),
    many: (engine) => engine.getMany([...Array.from({ length: 600 }, () => utf8('a')), key]),
    async merge(engine, setKey) {
      // The bit flips after the reclaim's own check.
      await setKey('m-key');
      const runFlush = (flush: Flush) => setKey('m-kex').then(() => flush());
      await engine.reclaim({ start: utf8('') }, { runFlush });
      await t.resolves(engine.checkFiles(noPause), 'the merged table has valid checksums');
    },
  };
  const cases = Object.entries(uses).flatMap(([name, use]) =>
    [false, true].map((wasChecked) => ({ name: `${name}-${wasChecked}`, use, wasChecked })),
  );
  for (const { name, use, wasChecked } of cases) {
    const { engine, setKey } = await withHiddenUpdate(`used-${name}`, wasChecked);
    for (let i = 0; i < 600; i++) engine.getSync(utf8('a'));
    t.ok((await engine.checkFiles(noPause, 'used')) > 0, 'only the table that was read is checked');
    t.equal(await engine.checkFiles(noPause, 'used'), 0, 'an idle engine checks nothing');
    await use(engine, setKey);
    await t.rejects(engine.checkFiles(noPause, 'used'), { code: 'STORE_CORRUPT' }, name);
    await engine.close();
  }
});

t.test('reads beyond those that are recorded exactly still cover their tables', (t) => {
  const keys = ['', 'a', 'ab', 'b', 'cz', '\x7f'];
  const spans = keys.flatMap((first, at) => keys.slice(at).map((last) => [first, last] as const));
  for (const [first, last] of [...spans, ['b', undefined] as const]) {
    const reads = new ReadKeys(DEFAULT_TUNING.usedTables.spansMax);
    const retried = new ReadKeys(DEFAULT_TUNING.usedTables.spansMax);
    for (let i = 0; i < 600; i++) reads.add(utf8('ü'), utf8('ü'));
    reads.add(utf8(first), last === undefined ? undefined : utf8(last));
    retried.addAll(reads);
    const missed = spans
      .filter(([smallest, largest]) => first <= largest && (last ?? smallest) >= smallest)
      .filter(([smallest, largest]) => !retried.overlaps({ smallest, largest }));
    t.same(missed, []);
  }
  t.end();
});

t.test('merged tables are checked without pauses, since they still take space', async (t) => {
  const engine = await open('merged');
  for (const value of 'ab') {
    await write(engine, [['key', utf8(value)]]);
    await engine.checkFiles(noPause, 'used');
    await engine.reclaim({ start: utf8('') });
  }
  const pause = t.captureFn(noPause);
  t.ok((await engine.checkFiles(pause, 'used')) > 0);
  t.same(new Set(pause.args().flat()), new Set([0]));
  await engine.close();
});

t.test('the tables of a long scan are freed outside of LevelDB, and at a start', async (t) => {
  const engine = await open('scanned');
  const links = () => namesIn('scanned/replaced', /ldb/);
  const replaceUnderScan = async () => {
    await write(engine, [['key', utf8('old')]]);
    await engine.reclaim({ start: utf8('') });
    await engine.checkFiles(noPause, 'used');
    const scan = engine.iterate({ start: utf8('') });
    await scan.next(1);
    await write(engine, [['key', utf8('new')]]);
    await engine.reclaim({ start: utf8('') });
    return scan;
  };
  const scan = await replaceUnderScan();
  t.ok((await engine.checkMergedFiles!()) > 0);
  const [linked = ''] = await links();
  await scan.close();
  await engine.flush();
  t.same(await namesIn('scanned', new RegExp(linked)), [], 'LevelDB has removed only a name');
  t.same(await links(), [linked]);
  t.same([await engine.replacedFiles!(), await links()], [[], []]);
  await replaceUnderScan();
  await engine.checkMergedFiles!();
  await cp(join(root, 'scanned'), join(root, 'killed'), { recursive: true });
  await engine.close();
  await (await open('killed')).close();
  t.same(await namesIn('scanned', /replaced/), []);
  t.same(await namesIn('killed', /replaced/), []);
});

t.test('open tables are released when descriptors run out, and at close', async (t) => {
  let openFiles = 0;
  let available = 4;
  const limited = new RealDisk(root);
  limited.open = async (...args) => {
    if (openFiles >= available) throw Object.assign(new Error('open'), { code: 'EMFILE' });
    const file = await disk.open(...args);
    const close = file.close.bind(file);
    openFiles += 1;
    return Object.assign(file, { close: () => close().finally(() => (openFiles -= 1)) });
  };
  const files = filesIn('limited', limited);
  const engine = await openLevelEngine({ directory: join(root, 'limited'), files });
  for (const key of 'abcdef') {
    await write(engine, [[key, new SeededRandom(key).bytes(1_100_000)]]);
  }
  await engine.reclaim({ start: utf8('') });
  // The first check closes the tables that the reclaim has merged.
  for (let checks = 0; checks < 2; checks++) await engine.checkFiles(noPause, 'used');
  t.equal(openFiles, 2);

  engine.getSync(utf8('a'));
  available = 2;
  await t.rejects(engine.checkFiles(noPause, 'used'), { code: 'EMFILE' });
  t.equal(openFiles, 1, 'also when connections took the last one');
  t.ok((await engine.checkFiles(noPause, 'used')) > 0, 'the read is checked later');
  await engine.close();
  t.equal(openFiles, 0);

  available = 12;
  const directory = join(root, 'limited');
  const again = await openLevelEngine({ directory, files, openFilesLimit: available });
  await again.checkFiles(noPause, 'used');
  t.equal(openFiles, 3, 'a quarter of a known limit');
  await again.close();
});
