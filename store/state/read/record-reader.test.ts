/** How the records that the index names are fetched: on this thread, by lookups or by scans. */
import t from 'tap';
import { runSteps } from '../../../base/async/steps';
import { fromUtf8 } from '../../../base/encoding/bytes';
import { changeKey, corrupt, type RecordName } from '../../mvcc';
import { tuningWith } from '../../tuning';
import { at, Bench, put, ReadCounter, remove, times, txnOf } from '../test-support';
import { RecordReader } from './record-reader';

const lookups = { syncRecords: 2, applySyncRecords: 2, syncMs: 4, runRecords: 4, runGap: 2 };
const tuning = tuningWith({ lookups, turnBytes: 100 });
const nameOf = (main: number, sub = 0, bytes = 30): RecordName => ({ main: at(main), sub, bytes });

/** Revisions 2 to 21 have one put each, 22 has ten, and 23 a delete. The key names the record. */
async function open(valueOf: (main: number) => string = () => '') {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine);
  const many = txnOf(times(10, (sub) => put(`22.${sub}`, '')));
  await bench.apply(...times(20, (i) => put(`${i + 2}.0`, valueOf(i + 2))), many, remove('2.0'));
  const reader = new RecordReader({ engine, tuning });
  const costOf = async (names: readonly RecordName[]): Promise<string> => {
    engine.iterators = engine.lookups = 0;
    const reading = runSteps(reader.all(names));
    t.same(
      (await reading).map(({ key }) => fromUtf8(key)),
      names.map(({ main, sub }) => `${main}.${sub}`),
    );
    if (!(reading instanceof Promise)) return 'at once';
    return `${engine.iterators} scans, ${engine.lookups} lookups`;
  };
  return { engine, reader, costOf };
}

const namesOf = (...mains: number[]): RecordName[] => mains.map((main) => nameOf(main));

t.test('few small records are read at once, neighbours by a scan, others by lookups', async (t) => {
  const { costOf } = await open();
  t.equal(await costOf(namesOf(9, 3)), 'at once');
  t.equal(await costOf([nameOf(9, 0, 50), nameOf(3, 0, 50)]), '0 scans, 2 lookups', 'a full turn');
  t.equal(await costOf(namesOf(4, 3, 2)), '0 scans, 3 lookups');
  t.equal(await costOf(namesOf(8, 2, 6, 4)), '1 scans, 0 lookups');
  t.equal(await costOf(namesOf(2, 4, 7, 9)), '0 scans, 4 lookups');
  t.equal(await costOf(namesOf(19, 18, 17, 16, 12, 5, 4, 3, 2)), '2 scans, 1 lookups');
  const subs = (...each: number[]): RecordName[] => each.map((sub) => nameOf(22, sub));
  t.equal(await costOf(subs(9, 3, 7, 5)), '1 scans, 0 lookups');
  t.equal(await costOf([...namesOf(21), ...subs(1, 2, 3)]), '1 scans, 0 lookups');
  t.equal(await costOf([...namesOf(21), ...subs(2, 3, 4)]), '0 scans, 4 lookups');
});

t.test('a scan that passes large records gives up, and looks the rest up', async (t) => {
  const { costOf } = await open((main) => (main === 3 ? 'x'.repeat(1_000) : ''));
  t.equal(await costOf(namesOf(2, 4, 6, 8)), '1 scans, 2 lookups');
});

t.test('a record that is missing or no put is corruption, on each way (S7)', async (t) => {
  const { engine, reader } = await open();
  engine.corrupt(changeKey(4, 0), undefined);
  for (const names of [namesOf(4), namesOf(2, 4, 9), namesOf(2, 3, 4, 5), namesOf(23)]) {
    await t.rejects(reader.read(names), { code: 'STORE_CORRUPT', message: /record .* is missing/ });
  }
});

t.test('lookups replace a scan that the engine rejects for damage nearby (S7)', async (t) => {
  const { engine, reader } = await open();
  const failWith = (error: Error): void => {
    engine.iterate = () => ({ next: () => Promise.reject(error), close: () => Promise.resolve() });
  };
  failWith(corrupt('memory', 'a bad block'));
  t.equal((await reader.read(namesOf(2, 3, 4, 5))).filter(Boolean).length, 4);
  failWith(new Error('EIO'));
  await t.rejects(reader.read(namesOf(2, 3, 4, 5)), /EIO/);
});
