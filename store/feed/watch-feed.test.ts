/** Watches on a real state: what a batch leaves out reaches them from the history (S9, S31). */
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { RealClock } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { turnUntil } from '../../base/test-support/wait';
import type { CommandBody } from '../command';
import type { WatchFilter } from '../kv';
import { changeKey } from '../mvcc';
import { at, Bench, put, quiet, remove, TINY, txnOf } from '../state/test-support';
import { tuningWith } from '../tuning';
import { WatchFeed } from '.';

const putAll = (keys: string, value: string): CommandBody =>
  txnOf(keys.split('').map((key) => quiet(put(key, value))));

/** The keys a to f have the value 1. */
async function open(t: Test) {
  const parts: { feed?: WatchFeed } = {};
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ ...TINY, batchLimits: { keysMax: 3, bytesMax: 1_000 } }),
    wantsPrevious: (key) => parts.feed!.wantsPrevious(key),
    onApplied: (outcome) => parts.feed!.publish(outcome),
  });
  const feed = (parts.feed = new WatchFeed({
    state: bench.store,
    clock: new RealClock(),
    random: new SeededRandom('feed'),
    progressMs: 600_000,
    outlives: () => true,
    fail: (error) => t.error(error),
  }));
  t.teardown(() => feed.stop());
  await bench.apply(putAll('abcdef', '1'));
  const watch = (start: string, end: string, filter: WatchFilter = {}) => {
    const seen: string[] = [];
    const sink: Parameters<WatchFeed['openWatch']>[2] = {
      takesParts: false,
      offer: (batch) => {
        for (const { keyValue, previous } of 'events' in batch ? batch.events : []) {
          const old = previous ? fromUtf8(previous.value.subarray(0, 1)) : '';
          seen.push(`${keyValue.modRevision}${fromUtf8(keyValue.key)}${old}`);
        }
        return true;
      },
      end: ({ code }) => void seen.push(code),
    };
    const handle = feed.openWatch({ start: utf8(start), end: utf8(end) }, at(0), sink, filter);
    return { handle, seen: () => seen.join(' ') };
  };
  return { bench, feed, watch, synced: () => turnUntil(() => feed.slow === 0) };
}

t.test('previous pairs are wanted only for the keys of watches that take them', async (t) => {
  const { feed, watch } = await open(t);
  const wanted = (): string[] => ['a', 'b', 'c'].filter((key) => feed.wantsPrevious(utf8(key)));
  watch('a', 'c', { noPrevious: true });
  const { handle } = watch('b', 'c');
  t.same(wanted(), ['b']);
  handle.close();
  t.same(wanted(), []);
});

t.test('only the watches that a range delete affects fall behind, and miss nothing', async (t) => {
  const { bench, feed, watch, synced } = await open(t);
  const watches = [watch('a', 'z'), watch('d', 'f', { noPrevious: true }), watch('e', 'g')];
  const slow: number[] = [];
  const publish = feed.publish.bind(feed);
  feed.publish = (outcome) => void slow.push((publish(outcome), feed.slow));
  await bench.apply(putAll('ae', '2'), quiet(remove('a', 'e')));
  await bench.apply(putAll('ae', '3'));
  await synced();
  t.equal(slow[0], 2);
  t.same(
    watches.map(({ seen }) => seen()),
    ['3a1 3e1 4a2 4b1 4c1 4d1 5a 5e2', '3e 4d 5e', '3e1 5e2'],
  );
});

t.test('previous values that are too large for a batch come from the history (S31)', async (t) => {
  const { bench, watch, synced } = await open(t);
  await bench.apply(putAll('ab', '2'.repeat(600)));
  const { seen } = watch('a', 'z');
  t.equal((await bench.apply(putAll('ab', '3'))).unlisted.length, 1);
  await synced();
  t.equal(seen(), '4a2 4b2');
});

t.test('a damaged previous value ends the watch that needs it, and no other (S7)', async (t) => {
  const { bench, watch, synced } = await open(t);
  const needs = watch('a', 'b');
  const other = watch('b', 'c');
  bench.store.cache.close();
  bench.engine.corrupt(changeKey(2, 0), undefined);
  await bench.apply(putAll('a', '2'));
  await bench.apply(putAll('b', '2'));
  await synced();
  t.same([needs.seen(), other.seen()], ['STORE_CORRUPT', '4b1']);
});
