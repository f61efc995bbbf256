/** The CPU time of child processes, which Node.js does not report. */
import { existsSync, readFileSync } from 'node:fs';

/** The user and system time of waited-for children, counted from the field after the name. */
const CHILD_TIME_FIELDS = [13, 14];
const TICKS_PER_SECOND = 100;

let counted = 0;

/**
 * The CPU seconds of the children that have exited since the last call, with the processes that
 * they waited for. Call it as a child exits. Outside Linux the result is 0.
 */
export function takeChildCpuSeconds(): number {
  if (!existsSync('/proc/self/stat')) return 0;
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  const before = counted;
  counted = CHILD_TIME_FIELDS.reduce((sum, index) => sum + Number(fields[index]), 0);
  return (counted - before) / TICKS_PER_SECOND;
}
