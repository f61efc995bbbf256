/** A failed background read ends the process, unless the store's own shutdown made it fail. */
import { setImmediate as turn } from 'node:timers/promises';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import { WatchFeed } from '../feed';
import type { Revision } from '../kv';
import { MaintenanceScheduler } from './maintenance/scheduler';
import { stateJobs } from './maintenance/state-jobs';

type StartReader = (read: () => Promise<never>, fail: (error: unknown) => void) => { stop(): void };

const READERS: Record<string, StartReader> = {
  'history for a watch': (read, fail) => {
    const feed = new WatchFeed({
      state: {
        events: { read },
        revision: () => 5 as Revision,
        compactRevision: () => 0 as Revision,
      },
      clock: new ManualClock(),
      random: new SeededRandom('feed'),
      progressMs: 1_000,
      fail,
    });
    const sink = { offer: () => true, end: () => undefined };
    feed.openWatch({ start: utf8('a'), end: undefined }, 2 as Revision, sink);
    return feed;
  },
  'the stored index': (store, fail) => {
    const clock = new ManualClock();
    const scheduler = new MaintenanceScheduler({ clock, random: new SeededRandom('jobs'), fail });
    scheduler.add(
      stateJobs({
        current: {
          indexStore: { isDue: true, store },
          removal: { isHistoryDue: false },
        },
      } as never),
    );
    return scheduler;
  },
};

for (const [what, start] of Object.entries(READERS)) {
  t.test(`a failed read of ${what} is fatal only before a stop (R95)`, async (t) => {
    for (const isStopped of [false, true]) {
      const error = new Error('the engine is closed');
      const failures: unknown[] = [];
      const reader = start(
        () => Promise.reject(error),
        (failure) => failures.push(failure),
      );
      if (isStopped) reader.stop();
      await turn();
      t.strictSame(failures, isStopped ? [] : [error]);
    }
  });
}
