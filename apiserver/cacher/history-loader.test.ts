/** Watches that resume on a cache that was filled after their last event, and bookmarks (K14, K15). */
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { KeyRange, Revision, WatchEvent } from '../../store/index';
import {
  createPods,
  deletePod,
  failureOf,
  pod,
  replacePod,
  selecting,
  settled,
  WatchReader,
} from '../storage/conformance/harness';
import { everything } from '../storage/index';
import { WatchCache } from './watch-cache';
import { WatchHistory } from './watch-history';
import type { CacherLimits } from './limits';
import { makeCached } from './test-support/cached-subject';

/** Writes revisions 2 to 7 through one cache, and then fills another. */
async function restarted(t: Test, limits: Partial<CacherLimits> = {}) {
  const subject = await makeCached({ limits });
  t.teardown(subject.close);
  const { storage, kv } = subject;
  await createPods(storage, 'ns/a', 'ns/b');
  await replacePod(storage, 'ns/a', { node: 'one' });
  await replacePod(storage, 'ns/a', { node: 'two' });
  await deletePod(storage, 'ns/b');
  await createPods(storage, 'ns/c');
  const other = subject.cacher();
  subject.run(other);
  await other.whenReady();
  await settled();
  const reads = t.capture(kv, 'watch', kv.watch.bind(kv));
  const codeFrom = async (revision: string): Promise<unknown> =>
    ((await failureOf((await WatchReader.from(other, revision)).next())) as { code: number }).code;
  return { ...subject, other, reads, codeFrom };
}

t.test('they see what they would have seen on the first, and share the reads', async (t) => {
  const { storage, other, reads } = await restarted(t);
  await createPods(storage, 'ns/d');
  const predicate = selecting('', 'spec.nodeName=one');
  const [late, ...early] = await Promise.all(
    ['4', '2', '3', '2'].map((from) => WatchReader.from(other, from, { predicate })),
  );
  t.same(await late?.arrived(), ['deleted ns/a 5']);
  for (const each of early) t.same(await each.arrived(), ['added ns/a 4', 'deleted ns/a 5']);
  t.equal(reads().length, 2, 'from 4, and from 2');
  const all = await WatchReader.from(other, '1');
  await createPods(storage, 'ns/e');
  t.same(await all.texts(8), await (await WatchReader.from(storage, '1')).texts(8));
});

t.test('the history grows by a revision at a time, and a watch takes only its own', async (t) => {
  const { other } = await restarted(t);
  /* eslint-disable @typescript-eslint/unbound-method -- a capture passes `this` on */
  const steps = t.capture(WatchHistory.prototype, 'prepend', WatchHistory.prototype.prepend);
  const backlogs = t.capture(WatchHistory.prototype, 'since', WatchHistory.prototype.since);
  /* eslint-enable @typescript-eslint/unbound-method */
  const predicate = selecting('', 'spec.nodeName=one');
  const watch = await WatchReader.from(other, '1', { predicate });
  t.same(await watch.arrived(), ['added ns/a 4', 'deleted ns/a 5']);
  t.same(
    steps().map(({ args: [{ after, events }] }) => [after, events.length]),
    [6, 5, 4, 3, 2, 1].map((after) => [after, 1]),
  );
  t.match(backlogs(), [{ returned: { length: 2 } }]);
});

t.test('a watch that resumes late gets a bookmark, for the next failure', async (t) => {
  const { storage, other, clock } = await restarted(t);
  const request = { predicate: selecting('', 'spec.nodeName=idle'), bookmarks: true };
  t.same(await (await WatchReader.from(other, '2', request)).arrived(), ['bookmark 7']);
  t.same(await (await WatchReader.from(storage, '2', request)).arrived(), []);
  clock.stall(5_000);
  t.same(await (await WatchReader.from(storage, '2', request)).arrived(), ['bookmark 7']);
});

t.test('a compacted revision is 410, and does not spoil a later one', async (t) => {
  const { kv, other, codeFrom } = await restarted(t);
  await kv.compact(5 as Revision);
  t.equal(await codeFrom('2'), 410);
  t.same(await (await WatchReader.from(other, '6')).arrived(), ['added ns/c 7']);
});

t.test('so is one with more events than the history holds', async (t) => {
  const { other, codeFrom, reads } = await restarted(t, {
    historyEventsMin: 2,
    historyEventsMax: 2,
  });
  t.same([await codeFrom('1'), await codeFrom('2')], [410, 410]);
  t.equal(reads().length, 1);
  t.same(await (await WatchReader.from(other, '5')).arrived(), ['deleted ns/b 6', 'added ns/c 7']);
});

t.test('deleted objects count against the bytes that a load may hold', async (t) => {
  const subject = await makeCached({ limits: { historyBytesMax: 2_500 } });
  t.teardown(subject.close);
  const paths = Array.from({ length: 10 }, (_, i) => `ns/${i}`);
  for (const path of paths) await subject.storage.create(path, pod(path, { uid: 'x'.repeat(1e3) }));
  for (const path of paths) await deletePod(subject.storage, path);
  const other = await subject.another();
  // eslint-disable-next-line @typescript-eslint/unbound-method -- the capture passes `this` on
  const decoded = t.capture(WatchCache.prototype, 'decodePast', WatchCache.prototype.decodePast);
  t.match(await failureOf((await WatchReader.from(other, '11')).next()), { code: 410 });
  t.equal(decoded().length, 3);
});

t.test('a silent store holds up neither a watch that ends, nor a cache that stops', async (t) => {
  const { other, kv, close } = await restarted(t);
  const watch = kv.watch.bind(kv);
  t.capture(kv, 'watch', (range: KeyRange) =>
    Object.assign(watch(range), { requestProgress: () => new Promise(() => undefined) }),
  );
  const ended: string[] = [];
  const client = new AbortController();
  void WatchReader.from(other, '2').then(() => ended.push('stays'));
  void other
    .watch({
      scope: { namespace: undefined, name: undefined },
      start: { kind: 'from', resourceVersion: '2' },
      predicate: everything,
      bookmarks: false,
      initialEventsEnd: false,
      signal: client.signal,
    })
    .then(() => ended.push('leaves'));
  await settled();
  t.same(ended, []);
  client.abort();
  await settled();
  t.same(ended, ['leaves']);
  await close();
  await settled();
  t.same(ended, ['leaves', 'stays']);
});

t.test('nothing is loaded long after the start, or after history was forgotten', async (t) => {
  const old = await restarted(t);
  old.clock.stall(120_000);
  t.equal(await old.codeFrom('6'), 410);
  const forgetful = await restarted(t);
  forgetful.other.forgetHistory();
  t.equal(await forgetful.codeFrom('6'), 410);
});

t.test('the periodic bookmarks of one second share a request to the store', async (t) => {
  const { other, clock, kv } = await restarted(t, { bookmarkPeriodMs: 2_000 });
  const watches: WatchReader[] = [];
  for (let i = 0; i < 5; i++) {
    watches.push(await WatchReader.from(other, '7', { bookmarks: true }));
    await watches.at(-1)?.arrived();
    clock.advance(100);
  }
  const before = kv.calls.progress;
  clock.advance(1_400);
  for (const watch of watches) {
    clock.advance(100);
    t.same(await watch.arrived(), ['bookmark 7']);
  }
  t.equal(kv.calls.progress - before, 1);
});

t.test('a past with an undecodable value is 410, and not a watch with a gap', async (t) => {
  const subject = await makeCached();
  t.teardown(subject.close);
  const { storage, kv } = subject;
  const key = utf8('/registry/pods/ns/bad');
  await createPods(storage, 'ns/a');
  kv.commit([{ key, value: utf8('not an object') }]);
  kv.commit([{ key, value: undefined }]);
  await createPods(storage, 'ns/b');
  const other = await subject.another();
  t.match(await failureOf((await WatchReader.from(other, '2')).next()), { code: 410 });
  t.same(await (await WatchReader.from(other, '4')).arrived(), ['added ns/b 5']);
});

t.test('a change whose previous state etcd has compacted is 410', async (t) => {
  for (const kind of ['put', 'delete']) {
    const { kv, other, codeFrom } = await restarted(t);
    const strip = (event: WatchEvent): WatchEvent =>
      event.kind === kind ? { ...event, previous: undefined } : event;
    const watch = kv.watch.bind(kv);
    kv.watch = (...given) => {
      const whole = watch(...given);
      return {
        requestProgress: () => whole.requestProgress(),
        close: () => whole.close(),
        async *[Symbol.asyncIterator]() {
          for await (const batch of whole) {
            yield batch.kind === 'events' ? { ...batch, events: batch.events.map(strip) } : batch;
          }
        },
      };
    };
    t.equal(await codeFrom('3'), 410, kind);
    t.same(await (await WatchReader.from(other, '6')).arrived(), ['added ns/c 7']);
  }
});
