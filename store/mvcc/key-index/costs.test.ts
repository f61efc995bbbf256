/** The memory that an index takes, and the work of its calls. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ALL_KEYS } from '../../key-range';
import type { Revision } from '../../kv';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import { HISTORY_ENTRY_BYTES, HistoryQueue } from './history-queue';
import { KeyIndex } from './key-index';
import { firstPut, throughRecords } from './test-support';

const keyOf = (i: number): Uint8Array => utf8(`/registry/pods/${String(i).padStart(5, '0')}`);
const leaseOf = (i: number): string => (i + 1).toString(16).padStart(16, '0');
const SMALL = { pageKeys: 8, chunkEntries: 4, deletedPerTurn: 14, prunedPages: 2 };

/** The keys are put in order, at revision 2. */
function filled(keys: number, limits: Partial<StoreTuning['index']> = {}): KeyIndex {
  const index = new KeyIndex({ ...DEFAULT_TUNING.index, ...limits });
  for (let i = 0; i < keys; i++) index.put(firstPut(keyOf(i), 2), i, 10);
  return index;
}

function deleteKeys(index: KeyIndex, keys: number, isDeleted: (i: number) => boolean): void {
  const main = 3 as Revision;
  for (let sub = 0; sub < keys; sub++)
    if (isDeleted(sub)) index.delete(keyOf(sub), { main, sub }, 1);
}

const pageSizes = (index: KeyIndex): number[] =>
  index.image().pages.map(({ entries }) => entries.length / 64);

t.test('a key takes about 75 bytes, and a lease 160', (t) => {
  const index = filled(0);
  const empty = index.memoryBytes;
  for (let i = 0; i < 5_000; i++) index.put(firstPut(keyOf(i), 2), i, 10);
  const bytes = index.memoryBytes - empty;
  t.ok(bytes > 5_000 * 68 && bytes < 5_000 * 75, `${bytes / 5_000} bytes for a key`);
  index.put({ ...firstPut(keyOf(0), 3, leaseOf(0)), version: 2 }, 0, 10);
  const chunkBytes = DEFAULT_TUNING.index.chunkEntries * HISTORY_ENTRY_BYTES;
  t.equal(index.memoryBytes - empty - bytes, chunkBytes + 160);
  t.end();
});

t.test('the memory counts each key at once, and nothing for one that is forgotten', (t) => {
  const index = filled(0);
  const empty = index.memoryBytes;
  const keys = Array.from({ length: 50 }, (_, i) => new Uint8Array(40_000).fill(i));
  for (const [i, key] of keys.entries()) {
    index.put(firstPut(key, 2), i, 10);
    if (index.memoryBytes < (i + 1) * key.length) t.fail(`${index.memoryBytes} bytes at key ${i}`);
  }
  for (const [sub, key] of keys.entries()) index.delete(key, { main: 3 as Revision, sub }, 1);
  index.history.shift(keys.length);
  while (index.prune());
  t.equal(index.memoryBytes - index.history.memoryBytes, empty);
  t.end();
});

t.test('a page splits in the middle, or at its end for keys that come in order', (t) => {
  t.same(pageSizes(filled(22, SMALL)), [7, 7, 8]);
  const index = filled(8, SMALL);
  index.put(firstPut(utf8('/'), 3), 0, 10);
  t.same(pageSizes(index), [5, 4]);
  const long = filled(0, { pageKeyBytes: 100 });
  for (let i = 0; i < 4; i++) long.put(firstPut(new Uint8Array(200).fill(i), 2), i, 10);
  t.same(pageSizes(long), [1, 1, 2], 'long keys fill a page sooner');
  t.end();
});

t.test('deleted keys are forgotten after their history, a few pages at a time', (t) => {
  const index = filled(70, SMALL);
  const full = index.memoryBytes;
  deleteKeys(index, 70, (i) => i % 7 !== 0);
  t.equal(Math.round((7 * index.deletedKeysBytes()) / full), 6);
  t.same([index.hasPrunable, index.prune(), pageSizes(index).length], [false, false, 10]);
  index.history.shift(index.history.length);
  let calls = 1;
  while (index.prune()) calls += 1;
  t.same([calls, pageSizes(index)], [5, [4, 4, 2]], 'pages join up to half of their size');
  t.ok(index.memoryBytes < full / 3);
  t.end();
});

t.test('a page is copied for a change only while an image of it is in use', (t) => {
  const index = filled(4);
  const changesInPlace = (key: number): boolean => {
    const [before] = index.image().pages;
    before!.release!();
    index.delete(keyOf(key), { main: 3 as Revision, sub: key }, 1);
    const [after] = index.image().pages;
    after!.release!();
    return before!.entries.buffer === after!.entries.buffer;
  };
  throughRecords(index.image(), 100);
  t.ok(changesInPlace(0), 'after it was encoded');
  const [old] = index.image().pages;
  t.notOk(changesInPlace(1), 'beside one that is not released');
  index.image();
  old!.release!();
  t.notOk(changesInPlace(2), 'the release of an outdated image leaves a newer one in use');
  const [twice] = index.image().pages;
  index.image();
  twice!.release!();
  twice!.release!();
  t.notOk(changesInPlace(3), 'and so does a repeated release');
  t.end();
});

t.test('an image has no hash of a deleted value, and no name of a forgotten key', (t) => {
  const images = ['a', 'b'].map((value) => {
    const index = filled(3);
    index.put({ ...firstPut(utf8('secret'), 2), value: utf8(value) }, 3, 10);
    index.delete(utf8('secret'), { main: 3 as Revision, sub: 0 }, 1);
    const image = throughRecords(index.image(), 100);
    index.history.shift(1);
    index.prune();
    const [page] = index.image().pages;
    t.notOk(Buffer.concat([page!.prefix, page!.suffixes]).includes('secret'));
    return image;
  });
  t.same(images[0], images[1]);
  t.end();
});

t.test('a large delete pauses after so many keys', (t) => {
  const position = { main: 3 as Revision, sub: 0, isLast: true };
  const change = { kind: 'deleteRange', ...position, range: ALL_KEYS, count: 70 } as const;
  t.equal([...filled(70, SMALL).deleteRange({ ...change, leaseId: NO_ID }, 1)].length, 5);
  t.end();
});

t.test("the delete of a lease passes only the pages that have the lease's keys", (t) => {
  const index = filled(70, SMALL);
  for (const i of [3, 60]) index.put(firstPut(keyOf(i), 3, leaseOf(0)), i, 10);
  const position = { main: 4 as Revision, sub: 0, isLast: true };
  const change = { kind: 'deleteRange', ...position, range: ALL_KEYS, count: 2 } as const;
  t.equal([...index.deleteRange({ ...change, leaseId: leaseOf(0) }, 1)].length, 1);
  t.equal(index.keys, 68);
  t.end();
});

t.test('the slots of leases without keys are used again, also after a load', (t) => {
  let index = filled(0);
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < 4; i++) index.put(firstPut(keyOf(i), 2, leaseOf(4 * round + i)), i, 10);
    t.same(index.image().leaseIds.toSorted(), [
      NO_ID,
      ...[0, 1, 2, 3].map((i) => leaseOf(4 * round + i)),
    ]);
    deleteKeys(index, 4, () => true);
    if (round === 1)
      index = new KeyIndex(undefined, { image: throughRecords(index.image(), 99), revision: 3 });
  }
  t.end();
});

t.test('a search among the versions of a key takes logarithmic time', (t) => {
  const queue = new HistoryQueue(64);
  let newest = 0;
  for (let main = 1; main <= 4_000; main++) {
    newest = queue.push({ main: main as Revision, sub: 0, bytes: 1 }, main + 1, 0, newest);
    if (main % 3 === 0) queue.addDelete(0, 1);
  }
  // Each entry that a search passes has its revision compared with this one.
  let compared = 0;
  for (let main = 1; main <= 4_000; main += 37) {
    const revision = { valueOf: () => (++compared, main) } as unknown as number;
    compared = 0;
    const id = queue.writtenBy(newest, revision);
    if (id !== main || compared > 70) t.fail(`${compared} comparisons found ${id} for ${main}`);
  }
  queue.shift(3_990);
  t.equal(queue.memoryBytes, 64 * HISTORY_ENTRY_BYTES, 'chunks go with their last entry');
  t.throws(() => queue.shift(11), /the queue has these entries/);
  for (const count of [0, 11]) t.throws(() => queue.oldest(count), /the queue has these entries/);
  t.end();
});
