import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { abortable, whenAborted } from './abortable';
import { childSignal } from './child-signal';

t.test('AbortSignal.any sees a child end, and its parent abort', (t) => {
  const parent = new AbortController();
  const [first, second] = [childSignal(parent.signal), childSignal(parent.signal)];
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
