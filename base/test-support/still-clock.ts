/** The clocks of a `Scheduler` in tests that move time by hand. */
import { clearImmediate, setImmediate } from 'node:timers';
import type { SliceClock } from '../async/scheduler';

/** Turns are real, so nothing waits for the test. No time passes, so slices end reproducibly. */
export const STILL_CLOCK: SliceClock = {
  monotonicMs: () => 0,
  after: (_, run) => {
    const immediate = setImmediate(run);
    return () => clearImmediate(immediate);
  },
};

/**
 * Each reading takes `stepMs`, so work is paused as often as on a slow machine, yet reproducibly.
 */
export function steppingClock(stepMs = 0.05): SliceClock {
  let readings = 0;
  return { ...STILL_CLOCK, monotonicMs: () => readings++ * stepMs };
}
