/** The small shared parts: integers, ids, bytes, checksums, randomness, queues, serial jobs. */
import { crc32 as zlibCrc32 } from 'node:zlib';
import fc from 'fast-check';
import t from 'tap';
import { assert, InvariantError } from './assert';
import { BoundedQueue } from './async/bounded-queue';
import { compareBytes, keyAfter, prefixRangeEnd, utf8 } from './encoding/bytes';
import { crc32, pureCrc32 } from './encoding/crc32';
import { hexIdFromBytes, hexIdToBytes, isHexId, NO_ID, randomHexId } from './encoding/hex-id';
import { SeededRandom } from './ports/random';
import { readU64, writeU64 } from './encoding/safe-integer';
import { Serial } from './async/serial';
import { backoff } from './backoff';
import { VarintReader, varintLength, writeVarint } from './encoding/varint';

const counter = fc.oneof(fc.maxSafeNat(), fc.constantFrom(0, 127, 128, 2 ** 32, 2 ** 53 - 1));

t.test('R90: counters survive u64 and varint exactly; 2^53 is rejected', (t) => {
  fc.assert(
    fc.property(counter, fc.boolean(), (value, littleEndian) => {
      const view = new DataView(new ArrayBuffer(8));
      writeU64(view, 0, value, littleEndian);
      t.equal(readU64(view, 0, littleEndian), value);
      const bytes = new Uint8Array(12);
      const end = writeVarint(bytes, 1, value);
      t.equal(end - 1, varintLength(value));
      t.equal(new VarintReader(bytes, 1).next(), value);
    }),
  );
  const view = new DataView(new ArrayBuffer(8));
  t.throws(() => writeU64(view, 0, 2 ** 53), InvariantError);
  for (const value of [-1, 0.5, 2 ** 53]) {
    t.throws(() => writeVarint(new Uint8Array(12), 0, value), InvariantError);
  }
  view.setUint32(0, 0x20_0000);
  t.throws(() => readU64(view, 0), RangeError);
  t.throws(() => new VarintReader(Uint8Array.from([0x80])).next(), RangeError);
  t.throws(() => new VarintReader(new Uint8Array(9).fill(0xff)).next(), RangeError);
  t.end();
});

t.test('R90: ids of 64 bits never pass through a double', (t) => {
  for (const id of ['7fffffffffffffff', '0020000000000001', 'ffffffffffffffff', NO_ID]) {
    t.equal(hexIdFromBytes(hexIdToBytes(id)), id);
  }
  t.notOk(isHexId('ABCDEF0123456789'));
  t.throws(() => hexIdToBytes('12'), RangeError);
  t.match(randomHexId(new SeededRandom('x'), 63), /^[0-7][0-9a-f]{15}$/);
  t.end();
});

t.test('the pure checksum matches zlib, also when computed in pieces', (t) => {
  fc.assert(
    fc.property(fc.uint8Array(), fc.uint8Array(), (a, b) => {
      t.equal(pureCrc32(a), zlibCrc32(a));
      t.equal(pureCrc32(b, pureCrc32(a)), zlibCrc32(b, zlibCrc32(a)));
    }),
  );
  t.end();
});

t.test('the checksum is the same at every size, and wherever its input is split', (t) => {
  const bytes = Uint8Array.from({ length: 300 }, (_, i) => (i * 7) & 0xff);
  const sums = [...bytes.keys()].map((at) =>
    crc32(bytes.subarray(at), crc32(bytes.subarray(0, at))),
  );
  t.same([...new Set(sums)], [pureCrc32(bytes)]);
  t.end();
});

t.test('the end of a prefix is above all its keys and no others', (t) => {
  t.same(prefixRangeEnd(utf8('a')), utf8('b'));
  const buffer = Buffer.from('a');
  t.same([prefixRangeEnd(buffer), buffer], [utf8('b'), Buffer.from('a')], 'left as it was');
  t.same(prefixRangeEnd(Uint8Array.from([1, 0xff])), Uint8Array.from([2]));
  t.equal(prefixRangeEnd(Uint8Array.from([0xff, 0xff])), undefined);
  t.equal(prefixRangeEnd(new Uint8Array()), undefined);
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 1 }), fc.uint8Array(), (prefix, key) => {
      const end = prefixRangeEnd(prefix);
      const isInside =
        compareBytes(key, prefix) >= 0 && (end === undefined || compareBytes(key, end) < 0);
      const isPrefixed = compareBytes(key.slice(0, prefix.length), prefix) === 0;
      t.equal(isInside, isPrefixed);
      t.ok(compareBytes(key, keyAfter(key)) < 0);
    }),
  );
  t.end();
});

t.test('a seed replays; a fork is independent of draws from its parent', (t) => {
  const draw = (random: SeededRandom) => Array.from({ length: 20 }, () => random.below(1000));
  t.same(draw(new SeededRandom('7')), draw(new SeededRandom('7')));
  t.notSame(draw(new SeededRandom('7')), draw(new SeededRandom('8')));
  const drawn = new SeededRandom('7');
  draw(drawn);
  t.same(drawn.fork('disk').bytes(8), new SeededRandom('7').fork('disk').bytes(8));
  const buckets = new Array<number>(10).fill(0);
  const random = new SeededRandom('spread');
  for (let i = 0; i < 10_000; i++) buckets[random.below(10)]! += 1;
  t.ok(
    buckets.every((count) => count > 850 && count < 1150),
    buckets.join(' '),
  );
  t.throws(() => random.below(0), InvariantError);
  t.throws(() => random.pick([]), InvariantError);
  t.end();
});

t.test('a bounded queue rejects overflow, and either side can end it', async (t) => {
  let returned = 0;
  const queue = new BoundedQueue<number>({
    capacity: 10,
    weigh: (n) => n,
    onReturn: () => (returned += 1),
  });
  t.ok(queue.push(50), 'an item is always accepted by an empty queue');
  t.notOk(queue.push(1));
  t.equal(queue.shift(), 50);
  t.ok(queue.push(4) && queue.push(6));
  t.notOk(queue.push(1), 'one beyond the capacity');
  queue.end();
  t.notOk(queue.push(0), 'an ended queue takes nothing');
  const seen: number[] = [];
  for await (const item of queue) seen.push(item);
  t.same(seen, [4, 6]);
  t.equal(returned, 1);

  const failing = new BoundedQueue<number>({ capacity: 1 });
  const iterator = failing[Symbol.asyncIterator]();
  const waiting = iterator.next();
  failing.end(new Error('broken'));
  await t.rejects(waiting, { message: 'broken' });

  const left = new BoundedQueue<number>({ capacity: 1 })[Symbol.asyncIterator]();
  const pending = left.next();
  await left.return?.();
  t.same(await pending, { value: undefined, done: true }, 'return ends a next that waits');
});

t.test('serial jobs run one at a time and stop at the first failure', async (t) => {
  const serial = new Serial();
  const order: string[] = [];
  const job = (name: string) => async () => {
    order.push(`${name}+`);
    await Promise.resolve();
    order.push(`${name}-`);
  };
  await Promise.all([serial.run(job('a')), serial.run(job('b'))]);
  t.same(order, ['a+', 'a-', 'b+', 'b-']);
  const failure = new Error('disk');
  await t.rejects(
    serial.run(() => Promise.reject(failure)),
    failure,
  );
  await t.rejects(serial.run(job('c')), failure, 'what follows a failure fails with it');
  t.equal(order.length, 4);
});

t.test('a job that begins at once still excludes those that it queues', async (t) => {
  const serial = new Serial();
  t.equal(
    serial.runAtOnce(() => 1),
    1,
  );
  const order: string[] = [];
  serial.runAtOnce(async () => {
    serial.runAtOnce(() => order.push('inner'));
    await new Promise((resolve) => setImmediate(resolve));
    order.push('outer');
  });
  await serial.idle();
  t.same(order, ['outer', 'inner']);
  await t.rejects(serial.runAtOnce(() => assert(false, 'broken')) as Promise<void>, /broken/);
  await t.rejects(serial.runAtOnce(() => 1) as Promise<number>, /broken/);
});

t.test('a failed assertion names its values', (t) => {
  t.throws(() => assert(false, 'match < next', { match: 3, next: 3 }), {
    message: 'match < next: match=3 next=3',
  });
  t.end();
});

t.test('a backoff doubles from its first wait, and stays at its maximum', (t) => {
  const waits = [0, 1, 2, 3, 5_000].map((doublings) => backoff({ first: 50, max: 250 }, doublings));
  t.same(waits, [50, 100, 200, 250, 250]);
  t.end();
});
