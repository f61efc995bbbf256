/** Child signals, shared deadlines and parallel work. */
import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { ManualClock } from '../test-support/manual-clock';
import { abortable, whenAborted } from './abortable';
import { childSignal } from './child-signal';
import { coalesced } from './coalesced';
import { CommonDeadline } from './common-deadline';
import { inParallel } from './in-parallel';

t.test('AbortSignal.any sees a child end, and its parent abort', (t) => {
  const parent = new AbortController();
  const first = childSignal(parent.signal);
  const second = childSignal(parent.signal);
  const combined = [AbortSignal.any([first.signal]), AbortSignal.any([second.signal])];
  const aborted = () => combined.map((signal) => signal.aborted);
  first.end();
  t.same(aborted(), [true, false]);
  parent.abort();
  t.same(aborted(), [true, true]);
  t.match(combined[1]?.reason, { name: 'AbortError' });
  t.ok(childSignal(parent.signal).signal.aborted, 'a child of an aborted parent');
  t.end();
});

t.test('many children and many listeners cause no leak warning', async (t) => {
  const warnings: Error[] = [];
  const onWarning = (warning: Error) => warnings.push(warning);
  process.on('warning', onWarning);
  t.teardown(() => process.off('warning', onWarning));
  const parent = new AbortController();
  const { signal } = childSignal(parent.signal);
  for (let i = 0; i < 100; i++) {
    childSignal(parent.signal);
    signal.addEventListener('abort', () => undefined);
  }
  await setImmediate();
  t.same(warnings, []);
  t.equal(getEventListeners(parent.signal, 'abort').length, 1);
});

t.test('abortable ends with the promise or the signal, and leaves no listener', async (t) => {
  const controller = new AbortController();
  const { signal } = controller;
  t.equal(await abortable(Promise.resolve(1), signal), 1);
  await t.rejects(abortable(Promise.reject(new Error('failed')), signal), /failed/);
  await setImmediate();
  t.equal(getEventListeners(signal, 'abort').length, 0);
  const pending = abortable(new Promise(() => undefined), signal);
  controller.abort(new Error('stopped'));
  await t.rejects(pending, /stopped/);
  await t.rejects(abortable(Promise.resolve(1), signal), /stopped/, 'aborted before the call');
  await t.resolves(whenAborted(signal));
});

// A shared timer is as exact as one timer per operation.

t.test('each operation expires on time, unless it has ended', (t) => {
  const clock = new ManualClock(0);
  const deadline = new CommonDeadline(clock, 100);
  const late: string[] = [];
  const begin = (name: string): (() => void) => {
    const expire = (): void => void late.push(`${name} at ${clock.monotonicMs()}`);
    const due = deadline.begin(expire);
    return () => deadline.end(due);
  };
  const endFirst = begin('first');
  clock.advance(30);
  begin('second');
  clock.advance(20);
  const endThird = begin('third');
  t.equal(clock.pending, 1, 'one timer serves all');
  endFirst();
  clock.advance(99);
  t.same(late, ['second at 130']);
  endThird();
  begin('fourth');
  clock.advance(1_000);
  t.same(late, ['second at 130', 'fourth at 249']);
  t.equal(clock.pending, 0);
  t.end();
});

t.test('the timer lapses soon after the last operation ends', (t) => {
  const clock = new ManualClock(0);
  const deadline = new CommonDeadline(clock, 60_000);
  const fail = (): void => void t.fail('what was over is late');
  const last = deadline.begin(fail);
  // Enough to trigger pruning of finished entries.
  for (let i = 0; i < 1_000; i++) deadline.end(deadline.begin(fail));
  clock.advance(1_500);
  t.equal(clock.pending, 1, 'one is open');
  deadline.end(last);
  clock.advance(1_500);
  t.equal(clock.pending, 0);
  t.end();
});

t.test('calls during a coalesced run share the next one', async (t) => {
  const ends: (() => void)[] = [];
  const run = coalesced(() => new Promise((resolve) => ends.push(resolve)));
  const ended: number[] = [];
  for (const call of [1, 2, 3]) void run().then(() => ended.push(call));
  t.equal(ends.length, 1);
  ends[0]!();
  await setImmediate();
  t.same([ended, ends.length], [[1], 2]);
  ends[1]!();
  await setImmediate();
  t.same([ended, ends.length], [[1, 2, 3], 2]);
});

t.test('parallel work starts no item after a failure, and waits for those that run', async (t) => {
  const calls: PromiseWithResolvers<void>[] = [];
  const outcomes: unknown[] = [];
  void inParallel([...Array(9).keys()], 3, (item) => {
    calls[item] = Promise.withResolvers();
    return calls[item].promise;
  }).catch((error: unknown) => outcomes.push(error));
  await setImmediate();
  t.equal(calls.length, 3);
  calls[0]?.resolve();
  await setImmediate();
  t.equal(calls.length, 4);
  const first = new Error('first');
  calls[2]?.reject(first);
  calls[1]?.reject(new Error('second'));
  await setImmediate();
  t.same(outcomes, [], 'the fourth call still runs');
  calls[3]?.resolve();
  await setImmediate();
  t.same([calls.length, outcomes], [4, [first]]);
});
