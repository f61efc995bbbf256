/** The watch cache as a `Storage`, its standalone parts and its watchdog. */
import t from 'tap';
import { AT_ONCE, type Flow } from '../../base/async/scheduler';
import { storeError, type Revision } from '../../store/index';
import {
  at,
  CONSISTENT,
  createPods,
  deletePod,
  failureOf,
  pod,
  replacePod,
  selecting,
  listing,
  pathsOf,
  settled,
} from '../storage/conformance/harness';
import { conformReads, conformWatches, conformWrites } from '../storage/conformance/index';
import { everything, type StorageWatchEvent, type StoredList } from '../storage/index';
import { decideGet, decideList, type ListFacts } from './delegation';
import { ProgressRequester } from './progress-requester';
import { Readiness } from './readiness';
import { makeCached, makeSubject, type CachedSubject } from './test-support/cached-subject';

// Runs the `Storage` conformance suite against the watch cache, on a model of the store.

t.test('writes', (t) => {
  conformWrites(t, makeSubject);
  t.end();
});

t.test('reads', (t) => {
  conformReads(t, makeSubject);
  t.end();
});

t.test('watches', (t) => {
  conformWatches(t, makeSubject);
  t.end();
});

// The cacher's standalone parts: read delegation, progress requests and readiness.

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

// A cache that cannot prove its freshness reloads and fails readiness; a healthy one never does.

const CACHED = listing({ freshness: { kind: 'any' } });

async function pass({ clock }: CachedSubject, seconds: number) {
  for (let second = 0; second < seconds; second++) {
    clock.advance(1_000);
    await settled();
  }
}

function failProgress({ kv }: CachedSubject, times: number) {
  for (let i = 0; i < times; i++) kv.failNext('progress', storeError('STORE_TIMEOUT', 'timeout'));
}

t.test('a stalled watch reloads the cache and fails readiness until it works', async (t) => {
  const subject = await makeCached();
  const { storage, kv, clock } = subject;
  kv.hold();
  await createPods(storage, 'ns/a');
  await pass(subject, 28);
  t.same(pathsOf(await storage.list(CACHED)), []);
  await pass(subject, 1);
  await t.rejects(storage.list(CACHED), /initializing/);
  await pass(subject, 1);
  t.same(pathsOf(await storage.list(CACHED)), ['ns/a']);
  await createPods(storage, 'ns/b');
  await pass(subject, 15);
  t.equal(storage.problem(), 'the watch of pods has stalled');
  kv.release();
  await pass(subject, 2);
  t.same([storage.isReady(), storage.problem()], [true, undefined]);
  await subject.close();
  t.equal(clock.pending, 0, 'no timer is left');
});

t.test('a cache that cannot get the current revision stops serving', async (t) => {
  const subject = await makeCached();
  t.teardown(subject.close);
  failProgress(subject, 20);
  await pass(subject, 29);
  t.notOk(subject.storage.isReady());
});

const HARMLESS: Record<string, (subject: CachedSubject) => Promise<void> | void> = {
  'an idle store': (subject) => pass(subject, 100),
  'an outage of 19 s': (subject) => failProgress(subject, 19),
  'a process that is suspended during a check': async (subject) => {
    subject.kv.hold();
    await createPods(subject.storage, 'ns/a');
    await pass(subject, 10);
    subject.clock.advance(3_600_000);
    await settled();
    subject.kv.release();
  },
  'a cache that always trails the store': async (subject) => {
    for (let i = 0; i < 10; i++) {
      subject.kv.hold();
      await createPods(subject.storage, `ns/p${i}`);
      await pass(subject, 7);
      subject.kv.release();
    }
  },
};

for (const [name, run] of Object.entries(HARMLESS)) {
  t.test(`no reload for ${name}`, async (t) => {
    const subject = await makeCached();
    t.teardown(subject.close);
    await run(subject);
    await pass(subject, 40);
    t.same([subject.kv.calls.list, subject.storage.problem()], [1, undefined]);
  });
}

t.test(
  'K13: five minutes after its first page, a list continues only from the store',
  async (t) => {
    const { storage, kv, clock, close } = await makeCached({ limits: { idleProgressMs: 1e9 } });
    t.teardown(close);
    await createPods(storage, 'a/1', 'a/2');
    const { continueToken } = await storage.list(listing({ limit: 1 }));
    const next = () => storage.list(listing({ limit: 1, continueToken }));
    await createPods(storage, 'a/3');
    clock.advance(300_000);
    t.same(pathsOf(await next()), ['a/2'], 'the store may keep more');
    const { continueToken: later } = await storage.list(listing({ limit: 1 }));
    await createPods(storage, 'a/4');
    await kv.compact(kv.revision);
    await t.rejects(next(), { code: 410 });
    t.same(pathsOf(await storage.list(listing({ limit: 1, continueToken: later }))), ['a/2']);
  },
);

/** 1,000 Pods, and a flow that changes, deletes and creates one at each of its first pauses. */
async function churning(t: { teardown(run: () => unknown): void }) {
  const { storage, close } = await makeCached();
  t.teardown(close);
  const pathOf = (number: number): string => `ns/p${String(number).padStart(3, '0')}`;
  for (let number = 0; number < 1000; number++) {
    const labels = { group: String(number % 5) };
    await storage.create(pathOf(number), pod(pathOf(number), { labels }));
  }
  const changes: string[] = [];
  const churn = async (): Promise<void> => {
    const number = 995 - 5 * changes.length;
    const changed = pathOf(number);
    const deleted = pathOf(number - 5);
    const added = `${pathOf(number)}+`;
    await replacePod(storage, changed, { labels: { group: 'none' } });
    await deletePod(storage, deleted);
    await storage.create(added, pod(added, { labels: { group: '0' } }));
    changes.push(`modified ${changed}`, `deleted ${deleted}`, `added ${added}`);
    await storage.list(listing({ limit: 1 }));
  };
  const flow: Flow = {
    ...AT_ONCE,
    run: async (work) => {
      for (let pauses = 0; ; pauses++) {
        if (pauses < 3) await churn();
        const step = work.next();
        if (step.done === true) return step.value;
      }
    },
  };
  return { storage, flow, changes, churn };
}

t.test('a list keeps its revision while writes go on between its slices', async (t) => {
  const { storage, flow, changes, churn } = await churning(t);
  const summary = ({ items, ...rest }: StoredList) => ({
    ...rest,
    items: items.map(({ path, resourceVersion }) => `${path}@${resourceVersion}`).join(),
  });
  const requests = [{}, { limit: 600 }, { predicate: selecting('group=0') }];
  for (const request of requests) {
    const whole = await storage.list(listing(request));
    const before = changes.length;
    t.same(summary(await storage.list(listing({ ...request, flow }))), summary(whole));
    t.ok(changes.length > before, 'it was paused');
    await churn();
    const freshness = at('exact', whole.resourceVersion);
    t.same(summary(await storage.list(listing({ ...request, freshness, flow }))), summary(whole));
  }
});

t.test('writes between the slices of initial events follow them, once and in order', async (t) => {
  const { storage, flow, changes } = await churning(t);
  const initial = await storage.list(listing());
  const events = await storage.watch({
    scope: { namespace: undefined, name: undefined },
    start: { kind: 'initialState', freshness: CONSISTENT },
    predicate: everything,
    bookmarks: true,
    initialEventsEnd: true,
    flow,
    signal: new AbortController().signal,
  });
  const textOf = (event: StorageWatchEvent): string =>
    `${event.kind} ${event.kind === 'bookmark' ? event.resourceVersion : event.object.path}`;
  const seen: string[] = [];
  for await (const event of events) if (seen.push(textOf(event)) === 1000 + 1 + 9) break;
  const added = pathsOf(initial).map((path) => `added ${path}`);
  t.same(seen, [...added, `bookmark ${initial.resourceVersion}`, ...changes]);
});
