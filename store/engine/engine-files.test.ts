/** An engine's files on their way to another member (S74): the stream, and both ends on LevelDB. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8, viewOf } from '../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { DEFAULT_TUNING, tuningWith } from '../tuning';
import { readAll, type KvEngine } from './engine';
import {
  FileStreamParser,
  FileStreamReader,
  type EngineFile,
  type OutgoingFiles,
} from './engine-files';
import { transferFiles } from './engine-set-conformance';
import { LevelEngineSet } from './level/level-engine-set';
import { POINTER_FILE } from './level/formats/pointer';
import { nameOfFile } from './level/transfer/outgoing-files';
import { fileOfRecord, LevelRecordReader } from './level/formats/records';

const ALL = { start: new Uint8Array(0) };
const random = new SeededRandom('engine files');
const NOISE = Uint8Array.from({ length: 200_000 }, () => random.below(256));

type Content = readonly [Omit<EngineFile, 'size'>, Uint8Array];

const root = mkdtempSync(join(tmpdir(), 'keelson-files-'));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

async function openSet(t: Test) {
  const directory = mkdtempSync(join(root, 'member-'));
  const disk = new RealDisk(directory);
  const engines = new LevelEngineSet({ disk, root: directory, writeBufferBytes: 256 * 1024 });
  const engine = await engines.open();
  t.teardown(() => engines.close());
  const list = (name = ''): string[] => readdirSync(join(engines.location, name));
  const link = (): Promise<OutgoingFiles> => engines.linkFiles(engine, (capture) => capture());
  return { disk, engines, engine, list, link };
}

async function put(engine: KvEngine, key: string, value: Uint8Array): Promise<void> {
  const batch = engine.batch();
  batch.put(utf8(key), value);
  await batch.write();
}

function pinnedOf(contents: readonly Content[], released: number[] = []): OutgoingFiles {
  const files = contents.map(([file, bytes]) => ({ ...file, size: bytes.length }));
  return {
    files,
    read: (file, offset, target) => {
      target.set(contents[files.indexOf(file)]![1].subarray(offset, offset + target.length));
      return Promise.resolve();
    },
    release: ({ number }) => released.push(number),
    close: () => undefined,
  };
}

async function contentsOf(outgoing: OutgoingFiles): Promise<Content[]> {
  const contents: Content[] = [];
  for (const file of outgoing.files) {
    const bytes = new Uint8Array(file.size);
    await outgoing.read(file, 0, bytes);
    contents.push([file, bytes]);
  }
  outgoing.close();
  return contents;
}

/** A manifest, a log and two tables. */
async function smallDatabase(t: Test): Promise<Content[]> {
  const { engine, link } = await openSet(t);
  for (const key of ['a', 'b']) {
    await put(engine, key, NOISE.subarray(0, 40_000));
    await engine.flush();
  }
  await put(engine, 'c', utf8('logged'));
  const contents = await contentsOf(await link());
  t.same(
    contents.map(([{ kind }]) => kind),
    ['manifest', 'log', 'table', 'table'],
  );
  return contents;
}

t.test('files survive pieces of any size, and are released once they are sent', async (t) => {
  const contents = [0, 1, 40, 0, 17, 0].map((size, number): Content => {
    return [{ kind: 'log', number }, NOISE.slice(number, number + size)];
  });
  for (let pieceBytes = 1; pieceBytes < 170; pieceBytes++) {
    const released: number[] = [];
    const reader = new FileStreamReader(pinnedOf(contents, released));
    const parser = new FileStreamParser(reader.bytes);
    const found: number[][] = [];
    for (let piece = await reader.next(pieceBytes); piece; piece = await reader.next(pieceBytes)) {
      if (piece.length > pieceBytes || parser.isAtEnd) t.fail(`a piece of ${pieceBytes} bytes`);
      for (const { file, bytes } of parser.take(piece)) (found[file.number] ??= []).push(...bytes);
      const whole = found.filter((bytes, at) => bytes.length === contents[at]![1].length);
      if (released.length !== whole.length) t.fail(`releases with ${pieceBytes} bytes`);
    }
    t.same([found, parser.isAtEnd], [contents.map(([, bytes]) => [...bytes]), true]);
  }
});

t.test('a malformed stream is rejected', async (t) => {
  const reader = new FileStreamReader(pinnedOf([[{ kind: 'log', number: 1 }, utf8('abc')]]));
  const stream = (await reader.next(100))!;
  const parse = (bytes: Uint8Array, announced = bytes.length): boolean => {
    const parser = new FileStreamParser(announced);
    return [...parser.take(bytes)].length > 0 && parser.isAtEnd;
  };
  t.ok(parse(stream));
  t.throws(() => parse(stream, stream.length - 1), /more bytes than were announced/);
  t.notOk(parse(stream, stream.length + 1));
  t.notOk(parse(stream.subarray(0, -1)));
  t.notOk(parse(Uint8Array.of(...stream, 1)));
  for (const at of [0, 1, 9]) t.throws(() => parse(stream.with(at, 3)), /invalid description/);
});

t.test('a record of any length is written as LevelDB reads it', (t) => {
  for (const length of [1, 32_760, 32_761, 32_762, 65_522, 100_000]) {
    const bytes = NOISE.subarray(0, length);
    const file = fileOfRecord(bytes);
    const records = new LevelRecordReader().read(file);
    t.ok(records.length === 1 && Buffer.from(bytes).equals(records[0]!.bytes), `${length} bytes`);
    t.equal(records[0]!.end, file.length);
  }
  t.end();
});

t.test('a set is consistent while LevelDB flushes and merges (S74)', async (t) => {
  const source = await openSet(t);
  const target = await openSet(t);
  const model = new Map<string, number>();
  let writes = 0;
  const write = async (): Promise<void> => {
    const key = `key ${random.below(100)}`;
    const value = NOISE.slice(writes % 1000, (writes % 1000) + 30_000);
    viewOf(value).setUint32(0, ++writes);
    model.set(key, writes);
    await put(source.engine, key, value);
  };
  const tables = new Set<number>();
  for (let round = 0; round < 6; round++) {
    for (let i = 0; i < 60; i++) await write();
    let expected = model;
    const outgoing = await source.engines.linkFiles(source.engine, async (capture) => {
      for (let i = 0; i < 20; i++) await write();
      expected = new Map(model);
      await capture();
    });
    const names = outgoing.files.slice(1).map(nameOfFile);
    t.same(source.list(String(round + 2)), names.sort(), 'only the set is linked');
    for (const { number } of outgoing.files) tables.add(number);
    for (let i = 0; i < 20; i++) await write();
    if (round % 2 === 0) await source.engine.reclaim(ALL);
    const received = await transferFiles(outgoing, target.engines);
    outgoing.close();
    const found = (await readAll(received, ALL)).map(
      ({ key, value }) => [Buffer.from(key).toString(), viewOf(value).getUint32(0)] as const,
    );
    t.same(new Map(found), expected);
    await target.engines.discard(received);
  }
  t.ok(tables.size > 12, 'the tables have changed');
});

t.test('a table that a merge deletes before it is linked gives way to its successor', async (t) => {
  const { disk, engine, link } = await openSet(t);
  for (const value of ['old', 'new']) {
    await put(engine, 'key', utf8(value));
    await engine.flush();
  }
  // The merge runs when the manifest has been read.
  const open = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await open(path, options);
    if (!path.includes('MANIFEST')) return file;
    disk.open = open;
    const close = file.close.bind(file);
    file.close = () => engine.reclaim(ALL).then(close);
    return file;
  };
  const received = await transferFiles(await link(), (await openSet(t)).engines);
  t.same([...received.getSync(utf8('key'))!], [...utf8('new')]);
});

t.test('a missing table ends the linking, and leaves no links', async (t) => {
  const { engines, engine, list, link } = await openSet(t);
  await put(engine, 'key', utf8('value'));
  await engine.flush();
  const table = list('1').find((name) => name.endsWith('.ldb'))!;
  rmSync(join(engines.location, '1', table));
  await t.rejects(link(), { code: 'STORE_CORRUPT', message: /ldb is missing/ });
  await engines.close();
  t.same(list(), ['1', POINTER_FILE]);
});

t.test('no files are linked before the checks of a start have passed (S72)', async (t) => {
  const { disk, engines, engine, list } = await openSet(t);
  await put(engine, 'key', NOISE.subarray(0, 1_000));
  await engine.flush();
  await engines.close();
  const table = join(
    engines.location,
    '1',
    list('1').find((name) => name.endsWith('.ldb'))!,
  );
  writeFileSync(table, readFileSync(table).with(500, NOISE[0]!).with(501, ~NOISE[0]!));
  const options = {
    disk,
    root: dirname(engines.location),
    tuning: tuningWith({ verifiedFirstBytesMax: 0 }),
  };
  const next = new LevelEngineSet({ ...options, clock: new RealClock() });
  t.teardown(() => next.close());
  const linking = next.linkFiles(await next.open(), (capture) => capture());
  await t.rejects(linking, { code: 'STORE_CORRUPT' });
});

t.test('no file of a set has a key or value that was rewritten away', async (t) => {
  const { engine, link } = await openSet(t);
  await put(engine, 'a secret key', utf8('a secret value'));
  await engine.flush();
  const hasSecret = async (): Promise<boolean> =>
    (await contentsOf(await link())).some(([, bytes]) => Buffer.from(bytes).includes('secret'));
  t.ok(await hasSecret());
  const batch = engine.batch();
  batch.delete(utf8('a secret key'));
  await batch.write();
  await engine.reclaim(ALL);
  t.notOk(await hasSecret());
});

t.test('a flipped bit in a table or the manifest is found before LevelDB opens', async (t) => {
  const contents = await smallDatabase(t);
  const { engines, list } = await openSet(t);
  for (const index of [0, 2, 3]) {
    const [file, bytes] = contents[index]!;
    for (const at of [0, bytes.length >> 1, bytes.length - 60, bytes.length - 1]) {
      const damaged = contents.with(index, [file, bytes.with(at, bytes.at(at)! ^ 4)]);
      await t.rejects(transferFiles(pinnedOf(damaged), engines), RangeError);
    }
  }
  t.same(list(), ['1', POINTER_FILE]);
});

t.test('only the files that the manifest names are accepted, once each', async (t) => {
  const contents = await smallDatabase(t);
  const [manifest, log, table, last] = contents as [Content, Content, Content, Content];
  const { engines, list } = await openSet(t);
  const logs = Array.from({ length: 9 }, (_, i): Content => [{ ...log[0], number: i }, log[1]]);
  const cases: Record<string, readonly Content[]> = {
    'no manifest first': [log, manifest, table, last],
    'a huge manifest': [[manifest[0], new Uint8Array(2 ** 25 + 1)]],
    'a second manifest': [...contents, manifest],
    'a repeated table': [...contents, table],
    'a repeated log': [...contents, log],
    'too many logs': [manifest, ...logs],
    'an unknown table': [...contents, [{ kind: 'table', number: 99 }, table[1]]],
    'a table of another size': [manifest, log, [table[0], table[1].subarray(1)], last],
  };
  for (const [name, files] of Object.entries(cases)) {
    await t.rejects(transferFiles(pinnedOf(files), engines), /unexpected file/, name);
  }
  await t.rejects(transferFiles(pinnedOf(contents.slice(0, -1)), engines), /files are missing/);
  await t.rejects(transferFiles(pinnedOf([[manifest[0], NOISE.subarray(0, 0)]]), engines), /inval/);
  t.same(list(), ['1', POINTER_FILE]);
  t.equal((await readAll(await transferFiles(pinnedOf(contents), engines), ALL)).length, 3);
});

t.test('files that would fill the disk are rejected before the first is written', async (t) => {
  const { disk, engines, list } = await openSet(t);
  disk.freeBytes = () => Promise.resolve(2 ** 30);
  await t.rejects(engines.receiveFiles(2 ** 30 - 1), { code: 'STORE_NO_SPACE' });
  t.same(list(), ['1', POINTER_FILE]);
  const largest = await engines.receiveFiles(2 ** 30 - DEFAULT_TUNING.spareBytes);
  await largest.discard();
});

t.test('every received file is synced before the engine is opened (S61)', async (t) => {
  const contents = await smallDatabase(t);
  const { disk, engines } = await openSet(t);
  const synced: string[] = [];
  const open = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await open(path, options);
    const sync = file.sync.bind(file);
    if (options.create) file.sync = () => sync().then(() => void synced.push(path));
    return file;
  };
  const { files } = pinnedOf(contents);
  await transferFiles(pinnedOf(contents), engines);
  t.same(synced.sort(), files.map((file) => `state/2/${nameOfFile(file)}`).sort());
});
