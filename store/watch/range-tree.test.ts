/** The tree finds what a scan finds, and looks at few ranges for it. */
import t from 'tap';
import { prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { SeededRandom } from '../../base/ports/random';
import { isInRange } from '../key-range';
import type { KeyRange } from '../kv';
import { RangeTree } from './range-tree';

t.test('random changes leave the matches of a scan', (t) => {
  const random = new SeededRandom('range tree');
  const tree = new RangeTree<{ range: KeyRange; id: string }>();
  const items = new Map<string, { range: KeyRange; id: string }>();
  const wrong: number[] = [];
  for (let step = 0; step < 3_000; step++) {
    const start = random.below(30);
    const end = start + 1 + random.below(8);
    const range = { start: Uint8Array.of(start), end: end > 30 ? undefined : Uint8Array.of(end) };
    const id = `${start}-${Math.min(end, 31)}`;
    const item = items.get(id) ?? { range, id };
    if (items.delete(id)) tree.delete(item);
    else tree.add(items.getOrInsert(id, item));
    const key = Uint8Array.of(random.below(33));
    const found: string[] = [];
    tree.match(key, (each) => found.push(each.id));
    const scanned = [...items.values()].filter((each) => isInRange(key, each.range));
    if (
      found.sort().join() !==
      scanned
        .map((each) => each.id)
        .sort()
        .join()
    )
      wrong.push(step);
  }
  t.same(wrong, []);
  t.end();
});

t.test('a new watch and a write look at few of 10,000 ranges, also beside one of all keys', (t) => {
  let looks = 0;
  const itemOf = (start: Uint8Array, end = prefixRangeEnd(start)) => ({
    get range() {
      looks += 1;
      return { start, end };
    },
  });
  const tree = new RangeTree();
  tree.add(itemOf(utf8('\0'), utf8('z')));
  for (let i = 10_000; i < 20_000; i++) tree.add(itemOf(utf8(`${i}/`)));
  looks = 0;
  let matches = 0;
  for (let i = 10_000; i < 20_000; i += 100) {
    const item = itemOf(utf8(`${i}/a`));
    tree.add(item);
    tree.match(utf8(`${i}/ab`), () => (matches += 1));
    tree.delete(item);
  }
  t.equal(matches, 300);
  t.ok(looks / 100 < 300, `${looks / 100} looks`);
  t.end();
});
