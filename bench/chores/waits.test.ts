import t from 'tap';
import { measureWaits, WAIT_MS_MAX, type Waits } from './waits';

/** A series of 100 ms, whose attempts take 5 ms and fail in the given span. */
function measure(downFromMs: number, downUntilMs: number): Promise<Waits> {
  let nowMs = 0;
  return measureWaits({
    attempt: () => {
      const isDown = nowMs >= downFromMs && nowMs < downUntilMs;
      nowMs += 5;
      return isDown ? Promise.reject(new Error('down')) : Promise.resolve();
    },
    everyMs: 20,
    isOver: () => nowMs >= 100,
    nowMs: () => nowMs,
    sleep: (ms) => Promise.resolve((nowMs += ms)),
  });
}

t.test('a failed request counts with its whole wait, also past the end', async (t) => {
  t.strictSame(await measure(0, 0), { longestMs: 5, failures: 0 });
  t.strictSame(await measure(40, 290), { longestMs: 255, failures: 10 });
});

t.test('a request that never succeeds is given up', async (t) => {
  t.equal((await measure(40, Infinity)).longestMs, WAIT_MS_MAX + 5);
});
