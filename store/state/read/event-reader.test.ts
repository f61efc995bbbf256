/** Where a read of past events ends, and what it reads for that (S9, S31). */
import t from 'tap';
import { fromUtf8 } from '../../../base/encoding/bytes';
import type { CommandBody } from '../../command';
import { tuningWith, type StoreTuning } from '../../tuning';
import type { EventNeed } from '../../watch/event';
import { at, Bench, compact, put, ReadCounter, remove, times, TINY, txnOf } from '../test-support';
import type { EventLimits } from './event-reader';

const VALUE = 'v'.repeat(99);
const putAll = (keys: string): CommandBody => txnOf(keys.split('').map((key) => put(key, VALUE)));

async function open(commands: readonly CommandBody[], tuning: Partial<StoreTuning> = {}) {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine, { tuning: tuningWith({ ...TINY, ...tuning }) });
  await bench.apply(...commands);
  const { events } = bench.store;
  /** The last revision of a slice, the number of its events, and its obstacle. */
  const slice = async (from: number, limits: EventLimits = {}): Promise<string> => {
    const { throughRevision, changes, obstacle } = await events.read(at(from), limits);
    const count = changes.flatMap((change) => change.events).length;
    return `${throughRevision} ${count} ${obstacle?.kind ?? ''}`.trim();
  };
  /** The keys of each part, in capitals if the event has a previous pair. */
  const parts = async (revision: number, need: EventNeed, from = 0): Promise<string> => {
    const texts: string[] = [];
    for (let fromSub: number | undefined = from; fromSub !== undefined;) {
      const part = await events.readPart({ revision: at(revision), fromSub, needs: () => need });
      const keys = part.events.map(({ keyValue: { key }, previous }) => {
        return previous ? fromUtf8(key).toUpperCase() : fromUtf8(key);
      });
      texts.push(keys.join(''));
      fromSub = part.nextSub;
    }
    return texts.join('|');
  };
  return { engine, bench, events, slice, parts };
}

t.test('a slice ends with the revision that reaches a limit', async (t) => {
  const { slice } = await open(['ab', 'cd', 'ef', 'ab'].map(putAll), { eventScanBytes: 500 });
  t.equal(await slice(2, { eventsMax: 3 }), '3 4');
  t.equal(await slice(2, { eventsMax: 2 }), '2 2');
  t.equal(await slice(2, { bytesMax: 200 }), '2 2');
  t.equal(await slice(2, { bytesMax: 201 }), '3 4');
  t.equal(await slice(2, { bytesMax: 1, needs: () => 'nothing' }), '4 0', 'what it has passed');
  t.equal(await slice(2, { eventsMax: 3, needs: () => 'nothing' }), '3 0');
  t.equal(await slice(1, { eventsMax: 1 }), '2 2', 'the first revision has no events');
  t.same([await slice(5), await slice(6), await slice(9)], ['5 2', '5 0', '8 0']);
});

t.test('a revision that is too large for a batch ends a slice, or is its obstacle', async (t) => {
  const commands = [putAll('abc'), putAll('defg'), putAll('h'), remove('a', 'e'), putAll('efg')];
  const { slice } = await open(commands, { batchLimits: { keysMax: 3, bytesMax: 600 } });
  t.same([await slice(2), await slice(3)], ['2 3', '2 0 large'], 'by its keys');
  t.same([await slice(4), await slice(5)], ['4 1', '4 0 large'], 'a range delete');
  t.equal(await slice(6), '5 0 large', 'by its previous values');
  t.equal(await slice(6, { needs: () => 'event' }), '6 3');
  const small = await open(
    times(3, (i) => putAll(`${i}`)),
    { batchLimits: { keysMax: 3, bytesMax: 100 } },
  );
  t.equal(await small.slice(2), '4 3', 'earlier revisions do not count');
});

t.test('a part ends at a number of changes or bytes, within a range delete too', async (t) => {
  const mixed = txnOf([put('a', ''), remove('b', 'i'), put('z', '')]);
  const batchLimits = { keysMax: 4, bytesMax: 1e6 };
  const { parts } = await open([putAll('abcdefgh'), mixed], { batchLimits });
  t.equal(await parts(2, 'previous'), 'abcd|efgh');
  t.equal(await parts(3, 'previous'), 'ABCD|EFGH|z');
  t.equal(await parts(3, 'event', 2), 'cdef|ghz');
  t.equal(await parts(3, 'nothing'), '||');
  const eventSlice = { eventsMax: 3, bytesMax: 200 };
  const small = await open([putAll('abcde'), remove('a', 'z')], { batchLimits, eventSlice });
  t.equal(await small.parts(2, 'event'), 'ab|cd|e');
  t.equal(await small.parts(3, 'event'), 'abc|de', 'a deleted key is a copy');
  t.equal(await small.parts(3, 'previous'), 'AB|CD|E');
  t.equal(await small.parts(3, 'nothing'), '|');
});

t.test('a previous pair is read only if a watch needs it', async (t) => {
  const { engine, slice } = await open([putAll('ab'), putAll('abc')]);
  for (const [need, records] of [
    ['nothing', 3],
    ['event', 3],
    ['previous', 5],
  ] as const) {
    engine.entries = engine.lookups = 0;
    await slice(3, { needs: () => need });
    t.equal(engine.entries + engine.lookups, records, need);
  }
});

t.test('events below the compact revision are rejected, in parts too (S37)', async (t) => {
  const { slice, parts } = await open([putAll('a'), putAll('a'), compact(3)]);
  await t.rejects(slice(2), { code: 'STORE_COMPACTED' });
  await t.rejects(parts(2, 'event'), { code: 'STORE_COMPACTED' });
  t.same([await slice(3), await parts(3, 'previous')], ['3 1', 'A']);
});

t.test('a hash of the history ends at an abort, or with its state', async (t) => {
  const { bench, events } = await open([putAll('ab')]);
  await t.rejects(events.historyHash(at(0), AbortSignal.abort(new Error('enough'))), /enough/);
  await t.rejects(events.historyHash(at(3)), { code: 'STORE_FUTURE_REVISION' });
  const stopped = t.rejects(events.historyHash(at(0)), { code: 'STORE_STOPPED' });
  await Promise.all([bench.store.retire(), stopped]);
});
