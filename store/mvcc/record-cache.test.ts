/** The cache of records against a plain map: what it gives, keeps, erases and takes (S56). */
import t from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { SeededRandom } from '../../base/ports/random';
import type { Revision } from '../kv';
import { ChangeCursor } from './change-cursor';
import { encodeChange } from './change-record';
import { CRC_BYTES, RecordWriter } from './checked-record';
import { RecordCache } from './record-cache';

const writer = new RecordWriter();
const SIZES = { bytes: 34 * 1024, slabBytes: 1024 };

function add(cache: RecordCache, how: 'written' | 'read', at: number, text: string, sub = 0): void {
  const main = at as Revision;
  const numbers = { createRevision: main, modRevision: main, version: 1, leaseId: NO_ID };
  const keyValue = { key: utf8('k'), value: utf8(text), ...numbers };
  const { key, value } = encodeChange(writer, { kind: 'put', main, sub, isLast: true, keyValue });
  if (how === 'written') cache.addWritten(main, sub, value, value.length - CRC_BYTES);
  else cache.addRead(new ChangeCursor().check('test', key, value));
}

function read(cache: RecordCache, main: number, sub = 0): string | undefined {
  const cursor = new ChangeCursor();
  return cache.read(main, sub, cursor) ? fromUtf8(cursor.pair().value) : undefined;
}

const from = (first: number, length: number): number[] =>
  Array.from({ length }, (_, i) => first + i);

t.test('S56 a position gives its own record or none, and a removed one is nowhere', (t) => {
  const seen = { hits: 0, misses: 0, erased: 0, wrong: [] as string[] };
  for (let seed = 0; seed < 30; seed++) {
    const random = new SeededRandom(`cache ${seed}`);
    const sizes = { bytes: 600 + random.below(8_000), slabBytes: 256 + random.below(700) };
    const cache = new RecordCache(sizes);
    const known: { main: number; sub: number; text: string }[] = [];
    for (let step = 0; step < 2_000; step++) {
      const at = known.length - 1 - random.below(Math.min(known.length, 60) || 1);
      const old = known[at];
      const kind = random.below(10);
      if (old === undefined || kind < 3) {
        // These differ only in their high bits, or in their subs.
        const main = 2 + (step >> 2) + 2 ** 32 * (step & 1);
        const sub = step & 2;
        const text = `<${step}>`.padEnd(random.below(120), '.');
        known.push({ main, sub, text });
        add(cache, 'written', main, text, sub);
      } else if (kind < 9) {
        const found = read(cache, old.main, old.sub);
        seen[found === undefined ? 'misses' : 'hits'] += 1;
        if (found === undefined) add(cache, 'read', old.main, old.text, old.sub);
        else if (found !== old.text) seen.wrong.push(`${found} for ${old.text}`);
      } else {
        seen.erased += Number(cache.holds(utf8(old.text)));
        cache.remove(old.main, old.sub);
        known.splice(at, 1);
        if (cache.holds(utf8(old.text)) || cache.has(old.main, old.sub)) seen.wrong.push(old.text);
      }
    }
    if (cache.memoryBytes > sizes.bytes) seen.wrong.push(`${cache.memoryBytes} bytes`);
  }
  t.same(seen.wrong, []);
  t.ok(Math.min(seen.hits, seen.misses, seen.erased) > 500, JSON.stringify(seen));
  t.end();
});

t.test('a scan leaves hot and recent records, and a flood of writes hot ones', (t) => {
  const cache = new RecordCache(SIZES);
  const hot = from(2, 100);
  for (const main of hot) add(cache, 'read', main, 'h'.repeat(90));
  for (const main of hot) read(cache, main);
  for (const main of from(1_000, 5_000)) add(cache, 'written', main, 'w'.repeat(90));
  for (const main of from(10_000, 5_000)) add(cache, 'read', main, 's'.repeat(90));
  const lacking = (mains: number[]): number[] => mains.filter((main) => !cache.has(main, 0));
  t.same(lacking([...hot, ...from(5_950, 50)]), []);
  t.same(lacking([1_000, 10_000]), [1_000, 10_000]);

  for (const main of from(20_000, 1_000)) {
    add(cache, 'read', main, 'n'.repeat(90));
    read(cache, main);
    read(cache, 2);
  }
  t.same(lacking(hot), hot.slice(1), 'a hot record stays only while it is read');
  t.end();
});

t.test('S56 a pair outlives its slab', (t) => {
  const cache = new RecordCache(SIZES);
  add(cache, 'written', 2, 'first');
  const cursor = new ChangeCursor();
  cache.read(2, 0, cursor);
  const pair = cursor.pair();
  for (const main of from(3, 2_000)) add(cache, 'written', main, 'later');
  t.same([cache.has(2, 0), fromUtf8(pair.key), fromUtf8(pair.value)], [false, 'k', 'first']);
  t.end();
});

t.test('the cache grows with use, skips large records, and ends empty', (t) => {
  const cache = new RecordCache(SIZES);
  add(cache, 'written', 2, 'x'.repeat(227));
  t.same([cache.has(2, 0), cache.memoryBytes], [false, 0]);
  add(cache, 'written', 3, 'x'.repeat(226));
  t.same([cache.has(3, 0), cache.memoryBytes], [true, 1024 + 512]);
  t.throws(() => add(cache, 'written', 3, 'another'), /a position gets one record/);
  cache.close();
  add(cache, 'written', 4, 'late');
  t.same([cache.has(3, 0), cache.has(4, 0), cache.memoryBytes], [false, false, 0]);
  t.end();
});
