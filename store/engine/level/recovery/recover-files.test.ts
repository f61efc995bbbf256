/**
 * Real LevelDB files after a power cut (S3). They are written without `LevelFiles`, so they are
 * also what earlier releases leave. These tests justify the crash model of `MemoryEngine`.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { RealDisk } from '../../../../base/node';
import { nullLogger } from '../../../../base/ports/logger';
import { SeededRandom } from '../../../../base/ports/random';
import { readAll, type KvEngine } from '../../engine';
import { openLevelEngine } from '../level-engine';
import { LevelFiles } from '../level-files';
import { LevelRecordReader } from '../formats/records';
import { recoverLevelFiles } from './recover-files';

/** The contents of a directory. Undefined is a missing file. */
type Files = Readonly<Record<string, Buffer | undefined>>;

const root = t.testdir();
const directory = join(root, 'level');
const levelFiles = (): LevelFiles =>
  new LevelFiles({ disk: new RealDisk(root), directory: 'level', location: directory });
const EMPTY = Buffer.alloc(0);

function read(): Files {
  const names = fs.readdirSync(directory).filter((name) => !name.startsWith('LO'));
  return Object.fromEntries(names.map((name) => [name, fs.readFileSync(join(directory, name))]));
}

function place(files: Files): void {
  fs.rmSync(directory, { recursive: true, force: true });
  fs.mkdirSync(directory);
  for (const [name, bytes] of Object.entries(files)) {
    if (bytes !== undefined) fs.writeFileSync(join(directory, name), bytes);
  }
}

/** Writes the batches numbered `from` up to `to`. */
async function write(engine: KvEngine, from: number, to: number, bytes = 10): Promise<void> {
  for (let i = from; i < to; i++) {
    const batch = engine.batch();
    batch.put(utf8(String(i).padStart(4, '0')), new Uint8Array(bytes).fill(1));
    await batch.write();
  }
}

/** What LevelDB makes of `files` during `use`. */
async function after(files: Files, use: (engine: KvEngine) => unknown): Promise<Files> {
  place(files);
  const engine = await openLevelEngine({ directory });
  await use(engine);
  await engine.close();
  return read();
}

/** The number of batches that recovery keeps. Throws unless they are a prefix. */
async function recovered(files: Files, logger = nullLogger): Promise<number> {
  place(files);
  const engine = await openLevelEngine({ directory, files: levelFiles(), logger });
  const batches = (await readAll(engine, { start: EMPTY })).map(({ key }) => Number(fromUtf8(key)));
  await engine.close();
  if (batches.some((batch, i) => batch !== i)) throw new Error(`a gap in ${batches.join()}`);
  return batches.length;
}

const newest = (files: Files, part: string): string =>
  Object.keys(files)
    .filter((name) => name.includes(part))
    .sort()
    .at(-1)!;
const endsOf = (file: Buffer): number[] => new LevelRecordReader().read(file).map(({ end }) => end);
const zeroed = (file: Buffer, from: number, to = file.length): Buffer =>
  Buffer.from(file).fill(0, from, Math.min(to, file.length));

/** `base` with every combination of the given versions of its files. */
function combinations(base: Files, versions: Record<string, (Buffer | undefined)[]>): Files[] {
  return Object.entries(versions).reduce(
    (all, [name, each]) =>
      all.flatMap((files) => each.map((bytes) => ({ ...files, [name]: bytes }))),
    [base],
  );
}

/** Batches 0 to 2 in a table, 3 to 5 in another that replaces `oldLog`, and 6 to 8 in a log. */
async function flushed() {
  const kept = join(root, 'kept');
  let before: Files = {};
  const done = await after({}, async (engine) => {
    await write(engine, 0, 3);
    await engine.flush();
    await write(engine, 3, 6);
    before = read();
    fs.linkSync(join(directory, newest(before, '.log')), kept);
    await engine.flush();
    await write(engine, 6, 9);
  });
  const oldLog = newest(before, '.log');
  before = { ...before, [oldLog]: fs.readFileSync(kept) };
  fs.rmSync(kept);
  const log = newest(done, '.log');
  const table = newest(done, '.ldb');
  return { before, done, oldLog, log, table, manifest: newest(done, 'MANIFEST') };
}

t.test('a log is cut at its first lost page, with a warning (S3)', async (t) => {
  const random = new SeededRandom('pages');
  const files = await after({}, async (engine) => {
    // This leaves 3 bytes of the first block, too few for a header.
    await write(engine, 0, 1, 32_737);
    for (let i = 1; i < 40; i++)
      await write(engine, i, i + 1, random.pick([9, 900, 9_000, 70_000]));
  });
  const name = newest(files, '.log');
  const log = files[name]!;
  let warnings = 0;
  const logger = { ...nullLogger, warn: () => void (warnings += 1) };
  t.equal(endsOf(log)[0], 32_765);
  t.equal(await recovered(files, logger), 40);
  for (let cut = 0; cut < 15; cut++) {
    const at = cut < 3 ? cut * 32_768 : random.below(log.length >> 9) << 9;
    const left = { ...files, [name]: zeroed(log, at, at + random.pick([512, 4_096, 32_768])) };
    t.equal(await recovered(left, logger), endsOf(log).filter((end) => end <= at).length);
  }
  t.equal(warnings, 15);
});

t.test('a newer log counts only if the older one is complete', async (t) => {
  const { before, done, oldLog, log } = await flushed();
  const counts = [];
  for (const end of [0, ...endsOf(before[oldLog]!)]) {
    const older = before[oldLog]!.subarray(0, end);
    counts.push(await recovered({ ...before, [oldLog]: older, [log]: done[log] }));
  }
  t.same(counts, [3, 4, 5, 6, 9]);
});

t.test('an unsynced change of the manifest may be torn, or name lost files', async (t) => {
  const { before, done, log, table, manifest } = await flushed();
  const whole = done[manifest]!;
  const at = before[manifest]!.length;
  for (const files of combinations(before, {
    [manifest]: [whole, whole.subarray(0, -5), zeroed(whole, at, at + 9), zeroed(whole, at + 9)],
    [table]: [done[table], EMPTY, undefined],
    [log]: [done[log], undefined],
  })) {
    t.equal(await recovered(files), files[log] ? 9 : 6);
  }
});

t.test('the same damage to a synced change is corruption, and changes no file', async (t) => {
  const { before, done, table, manifest } = await flushed();
  const whole = done[manifest]!;
  const at = before[manifest]!.length;
  for (const bytes of [whole.subarray(0, at), whole.subarray(0, -5), zeroed(whole, at), EMPTY]) {
    const files = { ...done, [manifest]: bytes };
    await t.rejects(recovered(files), { code: 'STORE_CORRUPT' });
    t.same(read(), files);
  }
  for (const name of [table, manifest]) {
    await t.rejects(recovered({ ...done, [name]: undefined }), { code: 'STORE_CORRUPT' });
  }
});

t.test("LevelDB's own recovery may be cut before or after it renames CURRENT", async (t) => {
  const { done: before, log, manifest } = await flushed();
  const done = await after(before, (engine) => write(engine, 9, 12));
  const next = newest(done, 'MANIFEST');
  const table = newest(done, '.ldb');
  for (const files of combinations(before, {
    [next]: [done[next], zeroed(done[next]!, 0, 9), done[next]!.subarray(0, -5)],
    [table]: [done[table], EMPTY, undefined],
    [newest(done, '.log')]: [EMPTY, undefined],
  })) {
    t.equal(await recovered(files), 9);
  }
  for (const files of combinations(done, {
    CURRENT: [before['CURRENT'], done['CURRENT']],
    [manifest]: [before[manifest], undefined],
    [log]: [before[log], EMPTY, undefined],
  })) {
    t.equal(await recovered(files), 12);
  }
});

t.test('the creation of a database may be cut', async (t) => {
  const done = await after({}, (engine) => write(engine, 0, 3));
  const unsynced = {
    CURRENT: [Buffer.from('MANIFEST-000001\n'), undefined],
    'MANIFEST-000001': [Buffer.alloc(41), undefined],
  };
  for (const files of combinations({}, { ...unsynced, 'MANIFEST-000002': [EMPTY, undefined] })) {
    t.equal(await recovered(files), 0);
  }
  for (const files of combinations(done, unsynced)) t.equal(await recovered(files), 3);
});

t.test('any part of a repair may be lost', async (t) => {
  const { before, done, oldLog, log, manifest } = await flushed();
  const torn: Files = {
    [manifest]: done[manifest],
    [oldLog]: zeroed(before[oldLog]!, 40, 50),
    [log]: done[log],
  };
  place({ ...before, ...torn });
  await recoverLevelFiles(levelFiles(), nullLogger);
  const repaired = read();
  const versions = Object.fromEntries(
    Object.keys(torn).map((name) => [name, [torn[name], repaired[name]]]),
  );
  for (const files of combinations(before, versions)) t.equal(await recovered(files), 4);
});

t.test('an abandoned table is removed before LevelDB can reuse its number', async (t) => {
  const { done } = await flushed();
  place({ ...done, '000099.ldb': EMPTY });
  await recoverLevelFiles(levelFiles(), nullLogger);
  t.same(read(), done);
});

t.test('a database in use is not recovered', async (t) => {
  await after({}, async () => {
    fs.appendFileSync(join(directory, newest(read(), '.log')), 'half a record');
    const files = read();
    await t.rejects(openLevelEngine({ directory, files: levelFiles() }), /locked by another/);
    t.same(read(), files);
  });
});

t.test("the first synced batch of a log also syncs the log's name", async (t) => {
  place({});
  const files = levelFiles();
  const engine = await openLevelEngine({ directory, files });
  const syncs = t.capture(files, 'syncDirectory');
  await write(engine, 0, 1);
  await engine.flush();
  for (let i = 0; i < 3; i++) await engine.batch().write({ sync: true });
  t.equal(syncs().length, 1);
  await engine.close();
});
