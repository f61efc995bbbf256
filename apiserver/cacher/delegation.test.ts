/** The cacher's standalone parts: read delegation, progress requests and readiness. */
import t from 'tap';
import type { Revision } from '../../store/index';
import { at, CONSISTENT, failureOf, settled } from '../storage/conformance/harness';
import { decideGet, decideList, type ListFacts } from './delegation';
import { ProgressRequester } from './progress-requester';
import { Readiness } from './readiness';

t.test('K5, K21: whether the cache or the store serves a list, row by row', (t) => {
  const facts = (more: Partial<ListFacts>): ListFacts => ({
    freshness: CONSISTENT,
    hasLimit: false,
    hasSelector: false,
    isPoint: false,
    continueRevision: undefined,
    isReady: true,
    ...more,
  });
  const any = { kind: 'any' } as const;
  const rows: readonly (readonly [string, Partial<ListFacts>, string])[] = [
    ['LIST ""', {}, 'cacheConsistent'],
    ['LIST "" by label', { hasSelector: true }, 'cacheConsistent'],
    ['LIST "" limit', { hasLimit: true }, 'cacheConsistent'],
    ['LIST "0"', { freshness: any }, 'cacheAny'],
    ['LIST "0" limit', { freshness: any, hasLimit: true }, 'cacheAny'],
    ['LIST N', { freshness: at('notOlderThan', '5') }, 'cacheNotOlderThan'],
    [
      'LIST N NotOlderThan limit',
      { freshness: at('notOlderThan', '5'), hasLimit: true },
      'cacheNotOlderThan',
    ],
    [
      'LIST N limit (legacy) and Exact',
      { freshness: at('exact', '5'), hasLimit: true },
      'cacheExact',
    ],
    ['LIST Exact of one name', { freshness: at('exact', '5'), isPoint: true }, 'store'],
    ['continue', { continueRevision: 5, hasLimit: true }, 'cacheExact'],
    ['continue at the newest', { continueRevision: -1, hasLimit: true }, 'cacheConsistent'],
    ['not ready: LIST', { isReady: false }, 'refuse'],
    ['not ready: LIST by label', { isReady: false, hasSelector: true, hasLimit: true }, 'refuse'],
    ['not ready: LIST limit', { isReady: false, hasLimit: true }, 'store'],
    ['not ready: one name', { isReady: false, isPoint: true }, 'store'],
  ];
  for (const [name, more, kind] of rows) t.equal(decideList(facts(more)).kind, kind, name);
  t.equal(decideGet(CONSISTENT, true), 'cacheConsistent', 'GET ""');
  t.equal(decideGet(any, true), 'cacheAny', 'GET "0"');
  t.equal(decideGet(any, false), 'store', 'GET "0", not ready');
  t.equal(decideGet(at('notOlderThan', '5'), true), 'cacheNotOlderThan', 'GET N');
  t.end();
});

t.test(
  'progress: a caller never gets the result of a request that began before its call',
  async (t) => {
    const answers: ((revision: Revision) => void)[] = [];
    const requester = new ProgressRequester(
      () => new Promise<Revision>((resolve) => answers.push(resolve)),
    );
    const first = requester.current();
    await settled();
    const second = requester.current();
    const third = requester.current();
    await settled();
    t.equal(answers.length, 1, 'one request in flight');
    answers[0]?.(5 as Revision);
    t.equal(await first, 5);
    await settled();
    t.equal(answers.length, 2, 'one for both who came later');
    answers[1]?.(7 as Revision);
    t.same(await Promise.all([second, third]), [7, 7]);
    const broken = new ProgressRequester(() => Promise.reject(new Error('gone')));
    t.match(await failureOf(broken.current()), { message: 'gone' });
    t.match(await failureOf(broken.current()), { message: 'gone' }, 'a failure ends nothing');
  },
);

t.test('readiness: pending, ready, pending again, stopped', async (t) => {
  const readiness = new Readiness();
  const waited = readiness.whenReady();
  readiness.setReady();
  await waited;
  t.ok(readiness.isReady);
  readiness.setPending();
  t.notOk(readiness.isReady);
  const abort = new AbortController();
  const aborted = failureOf(readiness.whenReady(abort.signal));
  abort.abort();
  t.match(await aborted, { message: /aborted/ });
  const stopped = failureOf(readiness.whenReady());
  readiness.stop();
  t.match(await stopped, { message: /stopped/ });
  readiness.setReady();
  t.notOk(readiness.isReady, 'stopped stays stopped');
});
