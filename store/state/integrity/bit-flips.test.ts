/**
 * Goal: whichever bit of a member's state rots, at rest or in use, no read misses a key or returns a value of
 * another revision.
 *
 * Method: build a LevelDB state with tables, an unflushed log, history, a compaction and a stored
 * index, and a snapshot of it. Flip one random bit in one file, and open the state as a replica
 * does. It must be rejected, or every read path must match a model that keeps all revisions.
 * `test:long` flips 1,000 bits at rest, a plain run 100, and each half as many in use.
 */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import { MemoryEngine, type EngineSet } from '../../engine';
import { LevelEngineSet } from '../../engine/level/level-engine-set';
import { isCorruption, isStoreError } from '../../errors';
import type { KeyValue } from '../../kv';
import { tuningWith } from '../../tuning';
import { StateImport } from '../snapshot/state-import';
import { StateStore } from '../state-store';
import { ALL, at, Bench, CLUSTER, LEASE, put, remove, times } from '../test-support';

const FLIPS = isLongRun ? 1_000 : 100;
const SEED = 'bit flips';
const KEYS = 150;

/** The acceptable outcomes of a flip. A wrong read result fails the test. */
type FlipResult =
  | 'harmless'
  | 'refused'
  /** Entries are missing that Raft may have released. Its own check at open detects that (R44). */
  | 'left to the log';

const SNAPSHOT = 'a snapshot';
const root = mkdtempSync(join(tmpdir(), 'keelson-flips-'));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const enginesAt = (directory: string, options = {}): EngineSet =>
  new LevelEngineSet({ disk: new RealDisk(directory), root: directory, ...options });
/** Opens the state as a large one is opened (S72). */
const UNVERIFIED = { clock: new RealClock(), tuning: tuningWith({ verifiedFirstBytesMax: 0 }) };

/** Every readable revision as text: key, value, revisions. */
type Model = ReadonlyMap<number, ReadonlyMap<string, string>>;

interface Sound {
  readonly model: Model;
  readonly compactRevision: number;
  /** Raft's log starts after this index, so a state that ends earlier has lost data for good. */
  readonly durableIndex: number;
  readonly header: Uint8Array;
  readonly snapshot: Uint8Array;
}

const describe = ({ value, createRevision, modRevision, version, leaseId }: KeyValue): string =>
  `${fromUtf8(value)} ${createRevision} ${modRevision} ${version} ${leaseId}`;

const asMap = (keyValues: readonly KeyValue[]): Map<string, string> =>
  new Map(keyValues.map((keyValue) => [fromUtf8(keyValue.key), describe(keyValue)]));

/** Writes a state of some hundred keys; some changes are in tables, some in LevelDB's log. */
async function writeSound(directory: string): Promise<Sound> {
  const engines = enginesAt(directory);
  const engine = await engines.open();
  const store = await StateStore.open({ engine, clusterId: CLUSTER });
  const bench = new Bench(engine, store);
  const random = new SeededRandom(SEED);
  const model = new Map<number, ReadonlyMap<string, string>>();
  await bench.one({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 60 });
  const change = async (changes: number): Promise<void> => {
    for (let i = 0; i < changes; i++) {
      const key = `key ${random.below(KEYS)}`;
      const value = String(random.below(1e9)).repeat(1 + random.below(20));
      const isPut = random.below(5) > 0;
      await bench.apply(
        isPut ? put(key, value, random.pick(['0'.repeat(16), LEASE])) : remove(key),
      );
      model.set(store.revision(), asMap((await store.ranges.list(ALL)).keyValues));
    }
  };
  await change(300);
  await store.flush();
  await change(100);
  await store.indexStore.store();
  await bench.one({ kind: 'compact', revision: at(store.revision() - 200) });
  while (await store.compactSlice(100));
  await store.flush();
  await change(100);
  const source = store.export();
  const { header } = await source.meta();
  const pieces: Uint8Array[] = [];
  for (let piece = await source.next(1e6); piece; piece = await source.next(1e6))
    pieces.push(piece);
  source.close();
  const sound = {
    model,
    compactRevision: store.compactRevision(),
    durableIndex: store.durableAppliedIndex(),
    header,
    snapshot: Buffer.concat(pieces),
  };
  // Not `store.close()`: that would flush, and leave nothing in LevelDB's log.
  await engines.close();
  return sound;
}

/** Reads by every path, and compares all with the model. */
async function readAll({ ranges, events }: StateStore, sound: Sound): Promise<void> {
  const { revision: current } = await ranges.list(ALL, { limit: 1 });
  const modelAt = (revision: number): ReadonlyMap<string, string> =>
    sound.model.get(revision) ?? new Map<string, string>();
  const check = (revision: number, key: string, found: KeyValue | undefined): void => {
    const text = found && describe(found);
    if (modelAt(revision).get(key) !== text) throw new Error(`${key} at ${revision}: ${text}`);
  };
  const keys = Array.from({ length: KEYS }, (_, i) => `key ${i}`);
  for (let revision = sound.compactRevision; revision <= current; revision += 37) {
    const { keyValues } = await ranges.list(ALL, { revision: at(revision) });
    const found = new Map(keyValues.map((each) => [fromUtf8(each.key), each]));
    for (const key of keys) check(revision, key, found.get(key));
    const key = `key ${revision % KEYS}`;
    check(revision, key, (await ranges.get(utf8(key), at(revision))).keyValue);
  }
  const { keyValues } = await ranges.list(ALL);
  if (keyValues.length !== modelAt(current).size) throw new Error('the list has other keys');
  for (const each of keyValues) check(current, fromUtf8(each.key), each);
  for (const key of keys) check(current, key, (await ranges.get(utf8(key))).keyValue);
  const { changes } = await events.read(at(sound.compactRevision));
  if (changes.length !== current - sound.compactRevision + 1) throw new Error('events are missing');
  for (const { revision, events: each } of changes) {
    for (const { kind, keyValue, previous } of each) {
      const key = fromUtf8(keyValue.key);
      check(revision, key, kind === 'put' ? keyValue : undefined);
      check(revision - 1, key, previous);
    }
  }
}

/** Opens and reads a state as its member would. */
async function judge(
  open: () => Promise<StateStore>,
  sound: Sound,
  mayFailReads = false,
): Promise<FlipResult> {
  let store: StateStore | undefined;
  try {
    store = await open();
    if (store.applied().index < sound.durableIndex) return 'left to the log';
    await readAll(store, sound);
    return 'harmless';
  } catch (error) {
    const isDetected = isStoreError(error) && error.code === 'STORE_CORRUPT';
    if (isDetected && (store === undefined || mayFailReads)) return 'refused';
    throw error;
  }
}

function flipBit(bytes: Uint8Array, random: SeededRandom): Uint8Array {
  const flipped = Uint8Array.from(bytes);
  const where = random.below(flipped.length);
  flipped[where] = (flipped[where] as number) ^ (1 << random.below(8));
  return flipped;
}

async function judgeSnapshot(sound: Sound, random: SeededRandom): Promise<FlipResult> {
  const isHeader = random.below(4) === 0;
  const header = isHeader ? flipBit(sound.header, random) : sound.header;
  const snapshot = isHeader ? sound.snapshot : flipBit(sound.snapshot, random);
  const open = async (): Promise<StateStore> => {
    const engine = new MemoryEngine();
    const sink = new StateImport({ engine, clusterId: CLUSTER, header });
    await sink.write(snapshot);
    await sink.finish();
    return StateStore.open({ engine, clusterId: CLUSTER });
  };
  return judge(open, sound);
}

/** Copies the intact engine set, replacing the contents of `file` with `bytes`. */
function copyWith(file: string, bytes: Uint8Array, options = {}): EngineSet {
  const directory = join(root, 'flipped');
  rmSync(directory, { recursive: true, force: true });
  cpSync(join(root, 'sound'), directory, { recursive: true });
  writeFileSync(join(directory, file), bytes);
  return enginesAt(directory, options);
}

async function judgeFile(sound: Sound, file: string, random: SeededRandom): Promise<FlipResult> {
  const flipped = flipBit(readFileSync(join(root, 'sound', file)), random);
  const isUnverified = random.below(2) === 0;
  const engines = copyWith(file, flipped, isUnverified ? UNVERIFIED : {});
  try {
    const open = async (): Promise<StateStore> =>
      StateStore.open({ engine: await engines.open(), clusterId: CLUSTER });
    return await judge(open, sound, isUnverified);
  } finally {
    await engines.close();
  }
}

function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)))
    .filter((file) => readFileSync(join(directory, file)).length > 0)
    .sort();
}

/** The live tables of the sound state. A merge beside its close may have left others. */
async function soundTables(): Promise<string[]> {
  const tables = filesIn(join(root, 'sound')).filter((file) => file.endsWith('.ldb'));
  const first = tables[0] as string;
  const engines = copyWith(first, readFileSync(join(root, 'sound', first)));
  await engines.open();
  await engines.close();
  return tables.filter((file) => filesIn(join(root, 'flipped')).includes(file));
}

t.setTimeout(600_000);

let sound: Sound;
t.before(async () => (sound = await writeSound(join(root, 'sound'))));

t.test(`${FLIPS} single bit flips are each detected or harmless`, async (t) => {
  const places = [...filesIn(join(root, 'sound')), SNAPSHOT];
  const outcomes = new Map<string, number>();
  for (let flip = 0; flip < FLIPS; flip++) {
    const random = new SeededRandom(`${SEED} ${flip}`);
    const file = random.pick(places);
    try {
      const outcome = await (file === SNAPSHOT
        ? judgeSnapshot(sound, random)
        : judgeFile(sound, file, random));
      const what = `${outcome}: ${file.replace(/\d{3,}/, 'N')}`;
      outcomes.set(what, (outcomes.get(what) ?? 0) + 1);
    } catch (error) {
      t.fail(`flip ${flip} in ${file}: ${String(error)}`);
    }
  }
  for (const [what, times] of [...outcomes].sort()) t.comment(`${times} x ${what}`);
  t.ok(outcomes.size >= 5, 'different files were hit where it matters');
});

t.test('a bit that flips under a running member fails a read, or is harmless', async (t) => {
  const tables = await soundTables();
  const outcomes = new Set<FlipResult>();
  for (let flip = 0; flip < FLIPS / 2; flip++) {
    const random = new SeededRandom(`running ${flip}`);
    const file = random.pick(tables);
    const bytes = readFileSync(join(root, 'sound', file));
    const engines = copyWith(file, bytes);
    const store = await StateStore.open({ engine: await engines.open(), clusterId: CLUSTER });
    writeFileSync(join(root, 'flipped', file), flipBit(bytes, random), { flag: 'r+' });
    outcomes.add(await judge(() => Promise.resolve(store), sound, true));
    await engines.close();
  }
  t.same([...outcomes].sort(), ['harmless', 'refused']);
});

t.test('a table that rots under a running member is found by the next scrub', async (t) => {
  const tables = await soundTables();
  t.not(tables.length, 0);
  for (const file of tables) {
    const bytes = readFileSync(join(root, 'sound', file));
    const engines = copyWith(file, bytes);
    const engine = await engines.open();
    const store = await StateStore.open({ engine, clusterId: CLUSTER });
    await store.checks.scrub(() => Promise.resolve());
    writeFileSync(join(root, 'flipped', file), flipBit(bytes, new SeededRandom(file)));
    const scrub = store.checks.scrub(() => Promise.resolve());
    await t.rejects(scrub, { code: 'STORE_CORRUPT', message: /is corrupt: file \d+\.ldb/ });
    await engines.close();
  }
});

t.test('a single member serves beside a zeroed sector, also after a restart', async (t) => {
  const directory = join(root, 'zeroed');
  const random = new SeededRandom('zeroed');
  const keys = times(500, (i) => `key ${i}`);
  const start = async () => {
    const engines = enginesAt(directory, { clock: new RealClock() });
    const engine = await engines.open({ isOnlyCopy: true });
    return { engines, engine, store: await StateStore.open({ engine, clusterId: CLUSTER }) };
  };
  const lostKeys = async ({ ranges }: StateStore): Promise<number> => {
    const reads = await Promise.allSettled(keys.map((key) => ranges.get(utf8(key))));
    t.ok(
      reads.every((it) => (it.status === 'rejected' ? isCorruption(it.reason) : it.value.keyValue)),
    );
    return reads.filter(({ status }) => status === 'rejected').length;
  };
  const { engines, engine, store } = await start();
  const bench = new Bench(engine, store);
  for (const key of keys)
    await bench.apply(put(key, Buffer.from(random.bytes(7_500)).toString('base64')));
  await store.indexStore.store();
  await store.reclaimer.pass('rewrite');
  const path = filesIn(directory)
    .map((file) => join(directory, file))
    .find((file) => file.endsWith('.ldb') && readFileSync(file).includes('key 250')) as string;
  const bytes = readFileSync(path);
  const sector = (bytes.length >> 10) << 9;
  writeFileSync(path, bytes.fill(0, sector, sector + 512), { flag: 'r+' });
  await t.rejects(
    store.checks.scrub(() => Promise.resolve()),
    { code: 'STORE_CORRUPT' },
  );
  t.equal(await lostKeys(store), 0, 'the cache has them all');
  store.cache.close();
  t.ok([1, 2, 3, 4].includes(await lostKeys(store)), 'those of the block');
  await t.rejects(store.reclaimer.pass('rewrite'), { code: 'STORE_CORRUPT' });
  await bench.apply(put('unflushed', ''));
  const tables = filesIn(directory).filter((file) => file.endsWith('.ldb'));
  await store.close();
  await engines.close();
  t.same(
    filesIn(directory).filter((file) => file.endsWith('.ldb')),
    tables,
    'a stop adds no table',
  );

  const again = await start();
  t.teardown(() => again.engines.close());
  const lost = await lostKeys(again.store);
  t.ok(lost > 0 && lost < keys.length / 2, `the table has ${lost} keys`);
});
