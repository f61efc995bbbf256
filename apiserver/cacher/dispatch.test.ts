/** A change for so many watchers that its dispatch pauses (K19). */
import t, { type Test } from 'tap';
import { AT_ONCE, finish } from '../../base/async/scheduler';
import { steppingClock } from '../../base/test-support/still-clock';
import {
  at,
  createPods,
  eventText,
  listing,
  selecting,
  settled,
  shardOf,
} from '../storage/conformance/harness';
import { everything, type WatchRequest } from '../storage/index';
import type { CacheWatcher } from './cache-watcher';
import type { ChangeEvent } from './change-event';
import { Dispatcher } from './dispatch';
import type { ExactTerms } from './exact-terms';
import { DEFAULT_CACHER_LIMITS } from './limits';
import { makeCached } from './test-support/cached-subject';
import { changeAt } from './test-support/entries';

const WATCHERS = 3000;

/** Resolves when the cache has a new Pod, which only some of its watchers have seen. */
async function pausedDispatch(t: Test) {
  const subject = await makeCached({ sliceClock: steppingClock(3) });
  t.teardown(subject.close);
  const { storage } = subject;
  const before = await createPods(storage, 'ns/old');
  await storage.list(listing());
  const watch = async (start: WatchRequest['start']) => {
    const events = await storage.watch({
      scope: { namespace: undefined, name: undefined },
      start,
      predicate: everything,
      bookmarks: true,
      initialEventsEnd: false,
      flow: AT_ONCE,
      signal: new AbortController().signal,
    });
    const seen: string[] = [];
    const read = async () => {
      for await (const event of events) seen.push(eventText(event));
    };
    return { seen, ended: read() };
  };
  const resume = () => watch({ kind: 'from', resourceVersion: before });
  const watchers = await Promise.all(Array.from({ length: WATCHERS }, resume));
  await settled();
  const after = await createPods(storage, 'ns/new');
  await storage.list(listing({ freshness: at('notOlderThan', after) }));
  const isPaused = () => watchers.some(({ seen }) => seen.length === 0);
  t.ok(isPaused(), 'the dispatch has paused');
  /** The different sequences that watchers have seen when all have ended. */
  const sequences = async (all: typeof watchers) => {
    await createPods(storage, 'ns/last');
    await storage.list(listing());
    await subject.close();
    await Promise.all(all.map(({ ended }) => ended));
    return [...new Set(all.map(({ seen }) => seen.filter((text) => !/last/.test(text)).join()))];
  };
  return { ...subject, watch, resume, watchers, after, isPaused, sequences };
}

t.test('a watch that opens in the pause gets the change once, or not at all', async (t) => {
  const { watch, resume, watchers, after, isPaused, sequences } = await pausedDispatch(t);
  const resumed = await resume();
  const later = await watch({ kind: 'from', resourceVersion: after });
  t.ok(isPaused());
  t.same(await sequences([...watchers, resumed]), [`added ns/new ${after}`]);
  t.notMatch(later.seen.join(), 'ns/new');
});

t.test('a bookmark in the pause follows the change', async (t) => {
  const { clock, watchers, after, sequences } = await pausedDispatch(t);
  clock.advance(DEFAULT_CACHER_LIMITS.bookmarkPeriodMs);
  await settled();
  t.same(await sequences(watchers), [`added ns/new ${after},bookmark ${after}`]);
});

t.test('several changes of one revision do not pause, so no watch ends between them', (t) => {
  const terms = { ofWatch: () => undefined, ofChange: () => [] } as unknown as ExactTerms;
  const dispatcher = new Dispatcher(terms);
  const request = { scope: { namespace: undefined, name: undefined }, predicate: everything };
  for (let i = 0; i < WATCHERS; i++)
    dispatcher.add({
      request,
      offer: () => true,
      flush: () => undefined,
    } as unknown as CacheWatcher);
  const change = { path: 'ns/a' } as unknown as ChangeEvent;
  t.same(dispatcher.dispatch([change, change]).next(), { done: true, value: 2 * WATCHERS });
  t.equal(dispatcher.dispatch([change]).next().done, false, 'a single one does');
  t.end();
});

t.test('a watcher that needs a label is offered only the changes that have it (K23)', (t) => {
  const terms = { ofWatch: () => undefined, ofChange: () => [] } as unknown as ExactTerms;
  const dispatcher = new Dispatcher(terms);
  let offered: string[] = [];
  const add = (selector: string, namespace?: string): CacheWatcher => {
    const watcher = {
      request: { scope: { namespace, name: undefined }, predicate: selecting(selector) },
      offer: () => offered.push(`${selector} in ${namespace ?? 'all'}`) > 0,
    } as unknown as CacheWatcher;
    dispatcher.add(watcher);
    return watcher;
  };
  const offeredTo = (path: string, before: object, after: object): string[] => {
    offered = [];
    const change = { path, previous: { labels: before }, current: { labels: after } };
    finish(dispatcher.dispatch([change as unknown as ChangeEvent]));
    return offered.sort();
  };
  const first = add('a');
  add('a', 'ns');
  add('!z,b>1');
  add('c<1');
  add('!a');
  t.same(offeredTo('ns/x', {}, { other: '' }), ['!a in all']);
  t.same(offeredTo('ns/x', { a: '' }, { a: '1' }), ['!a in all', 'a in all', 'a in ns']);
  t.same(offeredTo('other/x', { a: '' }, {}), ['!a in all', 'a in all'], 'also when it goes');
  t.same(offeredTo('x', {}, { b: '2', c: '0' }), ['!a in all', '!z,b>1 in all', 'c<1 in all']);
  dispatcher.remove(first);
  t.same(offeredTo('ns/x', {}, { a: '' }), ['!a in all', 'a in ns']);
  dispatcher.clear();
  t.same(offeredTo('ns/x', {}, { a: '' }), []);
  t.end();
});

t.test('a change is offered only to the shards near its hash (K23)', (t) => {
  const terms = { ofWatch: () => undefined, ofChange: () => [] } as unknown as ExactTerms;
  const dispatcher = new Dispatcher(terms);
  const change = changeAt(2, 0, 'ns/a');
  let offered: string[] = [];
  for (const namespace of [undefined, 'ns', 'other']) {
    for (let index = 0; index < 64; index++) {
      const predicate = selecting('', '', shardOf(index, 64));
      const isIn = change.current !== undefined && predicate.matchesAttributes(change.current);
      dispatcher.add({
        request: { scope: { namespace, name: undefined }, predicate },
        offer: () => offered.push(`${namespace ?? 'all'} ${String(isIn)}`) > 0,
      } as unknown as CacheWatcher);
    }
  }
  const offers = (): string[] => {
    offered = [];
    finish(dispatcher.dispatch([change]));
    return offered;
  };
  t.same(offers(), ['all true', 'ns true']);
  for (const watcher of dispatcher.watchers().slice(0, 64)) dispatcher.remove(watcher);
  t.same(offers(), ['ns true']);
  dispatcher.clear();
  t.same(offers(), []);
  t.end();
});
