/** A signal of our own does what node's does, for all that our code asks of one. */
import t from 'tap';
import { LightAbortController } from './light-abort';

for (const [name, Controller] of [
  ['node', AbortController],
  ['light', LightAbortController],
] as const) {
  t.test(`${name}: listeners run once, in order, unless they were taken away`, (t) => {
    const controller: AbortController = new Controller();
    const { signal } = controller;
    const seen: string[] = [];
    const gone = (): number => seen.push('gone');
    signal.addEventListener('abort', gone);
    signal.addEventListener('abort', () => seen.push('first'), { once: true });
    signal.addEventListener('abort', { handleEvent: ({ type }) => void seen.push(type) });
    signal.addEventListener('abort', () => seen.push(String(signal.aborted)));
    signal.removeEventListener('abort', gone);
    t.notOk(signal.aborted);
    t.equal(signal.reason, undefined);
    signal.throwIfAborted();
    const reason = new Error('enough');
    controller.abort(reason);
    controller.abort(new Error('again'));
    signal.addEventListener('abort', gone);
    t.same(seen, ['first', 'abort', 'true']);
    t.equal(signal.reason, reason, 'the first reason');
    t.throws(() => signal.throwIfAborted(), reason);
    t.end();
  });

  t.test(`${name}: without a reason it is an AbortError`, (t) => {
    const controller: AbortController = new Controller();
    let calls = 0;
    controller.signal.onabort = () => (calls += 1);
    controller.abort();
    t.match(controller.signal.reason, { name: 'AbortError' });
    t.equal(calls, 1);
    t.end();
  });
}
