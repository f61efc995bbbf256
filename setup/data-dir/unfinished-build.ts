/** Recognizes a restore that `build-directory.ts` has begun and not finished. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';

const SUFFIXES = { init: 'initializing', restore: 'restoring' } as const;

/** What builds a directory. */
export type BuildOperation = keyof typeof SUFFIXES;

/** Where `operation` builds a missing `root`. It remains if the process is killed. */
export function buildingPath(root: string, operation: BuildOperation): string {
  return `${root}.${SUFFIXES[operation]}`;
}

/** Whether `name` is that of a directory which is still being built. */
export function isBuildingName(name: string): boolean {
  return Object.values(SUFFIXES).some((suffix) => name.endsWith(`.${suffix}`));
}

/** The directory of a restore into `root`, which is beside or inside it. */
export function findUnfinishedRestore(root: string): string | undefined {
  return [root, join(root, 'keelson')].map((it) => buildingPath(it, 'restore')).find(existsSync);
}

/** Call this before starting empty in `root`. */
export function rejectUnfinishedRestore(root: string): void {
  const found = findUnfinishedRestore(root);
  if (found !== undefined) throw new CommandError(unfinishedRestoreText(found));
}

/** What to tell a user who has met the directory `path` of a restore. */
export function unfinishedRestoreText(path: string): string {
  return (
    `${path} exists, so a restore is running or was interrupted. Wait for it, or run the ` +
    'restore again.'
  );
}
