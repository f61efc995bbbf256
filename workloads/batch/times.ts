/** Conversions between stored timestamps and the timers of a controller. */
import type { Clock } from '../../base/ports/clock';
import type { Requeue } from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';

/** Milliseconds since 1970; undefined if the field is not set. */
export function timeOf(field: string | null | undefined): number | undefined {
  return typeof field === 'string' ? parseTime(field) : undefined;
}

/** Asks for a reconcile at a time, or for none if that is Infinity. */
export function requeueAt(wallMs: number, clock: Clock): Requeue | undefined {
  if (wallMs === Infinity) return undefined;
  return { requeueAfterMs: Math.max(0, wallMs - clock.wallMs()) };
}
