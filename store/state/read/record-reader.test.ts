/** How the records that the index names are fetched: on this thread, or by the engine's. */
import t from 'tap';
import { runSteps } from '../../../base/async/steps';
import { fromUtf8 } from '../../../base/encoding/bytes';
import { changeKey, type RecordName } from '../../mvcc';
import { tuningWith } from '../../tuning';
import { at, Bench, put, ReadCounter, remove, times, txnOf } from '../test-support';
import { RecordReader } from './record-reader';

const lookups = { syncRecords: 2, applySyncRecords: 2, syncMs: 4 };
const tuning = tuningWith({ lookups, turnBytes: 100 });
const nameOf = (main: number, sub = 0, bytes = 30): RecordName => ({ main: at(main), sub, bytes });

/** Revisions 2 to 21 have one put each, 22 has ten, and 23 a delete. The key names the record. */
async function open() {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine);
  const many = txnOf(times(10, (sub) => put(`22.${sub}`, '')));
  await bench.apply(...times(20, (i) => put(`${i + 2}.0`, '')), many, remove('2.0'));
  const reader = new RecordReader({ engine, tuning });
  const costOf = async (names: readonly RecordName[]): Promise<string> => {
    engine.lookups = 0;
    const reading = runSteps(reader.all(names));
    t.same(
      (await reading).map(({ key }) => fromUtf8(key)),
      names.map(({ main, sub }) => `${main}.${sub}`),
    );
    if (!(reading instanceof Promise)) return 'at once';
    return `${engine.lookups} lookups`;
  };
  return { engine, reader, costOf };
}

const namesOf = (...mains: number[]): RecordName[] => mains.map((main) => nameOf(main));

t.test('few small records are read at once, and others by lookups', async (t) => {
  const { costOf } = await open();
  t.equal(await costOf(namesOf(9, 3)), 'at once');
  t.equal(await costOf([nameOf(9, 0, 50), nameOf(3, 0, 50)]), '2 lookups', 'a full turn');
  t.equal(await costOf(namesOf(4, 3, 2)), '3 lookups');
  t.equal(await costOf([nameOf(22, 7), nameOf(21), nameOf(22, 3)]), '3 lookups');
});

t.test('a record that is missing or no put is corruption, on each way (S7)', async (t) => {
  const { engine, reader } = await open();
  engine.corrupt(changeKey(4, 0), undefined);
  for (const names of [namesOf(4), namesOf(2, 4, 9), namesOf(2, 3, 4, 5), namesOf(23)]) {
    await t.rejects(reader.read(names), { code: 'STORE_CORRUPT', message: /record .* is missing/ });
  }
});
