/** A change for so many watchers that its dispatch pauses (K19). */
import t, { type Test } from 'tap';
import { AT_ONCE } from '../../base/async/scheduler';
import { steppingClock } from '../../base/test-support/still-clock';
import { at, createPods, eventText, listing, settled } from '../storage/conformance/harness';
import { everything, type WatchRequest } from '../storage/index';
import type { CacheWatcher } from './cache-watcher';
import type { ChangeEvent } from './change-event';
import { Dispatcher } from './dispatch';
import type { ExactTerms } from './exact-terms';
import { DEFAULT_CACHER_LIMITS } from './limits';
import { makeCached } from './test-support/cached-subject';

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
