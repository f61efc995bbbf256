/** `keelson clock`: calls the clock routes of an in-memory server. */
import { ControlClient } from '../../../admin/api/client';
import { findControlTarget, type TargetOptions } from '../../../admin/api/target';
import type { ClockReading } from '../../../testing/memory/clock/routes';
import { print } from '../../output/print';

/** Prints the cluster's time, after advancing it if there is a duration. */
export async function runClock(target: TargetOptions, duration?: string): Promise<void> {
  const client = new ControlClient(findControlTarget(target));
  try {
    const { now } = await (duration === undefined
      ? client.call<ClockReading>('GET', 'clock')
      : client.call<ClockReading>('POST', 'clock/advance', {
          body: { duration },
          idleTimeoutMs: 0,
        }));
    print(now);
  } finally {
    client.close();
  }
}
