/** The end of a watch's initial events reaches flow control only after their conversion. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { StorageWatchEvent } from '../storage';
import { ReadAhead } from './read-ahead';

t.test('a mark is reached once all earlier events are handled', async (t) => {
  for (const count of [0, 1, 2, 50, 1_000]) {
    let handled = 0;
    const reachedAfter: number[] = [];
    async function* events(): AsyncGenerator<StorageWatchEvent> {
      for (let i = 0; i < count; i++)
        yield { kind: 'bookmark', resourceVersion: `${i}`, initialEventsEnd: false };
      ahead.mark(() => reachedAfter.push(handled));
      for (let turn = 0; turn < 20; turn++) await setImmediate();
      t.strictSame(reachedAfter, [count], 'without waiting for a further event');
    }
    const ahead = new ReadAhead(events());
    for (let batch = await ahead.take(); batch.length > 0; batch = await ahead.take()) {
      await setImmediate();
      handled += batch.length;
    }
    t.strictSame(reachedAfter, [count]);
  }
});
