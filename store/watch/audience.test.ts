/** Watch filters, and the sharing of batches and history slices between watchers (S32, S39). */
import t from 'tap';
import { fromUtf8 } from '../../base/encoding/bytes';
import type { WatchFilter } from '../kv';
import { all, Bench, prefix, TestSink } from '../test-support/watch-bench';

t.test('Filter: puts, deletes and previous values are omitted per watcher', (t) => {
  const bench = new Bench();
  const shown = ({ accepted }: TestSink): string[] =>
    accepted.flatMap((batch) => {
      if (batch.kind === 'progress') return [];
      return batch.events.map(({ kind, keyValue, previous }) => {
        const before = previous === undefined ? '-' : String(previous.modRevision);
        return `${String(keyValue.modRevision)} ${kind} ${fromUtf8(keyValue.key)} ${before}`;
      });
    });
  const filters: WatchFilter[] = [
    {},
    { noPuts: true },
    { noDeletes: true },
    { noPrevious: true },
    { noPuts: true, noDeletes: true },
  ];
  const synced = filters.map((filter) => bench.watch(all, 0, new TestSink(), filter).sink);
  bench.write(['a', 'b'], ['-a'], ['b', '-b']);
  const late = filters.map((filter) => bench.watch(all, 2, new TestSink(), filter));
  while (bench.catchUp());
  const expected = [
    ['2 put a -', '2 put b -', '3 delete a 2', '4 put b 2', '4 delete b 4'],
    ['3 delete a 2', '4 delete b 4'],
    ['2 put a -', '2 put b -', '4 put b 2'],
    ['2 put a -', '2 put b -', '3 delete a -', '4 put b -', '4 delete b -'],
    [],
  ];
  t.same(synced.map(shown), expected);
  t.same(
    late.map(({ sink }) => shown(sink)),
    expected,
    'from history the same',
  );
  t.same(
    late.map(({ watcher }) => watcher.state),
    late.map(() => 'synced'),
    'what is left out is not waited for',
  );
  t.end();
});

t.test('watchers of the same range share their batches, synced or behind', (t) => {
  const bench = new Bench();
  const sinks = Array.from({ length: 3 }, () => bench.watch(prefix('a'), 0).sink);
  bench.write(['a', 'b'], ['a']);
  t.equal(new Set(sinks.map(({ accepted }) => accepted[0])).size, 1);
  const late = [2, 2, 3].map((start) => bench.watch(prefix('a'), start).sink);
  bench.catchUp();
  const [first, second, third] = late.map(({ accepted }) => accepted[0]);
  t.equal(first, second);
  t.equal(third?.kind === 'events' && third.events.length, 1, 'but for what one has already');
  t.end();
});

t.test('S39 a history slice serves at most 512 watchers, the furthest behind first', (t) => {
  const bench = new Bench();
  bench.write(['a'], ['a']);
  const newer = Array.from({ length: 600 }, () => bench.watch(all, 3));
  const older = Array.from({ length: 600 }, () => bench.watch(all, 2));
  bench.catchUp();
  const served = (watches: typeof newer): number =>
    watches.filter(({ sink }) => sink.accepted.length > 0).length;
  t.same([served(newer), served(older)], [0, 512]);
  let slices = 1;
  while (bench.catchUp()) slices += 1;
  t.same([served(newer), served(older), slices], [600, 600, 3]);
  t.end();
});
