/** The `clock` of a test kit handle. */
import { checkArgument, STRING } from '../../base/arguments/check-fields';
import type { ControlCalls } from '../../admin/api/client';
import type { ClockReading } from '../memory/clock/routes';

/** The cluster's time. Only an in-memory server has it; see docs/kubernetes/workloads.md. */
export interface ClusterTime {
  now(): Promise<Date>;
  /**
   * Lets time pass, such as `'90s'`, `'1h30m'`, `'7d'` or a number of milliseconds. Resolves with
   * the new time, once all that was due has happened, in order.
   */
  advance(duration: string | number): Promise<Date>;
}

/** Implements {@link ClusterTime}. `clientFor` throws if the server was stopped. */
export function clockOf(clientFor: (method: string) => ControlCalls): ClusterTime {
  return {
    now: async () =>
      new Date((await clientFor('clock.now').call<ClockReading>('GET', 'clock')).now),
    advance: async (duration) => {
      checkArgument('clock.advance', 'duration', duration, {
        expected: "a duration such as '10m', or a number of milliseconds",
        accepts: (value) => STRING.accepts(value) || (Number.isFinite(value) && Number(value) >= 0),
      });
      const body = {
        duration: typeof duration === 'number' ? `${duration.toFixed(3)}ms` : duration,
      };
      const client = clientFor('clock.advance');
      const options = { body, idleTimeoutMs: 0 };
      return new Date((await client.call<ClockReading>('POST', 'clock/advance', options)).now);
    },
  };
}
