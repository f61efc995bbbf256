import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { Monitor, type MonitorParts } from './monitor';

t.test("a controller's timer counts until its write has had the time to arrive", async (t) => {
  const clock = new ManualClock();
  const testbed = { nextTimerInMs: 100 };
  const timing = { quietMs: 500, patienceMs: 3_000, timeoutMs: 60_000 };
  const monitor = new Monitor({
    scenario: { timing, steps: [] },
    testbed,
    recorder: { step: 0, changes: [], activityCount: 0, poll: () => undefined },
    operator: { isUp: false, retriesEndMs: 0, launcher: { isBusy: false } },
    clock,
    signal: new AbortController().signal,
    onIdle: () => undefined,
  } as unknown as MonitorParts);
  const sample = () => {
    const sampled = monitor.sample();
    clock.runNext();
    return sampled;
  };
  monitor.enterStep(0);
  await sample();
  t.ok(monitor.hasPendingTimer, 'before it fires');
  testbed.nextTimerInMs = Infinity;
  await sample();
  t.ok(monitor.hasPendingTimer, 'just after');
  while (monitor.timer.idleMs < 600) await sample();
  t.notOk(monitor.hasPendingTimer, 'once the cluster is quiet');
});
