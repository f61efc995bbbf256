/** The index by which a watch resumes with only its own changes (K14, K23). */
import t from 'tap';
import type { Revision } from '../../store/index';
import { listing, POD_FIELDS, selecting } from '../storage/conformance/harness';
import type { CacheEntry } from './cache-entry';
import { ChangeEvent } from './change-event';
import { ExactTerms } from './exact-terms';
import { changeAt, entryOf } from './test-support/entries';
import { WatchHistory } from './watch-history';

const LIMITS = {
  historyEventsMin: 4,
  historyEventsMax: 8,
  historyBytesMax: Number.MAX_SAFE_INTEGER,
  historyFreshMs: 75_000,
};
const TERMS = new ExactTerms({ isNamespaced: true, selectable: POD_FIELDS });

t.test('K14, K23: a watch of one Node or one name resumes with only its own changes', (t) => {
  const on = (name: string, at: number, node: string) => entryOf(`ns/${name}`, at, { node });
  const change = (at: number, previous?: CacheEntry, current?: CacheEntry) => {
    const path = (current ?? previous)?.path ?? '';
    return new ChangeEvent({ path, revision: at as Revision, previous, current, atMs: 0 });
  };
  const history = new WatchHistory(LIMITS, 3 as Revision, TERMS);
  const resumed = (at: number, fields: string, scope = listing().scope) =>
    history
      .since(at as Revision, TERMS.ofWatch({ scope, predicate: selecting('', fields) }))
      ?.map((event) => `${event.revision} ${event.path}`);
  history.append(change(4, on('a', 2, 'n1'), on('a', 4, 'n2')));
  history.append(change(5, undefined, on('c', 5, 'n3')));
  history.append(change(6, on('b', 3, 'n1')));
  history.append(change(6, on('a', 4, 'n2')));
  const events = [2, 3].map((at) => change(at, undefined, on(at === 2 ? 'a' : 'b', at, 'n1')));
  t.ok(history.prepend({ after: 1 as Revision, until: 3 as Revision, events }));
  t.same(resumed(1, 'spec.nodeName=n1'), ['2 ns/a', '3 ns/b', '4 ns/a', '6 ns/b']);
  t.same(resumed(2, 'spec.nodeName=n2'), ['4 ns/a', '6 ns/a'], 'arrivals and departures');
  t.same(resumed(1, 'spec.nodeName=n9'), []);
  t.same(resumed(2, '', { namespace: 'ns', name: 'a' }), ['4 ns/a', '6 ns/a']);
  t.equal(resumed(1, 'spec.nodeName!=n1')?.length, 6, 'any other watch examines all');
  for (let at = 7; at <= 12; at++) history.append(change(at, undefined, on(`p${at}`, at, 'n3')));
  t.same(resumed(5, 'spec.nodeName=n1'), ['6 ns/b'], 'dropped events leave the index');
  t.equal(resumed(4, 'spec.nodeName=n1'), undefined);
  t.end();
});

t.test('K14: a partly evicted revision that is loaded again is delivered once', (t) => {
  const history = new WatchHistory(LIMITS, 1 as Revision, TERMS);
  const ofSecond = () => [changeAt(2, 0, 'ns/a'), changeAt(2, 0, 'ns/b')];
  for (const event of [...ofSecond(), changeAt(3, 0, 'ns/c'), changeAt(4, 0, 'ns/d')]) {
    history.append(event);
  }
  history.append(changeAt(5, 75_000, 'ns/e'));
  t.ok(history.prepend({ after: 1 as Revision, until: 2 as Revision, events: ofSecond() }));
  const term = TERMS.ofWatch({ scope: { namespace: 'ns', name: 'b' }, predicate: selecting('') });
  t.equal(history.since(1 as Revision, term)?.length, 1);
  t.end();
});

t.test('K14: the index does not keep events that the ring has dropped', (t) => {
  const history = new WatchHistory(LIMITS, 1 as Revision, TERMS);
  for (let at = 2; at < 22; at++) history.append(changeAt(at, 0, 'ns/a'));
  history.append(changeAt(22, 0, 'ns/b'));
  const term = TERMS.ofWatch({ scope: { namespace: 'ns', name: 'a' }, predicate: selecting('') });
  // An index with more events than the ring would be passed over, and all eight returned.
  t.equal(history.since(history.oldestDeliverable, term)?.length, 7);
  t.end();
});

t.test('K14: a past that exceeds the count or the bytes is not added', (t) => {
  const past = { after: 1 as Revision, until: 2 as Revision };
  const full = new WatchHistory(LIMITS, past.until, TERMS);
  for (let at = 3; at < 11; at++) full.append(changeAt(at, 0, 'ns/a'));
  t.notOk(full.prepend({ ...past, events: [changeAt(2, 0, 'ns/a')] }));
  t.match(full, { size: 8, oldestDeliverable: 2 });
  const small = new WatchHistory({ ...LIMITS, historyBytesMax: 1 }, past.until, TERMS);
  const deletion = new ChangeEvent({
    path: 'ns/a',
    revision: past.until,
    previous: entryOf('ns/a', 1, {}),
    current: undefined,
    atMs: 0,
  });
  t.notOk(small.prepend({ ...past, events: [deletion] }));
  t.match(small, { size: 0, oldestDeliverable: 2 });
  t.end();
});
