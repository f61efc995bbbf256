/**
 * Goal: a conversion leaves the old state or the whole new one, whatever cuts it or is wrong with
 * the old state (S60).
 * Method: the archive has the records and the snapshot of a small state of 0.9.0, and what that
 * release read from it. It has unfinished sweeps, retained history, users, leases and a session.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { salvageDirectory } from '../../../backup/save/salvage';
import { EMPTY_BYTES, equalBytes } from '../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine, MemoryEngineSet, type EngineEntry } from '../../../store/engine';
import { OverlayEngineSet, type EngineSet } from '../../../store/engine';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import { hasLegacyLayout, LegacySnapshotCheck, upgradeSnapshot } from '../../../store/legacy';
import { checkCapacity } from '../../../store/legacy/needs';
import { OLD_NAMESPACE } from '../../../store/legacy/records';
import { KeyIndex, META_KEYS, NAMESPACE, putDamaged, putInstalled } from '../../../store/mvcc';
import { putMetaCounter, RecordWriter, type RecordSink } from '../../../store/mvcc';
import { indexBytesOf, SnapshotCheck } from '../../../store/state';
import { Bench, CONF, put, times } from '../../../store/state/test-support';
import { DEFAULT_TUNING, tuningWith } from '../../../store/tuning';
import { unpack } from '../frozen/archive';
import {
  convert,
  describeState,
  enginesWith,
  expectSame,
  fill,
  oldStateOf,
  recordsOf,
} from './states';

interface Frozen {
  /** Keys and values in hex. */
  readonly records: readonly (readonly [string, string])[];
  readonly backup: { readonly header: string; readonly stream: string; readonly keys: number };
  readonly description: unknown;
}

const { current, shadow, revisionLog, history, sweep } = OLD_NAMESPACE;
/** The namespaces of which every third record is damaged, and those of which each one is. */
const MANY: readonly number[] = [NAMESPACE.journal, current, shadow, revisionLog, history];
const FEW: readonly number[] = [sweep, NAMESPACE.lease, NAMESPACE.user, NAMESPACE.session];

const folder = t.testdir();
const bytes = (hex: string): Uint8Array => Buffer.from(hex, 'hex');
let frozen: Frozen;
let records: readonly EngineEntry[];

t.before(async () => {
  await unpack('0.9.0-state', folder);
  frozen = JSON.parse(readFileSync(join(folder, 'state.json'), 'utf8')) as Frozen;
  records = frozen.records.map(([key, value]) => ({ key: bytes(key), value: bytes(value) }));
});

async function expectWhole(engines: MemoryEngineSet): Promise<void> {
  await convert(engines);
  const { store } = await Bench.open(engines.current.fork(), { retainsHistory: true });
  expectSame('engines', engines.count, 1);
  expectSame('state', await describeState(store), frozen.description);
}

async function expectUnchanged(engines: MemoryEngineSet, before = records): Promise<void> {
  expectSame('engines', engines.count, 1);
  expectSame('records', await recordsOf(engines.current), before);
}

async function withRecord(write: (writer: RecordWriter, sink: RecordSink) => void) {
  const engines = await enginesWith(records);
  const batch = engines.current.batch();
  write(new RecordWriter(), batch);
  await batch.write();
  return engines;
}

/** Ends the process at step `at` of a conversion. Undefined if it has fewer steps. */
async function cutAt(
  at: number,
  remains: (engines: MemoryEngineSet) => MemoryEngineSet,
): Promise<MemoryEngineSet | undefined> {
  let left = Infinity;
  let end: (next: MemoryEngineSet) => void = () => undefined;
  const ended = new Promise<MemoryEngineSet>((resolve) => (end = resolve));
  const step = (): Promise<never> | undefined => {
    if (--left !== 0) return undefined;
    end(remains(engines));
    return new Promise(() => undefined);
  };
  const engines = await enginesWith(records, new MemoryEngineSet({ gate: step }));
  engines.beforeChange = () => void step();
  left = at;
  const converted = convert(engines, { faults: step, tuning: tuningWith({ bulkBatchBytes: 1 }) });
  return Promise.race([ended, converted.then(() => undefined)]);
}

t.test('a kill or a power cut at each step leaves the old state or the new one', async (t) => {
  const random = new SeededRandom('cuts');
  const found = new Set<string>();
  for (const remains of [
    (engines: MemoryEngineSet) => engines.killed(),
    (engines: MemoryEngineSet) => engines.powerCut(random),
  ]) {
    for (let at = 1, engines; (engines = await cutAt(at, remains)); at++) {
      const isOld = hasLegacyLayout(engines.current);
      found.add(`${isOld ? 'old' : 'new'} of ${engines.count}`);
      if (isOld) expectSame('records', await recordsOf(engines.current), records);
      await expectWhole(engines);
    }
  }
  t.strictSame([...found], ['old of 1', 'old of 2', 'new of 2']);
});

t.test('a missing or corrupt record fails the conversion, or is not needed', async (t) => {
  const causes = new Set<string>();
  for (const [at, { key, value }] of records.entries()) {
    if (MANY.includes(key[0]!) ? at % 3 !== 0 : !FEW.includes(key[0]!)) continue;
    const flipped = { key, value: value.map((byte, i) => (i === 0 ? byte ^ 1 : byte)) };
    for (const damaged of [records.toSpliced(at, 1), records.with(at, flipped)]) {
      const engines = await enginesWith(damaged);
      const error = await convert(engines).then(
        () => undefined,
        (thrown: unknown) => thrown as Error,
      );
      if (error !== undefined) {
        causes.add(/is corrupt: (.*) salvage of 0\.9\.0/.exec(error.message)![1]!);
        await expectUnchanged(engines, damaged);
      } else await expectWhole(engines);
    }
  }
  for (const cause of [
    'checksum mismatch',
    'the journal',
    'state hash mismatch',
    'is missing a change',
    'the history does not match',
    'attached to a missing lease',
  ]) {
    t.match([...causes].join('\n'), cause);
  }
});

t.test('a state that is marked as corrupt, or is of another cluster, stays', async (t) => {
  const marked = await withRecord((writer, sink) => putDamaged(writer, sink, 'a bad block'));
  await t.rejects(convert(marked), { code: 'STORE_CORRUPT', message: /a bad block/ });
  t.ok(hasLegacyLayout(marked.current));
  const engines = await enginesWith(records);
  await t.rejects(convert(engines, { clusterId: '00000000000000c2' }), /belongs to cluster/);
  await t.rejects(convert(engines, { keepsOldFormat: true }), /a command does not convert/);
  await expectUnchanged(engines);
});

t.test('without enough space or memory it changes nothing, and says how much', async (t) => {
  const root = t.testdir();
  const disk = new RealDisk(root);
  t.teardown(() => disk.close());
  const withEngines = async <T>(use: (engines: EngineSet) => Promise<T>): Promise<T> => {
    const options = { clock: new RealClock(), limits: DEFAULT_TUNING.overlay };
    const engines = new OverlayEngineSet(new LevelEngineSet({ disk, root }), options);
    return use(engines).finally(() => engines.close());
  };
  await withEngines(async (engines) => fill(await engines.open(), records));
  await t.rejects(
    withEngines((engines) => convert(engines, { indexBytes: 1_000 })),
    { code: 'STORE_NO_SPACE', message: /leases need 1 MiB of memory.* Run it with 64 MiB/ },
  );
  let freeBytes = 14 * 2 ** 20;
  disk.freeBytes = () => Promise.resolve(freeBytes);
  await t.rejects(withEngines(convert), {
    code: 'STORE_NO_SPACE',
    message: /needs 1 MiB of disk space.*reserve\. Free 3 MiB more.* Nothing was changed/,
  });
  t.strictSame((await disk.list('state')).toSorted(), ['1', 'CURRENT-STATE']);
  const found = await withEngines(async (engines) => recordsOf(await engines.open()));
  expectSame('records', found, records);
  freeBytes += 3 * 2 ** 20;
  t.notOk(await withEngines((engines) => convert(engines).then(hasLegacyLayout)));
  t.strictSame((await disk.list('state')).toSorted(), ['2', 'CURRENT-STATE']);
});

t.test('a state that would be full for good stays, and names what it needs', async (t) => {
  const withRoom = records.filter(({ key }) => key[0] !== NAMESPACE.alarm);
  const converted = await enginesWith(records);
  await convert(converted, { quotaBytes: 1 });
  t.notOk(hasLegacyLayout(converted.current), 'it is full already');
  const { store } = await Bench.open(converted.current);
  const { index } = store;
  const tables = store.tableSizes();
  // The alarm's record is not in `withRoom`.
  const { key, value } = records.find((each) => !withRoom.includes(each))!;
  const quotaBytes = Math.ceil((store.usedBytes() - key.length - value.length) / 0.9);
  const engines = await enginesWith(withRoom);
  await t.rejects(convert(engines, { quotaBytes: index.liveBytes }), {
    code: 'STORE_NO_SPACE',
    message: RegExp(`Raise the quota to ${quotaBytes} bytes.* Nothing was changed`),
  });
  await expectUnchanged(engines, withRoom);
  for (const [capacity, why] of [
    [
      { quotaBytes: store.usedBytes(), indexBytes: indexBytesOf({ index, tables }) },
      'it just fits',
    ],
    [{ quotaBytes: (index.liveBytes + tables.recordBytes) / 0.89 }, 'a compaction will make room'],
  ] as const) {
    await t.resolves(convert(await enginesWith(withRoom), capacity), why);
  }
});

t.test('the index of a converted state must leave the room for deletes', async (t) => {
  const bench = await Bench.open();
  await bench.apply(...times(1_000, (i) => put(`k${i}`, '')));
  const { index } = bench.store;
  const tables = bench.store.tableSizes();
  const sizes = { index, tables, usedBytes: 0, fileBytes: 0, density: 1, alarms: [] };
  const check = (indexBytes: number): void => checkCapacity(bench.engine, sizes, { indexBytes });
  t.throws(() => check(index.memoryBytes), /leases need 1 MiB of memory.* Run it with 64 MiB/);
  t.doesNotThrow(() => check(indexBytesOf(sizes)));
});

t.test('keys with a long common prefix need only the memory of their index', async (t) => {
  const old = oldStateOf(times(2_000, (i) => [`${'/deep'.repeat(600)}/${i}`, EMPTY_BYTES]));
  await t.resolves(convert(await enginesWith(old), { indexBytes: 600_000 }), 'a tenth of them');
  await t.rejects(convert(await enginesWith(old), { indexBytes: 200_000 }), /of memory/);
});

t.test('history beyond the budget is converted, but no index beyond the memory', async (t) => {
  const { store } = await Bench.open((await convert(await enginesWith(records))) as MemoryEngine);
  const indexBytes = Math.ceil(
    0.6 * indexBytesOf({ index: store.index, tables: { memoryBytes: 0 } }),
  );
  await t.resolves(convert(await enginesWith(records), { indexBytes }));
  const old = oldStateOf(times(10_000, (i) => [`${i}${'-'.repeat(1_000)}`, EMPTY_BYTES]));
  const engines = await enginesWith(old);
  const before = await recordsOf(engines.current);
  const puts = t.capture(KeyIndex.prototype, 'put', Reflect.get(KeyIndex.prototype, 'put'));
  await t.rejects(convert(engines, { indexBytes: 1_000_000 }), /need 1\d MiB.* compact their/);
  t.ok(puts().length <= 2_000, 'it stops early');
  await expectUnchanged(engines, before);
});

t.test('the disk space that the manual names is enough for any kind of values', async (t) => {
  const random = new SeededRandom('values');
  for (const [name, count, valueOf] of [
    ['none', 10_000, () => EMPTY_BYTES],
    ['compressible', 100, () => new Uint8Array(100_000)],
    ['random', 30, () => random.bytes(100_000)],
  ] as const) {
    const root = join(folder, name);
    mkdirSync(root);
    const disk = new RealDisk(root);
    const engines = new LevelEngineSet({ disk, root });
    const old = await engines.open();
    await fill(old, oldStateOf(times(count, (i) => [`${i}`, valueOf()])));
    await old.flush();
    const oldBytes = await old.sizeBytes();
    await engines.close();
    const neededBytes = Math.ceil(2.5 * oldBytes) + 80 * count;
    disk.freeBytes = () => Promise.resolve(neededBytes + 16 * 2 ** 20);
    const again = new LevelEngineSet({ disk, root });
    const bytes = await (await convert(again)).sizeBytes();
    await again.close();
    await disk.close();
    t.ok(bytes < neededBytes, `${name}: ${bytes} of ${neededBytes} bytes`);
  }
});

t.test('the records that describe the member survive, and the check is done', async (t) => {
  const engines = await withRecord((writer, sink) => {
    putInstalled(writer, sink, { index: 7, term: 1, configuration: CONF });
    putMetaCounter(writer, sink, META_KEYS.unchecked, 7);
  });
  const old = engines.current.fork();
  const engine = await convert(engines);
  for (const name of ['flushed', 'installed', 'grants', 'untimed'] as const) {
    t.ok(equalBytes(engine.getSync(META_KEYS[name])!, old.getSync(META_KEYS[name])!), name);
  }
  t.equal(engine.getSync(META_KEYS.unchecked), undefined);
});

t.test('an old backup is verified, and becomes a stream of today', async (t) => {
  const { keys } = frozen.backup;
  const header = bytes(frozen.backup.header);
  const stream = bytes(frozen.backup.stream);
  const upgrade = (...pieces: Uint8Array[]) =>
    upgradeSnapshot({ header, pieces }, new MemoryEngine());
  const old = new LegacySnapshotCheck(header);
  old.look(stream);
  old.finish();
  const upgraded = await upgrade(stream.subarray(0, 999), stream.subarray(999));
  const check = new SnapshotCheck(upgraded.header, { buildsIndex: true });
  for await (const piece of upgraded.pieces()) check.look(piece);
  check.finish();
  t.strictSame([old.keys, check.keys], [keys, keys]);
  t.strictSame(check.header.applied.stateHash, old.header.applied.stateHash);
  await t.rejects(upgrade(stream.subarray(0, -1)), /corrupt: unexpected end of data/);
  for (let at = 0; at < stream.length; at += 97) {
    const flipped = stream.map((byte, i) => (i === at ? byte ^ 4 : byte));
    await t.rejects(upgrade(flipped), { code: 'STORE_CORRUPT' });
  }
});

t.test('an intact directory of 0.9.0 is salvaged whole', async (t) => {
  const root = t.testdir();
  await unpack('0.9.0-shared-store', root);
  const report = await salvageDirectory(join(root, 'stopped', 'data'), join(root, 'saved'), {});
  t.has(report, { isComplete: true });
  t.ok(report.keys > 0);
});
