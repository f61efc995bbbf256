/** Validates a CronJob's schedule. */
import { parseSchedule } from '../../../../machinery/cron-schedule';

/** The error message for a schedule; undefined if it is valid. */
export function scheduleProblem(schedule: string): string | undefined {
  const parsed = parseSchedule(schedule);
  return typeof parsed === 'string' ? parsed : undefined;
}
