/** How ranges are joined, and their pairs selected. */
import { deepStrictEqual } from 'node:assert';
import fc from 'fast-check';
import t from 'tap';
import { NO_ID } from '../../base/encoding/hex-id';
import { SeededRandom, type Random } from '../../base/ports/random';
import { isInRange } from '../key-range';
import type { KeyRange, KeyValue, Revision, Selection } from '../kv';
import { pairPicker, type WantedPairs } from './selection';
import { joinRanges } from './txn-needs';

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

t.test('joined ranges have every wanted key once, in order', (t) => {
  fc.assert(
    fc.property(fc.array(RANGE, { minLength: 1, maxLength: 8 }), (wanted) => {
      const expected = ALL.filter(({ key }) => wanted.some((range) => isInRange(key, range)));
      t.same(joinRanges(wanted).flatMap(within), expected);
    }),
  );
  t.end();
});

// Compares `pairPicker` with a model that sorts all pairs in memory.

const TARGETS = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;

function drawPairs(random: Random): KeyValue[] {
  return Array.from({ length: random.below(40) }, (_, i) => ({
    key: Buffer.from([i >> 4, i & 15]),
    // A pair counts as 100, 200 or 300 bytes, so sums often equal the byte limit.
    value: Buffer.from(random.pick(['x', 'y']).repeat(random.pick([34, 134, 234]))),
    createRevision: (1 + random.below(5)) as Revision,
    modRevision: (1 + random.below(9)) as Revision,
    version: 1 + random.below(3),
    leaseId: NO_ID,
  }));
}

function drawWanted(random: Random): WantedPairs & { readonly selection: Selection } {
  const bound = (): Revision => random.pick([0, 0, 0, 2, 4]) as Revision;
  return {
    limit: random.pick([0, 1, 5, 39, 40]),
    keysOnly: random.below(2) === 0,
    bytesMax: random.pick([1, 1000, 4000, Infinity]),
    selection: {
      sortBy: random.pick(TARGETS),
      order: random.pick(['ascending', 'descending'] as const),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    },
  };
}

function expected(pairs: readonly KeyValue[], wanted: ReturnType<typeof drawWanted>): unknown {
  const { limit = 0, keysOnly = false, bytesMax = Infinity, selection } = wanted;
  const { sortBy = 'key', order, ...bounds } = selection;
  const isIn = (value: number, min = 0, max = 0): boolean => {
    return value >= min && (max === 0 || value <= max);
  };
  const sorted = pairs
    .filter(({ modRevision }) => isIn(modRevision, bounds.minModRevision, bounds.maxModRevision))
    .filter((pair) => {
      return isIn(pair.createRevision, bounds.minCreateRevision, bounds.maxCreateRevision);
    })
    .sort((a, b) => {
      const x = a[sortBy];
      const y = b[sortBy];
      const upwards =
        typeof x === 'number' ? x - Number(y) : Buffer.compare(x, y as unknown as Uint8Array);
      return order === 'descending' ? -upwards : upwards;
    });
  const keyValues: KeyValue[] = [];
  let bytes = 0;
  for (const pair of sorted) {
    if (bytes >= bytesMax || (limit > 0 && keyValues.length === limit)) break;
    const isHeld = !keysOnly || sortBy === 'value';
    bytes += pair.key.length + (isHeld ? pair.value.length : 0) + 64;
    keyValues.push(keysOnly ? { ...pair, value: new Uint8Array(0) } : pair);
  }
  return { keyValues, more: keyValues.length < sorted.length };
}

t.test('a sorted result is a prefix of the full order, whichever limit truncates it', (t) => {
  let cut = 0;
  for (let seed = 0; seed < 2000; seed++) {
    const random = new SeededRandom(`selection ${seed}`);
    const pairs = drawPairs(random);
    const wanted = drawWanted(random);
    const picker = pairPicker(wanted);
    for (const pair of pairs) if (!picker.take(pair)) break;
    const picked = picker.finish();
    deepStrictEqual(picked, expected(pairs, wanted), `seed ${seed}`);
    if (picked.more) cut += 1;
  }
  t.ok(cut > 300, `${cut} were cut`);
  t.end();
});
