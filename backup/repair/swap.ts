/**
 * Puts a repaired state and WAL in the place of a member's, in steps that may be cut (S61):
 *
 *   1. build keelson.repairing/new     a cut leaves the member as it was
 *   2. wal, state -> .../old           without a WAL it cannot start, so nothing outdates `new`
 *   3. .../new -> state, wal
 *   4. .../old -> before-repair
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectory, move } from '../../base/files/durable';
import { REPAIR_FOLDER as WORK } from '../../base/files/member-entries';
import { segmentNames } from '../../raft/wal/segment';
import { unusedPath } from '../../setup/data-dir/data-directory';

const KEPT = 'before-repair';

/** Runs before each rename. */
export type OnRename = () => void;

/** Step 1. `fill` gets the directory for `state` and `wal`, and one for temporary files. */
export async function buildRepair<T>(
  root: string,
  fill: (building: string, scratch: string) => Promise<T>,
): Promise<T> {
  const building = join(root, WORK, 'building');
  const scratch = join(root, WORK, 'scratch');
  try {
    for (const each of [building, scratch]) await makeDirectory(each);
    const result = await fill(building, scratch);
    await move(building, join(root, WORK, 'new'));
    return result;
  } catch (error) {
    rmSync(join(root, WORK), { recursive: true, force: true });
    throw error;
  }
}

/** Whether a repair was cut after the member's WAL had left. */
export function isSwapping(root: string): boolean {
  const wal = join(root, 'wal');
  const hasLog = existsSync(wal) && segmentNames(readdirSync(wal)).length > 0;
  return !hasLog && existsSync(join(root, WORK, 'new', 'wal'));
}

/** Steps 2 and 3, or what is left of them. */
export async function swap(root: string, onRename?: OnRename): Promise<void> {
  const repaired = join(root, WORK, 'new');
  const old = join(root, WORK, 'old');
  await makeDirectory(old);
  const names = ['wal', 'state'].filter((name) => existsSync(join(repaired, name)));
  for (const name of names.filter((each) => existsSync(join(root, each)))) {
    onRename?.();
    // A start that failed in between may have left an empty one.
    await move(join(root, name), unusedPath(join(old, name)));
  }
  for (const name of names.toReversed()) {
    onRename?.();
    await move(join(repaired, name), join(root, name));
  }
}

/** Step 4, also for an earlier repair that was cut. Returns the name of the old files, if any. */
export async function cleanUp(root: string, onRename?: OnRename): Promise<string | undefined> {
  const old = join(root, WORK, 'old');
  const hasOld = existsSync(old) && readdirSync(old).length > 0;
  const kept = hasOld ? unusedPath(join(root, KEPT)) : undefined;
  if (kept !== undefined) {
    onRename?.();
    await move(old, kept);
  }
  rmSync(join(root, WORK), { recursive: true, force: true });
  return kept?.slice(kept.lastIndexOf(KEPT));
}
