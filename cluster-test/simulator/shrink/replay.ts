/** Replays saved schedules, the regression tests for bugs that the simulator found. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { runSeed } from '../run-seed';
import type { Schedule } from '../faults/schedule';
import { shrink } from './shrink';

/** Replays a schedule file or a folder of them, printing each result. Returns the failure count. */
export async function replayAll(
  path: string,
  isShrinking: boolean,
  say: (line: string) => void,
): Promise<number> {
  const names = statSync(path).isDirectory() ? readdirSync(path).sort() : [''];
  let failed = 0;
  for (const file of names.map((name) => join(path, name)).filter((each) => /json$/.test(each))) {
    const schedule = readSchedule(file);
    const { violations, events } = await runSeed(schedule.seed, { schedule });
    if (violations.length > 0) failed += 1;
    const how = violations.length === 0 ? 'holds' : `FAILED ${violations[0]?.slice(0, 300)}`;
    say(`${schedule.name}: ${how} (${schedule.faults.length} faults, ${events} events)`);
    if (violations.length > 0 && isShrinking) await shrink(schedule, say);
  }
  return failed;
}

/** Reads a schedule, and throws unless its name matches the file name. */
export function readSchedule(file: string): Schedule {
  const schedule = JSON.parse(readFileSync(file, 'utf8')) as Schedule;
  if (schedule.name !== basename(file, '.json')) {
    throw new Error(`The schedule name ${schedule.name} does not match its file name ${file}`);
  }
  return schedule;
}
