/**
 * Checks files that LevelDB wrote: any flipped bit in a table is detected, and intact files are
 * never reported as corrupt.
 */
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';
import { RealDisk } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { openLevelEngine } from './level-engine';
import { LevelManifest } from './formats/manifest';
import { levelDirectories, noPause, write } from './test-support';
import { checkTable } from './verification/check-table';
import { TableChecks } from './verification/table-checks';

const { root, disk, filesIn, open, namesIn } = levelDirectories(t);

/** All single bits of `bytes`, one flipped at a time. */
function* flips(bytes: Uint8Array): Generator<Uint8Array> {
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const flipped = Uint8Array.from(bytes);
    flipped[bit >> 3] = (flipped[bit >> 3] as number) ^ (1 << (bit & 7));
    yield flipped;
  }
}

t.test('every single flipped bit of a table file is found', async (t) => {
  const engine = await open('flips');
  // Three data blocks: two compressed, and one random.
  const chance = new SeededRandom('table').bytes(60);
  const pairs = ['a', 'b'].map((key) => [key, new Uint8Array(16_384).fill(7)] as const);
  await write(engine, [...pairs, ['d', chance]]);
  await engine.close();
  const [name] = await namesIn('flips', /\.ldb$/);
  const table = await readFile(join(root, 'flips', name!));
  const reader = (bytes: Uint8Array) => (offset: number, length: number) =>
    Promise.resolve(bytes.subarray(offset, offset + length));
  const check = async (bytes: Uint8Array): Promise<string> => {
    return checkTable(reader(bytes), table.length, noPause).then(
      () => 'sound',
      (error: unknown) => (error instanceof RangeError ? 'damaged' : String(error)),
    );
  };
  t.equal(await check(table), 'sound');
  t.ok(table.length > 700 && table.length < 2_000, `${table.length} bytes`);
  const missed: number[] = [];
  let bit = 0;
  for (const flipped of flips(table)) {
    if ((await check(flipped)) !== 'damaged') missed.push(bit);
    bit += 1;
  }
  // This bit continues the footer's last varint into a zero byte, which leaves its value unchanged.
  const footerAt = table.length - 48;
  const harmless = 8 * (footerAt + table.subarray(footerAt).indexOf(0)) - 1;
  t.same(missed, [harmless]);
  for (const length of [0, 20, 60, table.length - 1]) {
    t.equal(await check(table.subarray(0, length)), 'damaged', `${length} bytes are left`);
  }
});

t.test('a flipped bit in the manifest is detected, or only truncates it', async (t) => {
  const engine = await open('list');
  for (let i = 0; i < 6; i++) await write(engine, [[`key ${i}`, utf8('value')]]);
  await engine.reclaim({ start: utf8('key') });
  await engine.close();
  const [name] = await namesIn('list', /^MANIFEST/);
  const list = await readFile(join(root, 'list', name!));
  const tablesIn = (bytes: Uint8Array): string => {
    const manifest = new LevelManifest();
    for (const record of manifest.reader.read(bytes)) manifest.apply(record.bytes);
    if (manifest.reader.isInvalid) throw new RangeError('invalid');
    return [...manifest.tables.keys()].join(' ');
  };
  const now = tablesIn(list);
  const files = (await namesIn('list', /\.ldb$/)).map((file) => Number.parseInt(file, 10));
  t.equal(now, files.join(' '));
  const before = new Set(Array.from(list, (_, length) => tablesIn(list.subarray(0, length))));
  let found = 0;
  for (const flipped of flips(list)) {
    try {
      if (!before.has(tablesIn(flipped))) t.fail('a set of tables that never was');
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      found += 1;
    }
  }
  t.ok(found > 7 * list.length, `${found} of ${8 * list.length}`);
  const zeros = new Uint8Array(20);
  const hole = Buffer.concat([list.subarray(0, -zeros.length), zeros, list]);
  t.throws(() => tablesIn(hole), RangeError);
});

t.test('tables of any size pass the check, also during merges', async (t) => {
  const engine = await open('large');
  const random = new SeededRandom('large');
  for (let round = 0; round < 3; round++) {
    const pairs = Array.from({ length: 3_000 }, (_, i) => {
      const value = i % 3 === 0 ? random.bytes(400) : utf8('text '.repeat(i % 90));
      return [`some long prefix/${i * 7 + round}`, value] as const;
    });
    await write(engine, pairs);
  }
  await write(
    engine,
    ['large', 'larger'].map((key) => [key, random.bytes(1_500_000)] as const),
  );
  const pieces: number[] = [];
  const before = await engine.checkFiles((bytes) => {
    pieces.push(bytes);
    return Promise.resolve();
  });
  t.ok(before > 2_000_000 && pieces.length > 5, `${before} bytes in ${pieces.length} pieces`);
  let isMerged = false;
  const merge = engine.reclaim({ start: utf8('') }).then(() => (isMerged = true));
  let checks = 0;
  for (; !isMerged; checks++) await engine.checkFiles(noPause);
  await merge;
  t.ok(checks > 0);
  await engine.close();
  await (await open('large')).close();
});

t.test('a corrupt directory is rejected before LevelDB modifies it (S7)', async (t) => {
  const engine = await open('damaged');
  await write(engine, [['a', utf8('1')]]);
  await engine.close();
  const at = (name: string): string => join(root, 'damaged', name);
  const before = await namesIn('damaged', /^(?!LOG)/);
  const [table] = await namesIn('damaged', /\.ldb$/);
  const refused = async (name: string, bytes: Uint8Array | undefined, what: RegExp) => {
    const sound = await readFile(at(name));
    await rm(at(name));
    if (bytes !== undefined) await writeFile(at(name), bytes);
    await t.rejects(open('damaged'), { code: 'STORE_CORRUPT', message: what });
    await writeFile(at(name), sound);
    t.same(await namesIn('damaged', /^(?!LOG)/), before);
  };
  const [flipped] = flips(await readFile(at(table!)));
  const where = `The store in ${root}/damaged is corrupt:`;
  const what = `${where} file ${table}: checksum mismatch in the block at byte 0`;
  await refused(table!, flipped, new RegExp(what));
  await refused('CURRENT', undefined, /file CURRENT is missing/);
  await refused('CURRENT', utf8('MANIFEST'), /file CURRENT is invalid/);
  const broken = {
    readFile: (path: string) => disk.readFile(path),
    open: () => Promise.reject(Object.assign(new Error('read'), { code: 'EIO' })),
  } as unknown as Disk;
  await t.rejects(new TableChecks(filesIn('damaged', broken), () => true).checkAll(noPause), {
    code: 'STORE_CORRUPT',
    message: /file MANIFEST-\d+: disk read error/,
  });
  // A partial table, as left by a crash during a merge.
  await writeFile(at('000999.ldb'), 'torn');
  const again = await open('damaged');
  t.equal(fromUtf8(again.getSync(utf8('a'))!), '1');
  await again.close();
});

t.test('a growing manifest is read incrementally, across its blocks', async (t) => {
  const engine = await open('growing');
  const files = filesIn('growing');
  const manifest = new LevelManifest();
  for (let i = 0; i < 8; i++) {
    await write(engine, [[String(i % 3).repeat(5_000), utf8('value')]]);
    await engine.reclaim({ start: utf8('') });
    t.same(await files.tables(manifest), await files.tables());
  }
  t.ok(manifest.reader.offset > 32 * 1024);
  await engine.close();
});

t.test('a flush closes the old log only after LevelDB has deleted it', async (t) => {
  const watched = new RealDisk(root);
  const files = filesIn('held', watched);
  const engine = await openLevelEngine({ directory: join(root, 'held'), files });
  const [log] = await files.logs();
  const closed: unknown[] = [];
  watched.open = async (path, options) => {
    const file = await disk.open(path, options);
    const close = file.close.bind(file);
    const record = () => closed.push({ path, exists: existsSync(join(root, path)) });
    return Object.assign(file, { close: () => close().finally(record) });
  };
  await write(engine, [['a', utf8('1')]]);
  t.strictSame(closed, [{ path: `held/${log}`, exists: false }]);
  await engine.close();
});

t.test('a larger quota makes larger tables, up to a limit', async (t) => {
  const value = new SeededRandom('large').bytes(100_000);
  const pairs = Array.from({ length: 90 }, (_, i) => [`key ${i}`, value] as const);
  const tablesAt = async (quotaBytes: number | undefined): Promise<number> => {
    const name = `quota-${String(quotaBytes)}`;
    const files = filesIn(name);
    const engine = await openLevelEngine({ directory: join(root, name), files, quotaBytes });
    await write(engine, pairs);
    await write(engine, pairs.slice(0, 1));
    await engine.reclaim({ start: utf8('key') });
    t.ok((await engine.checkFiles(noPause)) > 9_000_000);
    await engine.close();
    return [...(await files.tables()).values()].filter(({ size }) => size > value.length).length;
  };
  t.equal(await tablesAt(undefined), 9);
  t.equal(await tablesAt(8 * 2 ** 30), 3);
  t.equal(await tablesAt(Number.MAX_SAFE_INTEGER), 2);
});

t.test(
  'a new table ends before the last did, so that a manual merge leaves it alone',
  async (t) => {
    const engine = await open('last keys');
    for (const value of ['1', '2']) await write(engine, [['a', utf8(value)]]);
    const [older, newer] = (await filesIn('last keys').tables()).values();
    t.ok(newer!.largest < older!.largest);
    await engine.close();
  },
);

t.test(
  "on macOS, a sync of Node.js follows each of LevelDB's that a caller relies on",
  async (t) => {
    for (const platform of ['linux', 'darwin'] as const) {
      const { restore } = t.intercept(process, 'platform', { value: platform });
      const files = filesIn(platform, new RealDisk(root));
      restore();
      const engine = await openLevelEngine({ directory: join(root, platform), files });
      const tablesAtSyncs: number[] = [];
      const syncLogs = files.syncLogs.bind(files);
      files.syncLogs = async () => {
        tablesAtSyncs.push((await files.tables()).size);
        await syncLogs();
      };
      for (const sync of [false, true]) {
        const batch = engine.batch();
        batch.put(utf8('key'), utf8('value'));
        await batch.write({ sync });
      }
      await engine.flush();
      t.same(tablesAtSyncs, platform === 'darwin' ? [0, 0, 1] : []);
      await engine.close();
    }
  },
);
