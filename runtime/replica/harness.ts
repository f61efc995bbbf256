/** What `keelson cluster-test` passes to a replica, through a script that Node.js preloads. */
import { observeMarks, type MarkObserver } from '../../base/mark';
import type { StoreTuning } from '../../store/tuning';

/** The value of `globalThis[Symbol.for('keelson.harness')]`. */
export interface Harness {
  readonly tuning?: Partial<StoreTuning>;
  readonly onMark?: MarkObserver;
}

/** Reports this process's marks to the harness, if there is one. Returns its thresholds. */
export function attachHarness(): Partial<StoreTuning> | undefined {
  const harness = Reflect.get(globalThis, Symbol.for('keelson.harness')) as Harness | undefined;
  if (harness?.onMark !== undefined) observeMarks(harness.onMark);
  return harness?.tuning;
}
