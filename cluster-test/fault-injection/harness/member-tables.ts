/** Finds the LevelDB tables of a member, which may be running. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const LOOK_MS = 500;
/** With tiny thresholds, the clients' writes may leave no pause between merges. */
const LOOKS_MAX = 20;

/** The paths of the tables in the live state of the member in `directory`, oldest first. */
export function tablesOf(directory: string): readonly string[] {
  const state = join(directory, 'state');
  const [generation = ''] = readFileSync(join(state, 'CURRENT-STATE'), 'utf8').split(' ');
  const names = readdirSync(join(state, generation)).filter((name) => name.endsWith('.ldb'));
  return names.sort().map((name) => join(state, generation, name));
}

/** Waits until the member has no flush or merge in progress. */
export async function awaitMerges(directory: string): Promise<void> {
  const look = (): string =>
    tablesOf(directory)
      .map((path) => `${path} ${statSync(path, { throwIfNoEntry: false })?.size ?? 0}`)
      .join();
  for (let looks = 0; looks < LOOKS_MAX; looks++) {
    const before = look();
    await pause(LOOK_MS);
    if (look() === before) return;
  }
}
