/** A batch fetches each key of its ranges once, however many operations address it. */
import t from 'tap';
import fc from 'fast-check';
import { NO_ID } from '../../base/encoding/hex-id';
import { isInRange } from '../key-range';
import type { KeyRange, KeyValue, Revision } from '../kv';
import { joinRanges, ReadSet } from './read-set';

const REVISION = 5 as Revision;
/** Short keys over a small alphabet, so that ranges often touch, nest and repeat. */
const KEY = fc.uint8Array({ maxLength: 2, max: 3 });
const RANGE: fc.Arbitrary<KeyRange> = fc.record({
  start: KEY,
  end: fc.option(KEY, { nil: undefined }),
});

function pair(key: Uint8Array): KeyValue {
  const revisions = { createRevision: REVISION, modRevision: REVISION, version: 1 };
  return { key, value: key, ...revisions, leaseId: NO_ID };
}

const ALL: readonly KeyValue[] = [0, 1, 2, 3]
  .flatMap((a) => [[a], ...[0, 1, 2, 3].map((b) => [a, b])])
  .map((bytes) => pair(Uint8Array.from(bytes)));

const within = (range: KeyRange): readonly KeyValue[] =>
  ALL.filter(({ key }) => isInRange(key, range));

t.test('every range returns its keys, and no key is fetched twice', (t) => {
  fc.assert(
    fc.property(fc.array(RANGE, { minLength: 1, maxLength: 8 }), (wanted) => {
      const readSet = new ReadSet();
      const fetched: KeyValue[] = [];
      for (const range of joinRanges(wanted)) {
        const found = within(range);
        fetched.push(...found);
        readSet.addPast(range, REVISION, found);
        const records = found.map((keyValue) => {
          return { keyValue, modSub: 0, engineKey: keyValue.key, engineValue: keyValue.value };
        });
        readSet.addCurrent(range, records);
      }
      const expected = ALL.filter(({ key }) => wanted.some((range) => isInRange(key, range)));
      t.same(fetched, expected);
      for (const range of wanted) {
        t.same(readSet.past(range, REVISION), within(range));
        t.same(
          readSet.current(range)?.map(({ keyValue }) => keyValue),
          within(range),
        );
      }
    }),
  );
  t.end();
});

t.test('a range that was not fetched is not mistaken for an empty one', (t) => {
  const readSet = new ReadSet();
  const [a, b, c] = [1, 2, 3].map((byte) => Uint8Array.of(byte)) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ];
  readSet.addCurrent({ start: a, end: b }, []);
  t.same(readSet.current({ start: a, end: b }), []);
  for (const end of [c, undefined]) t.equal(readSet.current({ start: a, end }), undefined);
  t.equal(readSet.current({ start: b, end: c }), undefined);
  t.equal(readSet.past({ start: a, end: b }, REVISION), undefined);
  t.end();
});
