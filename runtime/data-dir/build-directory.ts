/**
 * Creates a data directory under a temporary name, so that it appears complete or not at all. One
 * that exists may be a mount point or a link, which a rename cannot replace. It is built inside
 * itself, and gets the file that identifies it last.
 */
import { chmodSync, existsSync, lstatSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CommandError } from '../../base/failure';
import { move, syncDirectory } from '../../base/files/durable';
import { lockDirectory } from '../../base/node';
import type { DirectoryLock } from '../../base/ports/disk';
import { dataPaths, makePrivateDirectory, type DataPaths } from './data-directory';

const SUFFIXES = { init: 'initializing', restore: 'restoring' } as const;
/** Shows that a directory holds only an unfinished build, which the next one may delete. */
const MARKER = '.keelson-unfinished';
const LOCK = 'lock';
const IDENTIFYING = ['cluster.json', 'member.json'];

/** Where `operation` builds a missing `root`. It remains if the process is killed. */
export function buildingPath(root: string, operation: keyof typeof SUFFIXES): string {
  return `${root}.${SUFFIXES[operation]}`;
}

/** Call this before starting empty in `root`. */
export function rejectUnfinishedRestore(root: string): void {
  const found = [root, join(root, 'keelson')]
    .map((it) => buildingPath(it, 'restore'))
    .find(existsSync);
  if (found === undefined) return;
  throw new CommandError(
    `${found} exists, so a restore is running or was interrupted. Wait for it, or run the ` +
      'restore again.',
  );
}

/** Runs `fill` on a new directory that then becomes `root`, which must be empty or missing. */
export async function buildDirectory<T>(
  root: string,
  operation: keyof typeof SUFFIXES,
  fill: (paths: DataPaths) => Promise<T>,
): Promise<T> {
  const isInPlace = existsSync(root) && !existsSync(buildingPath(root, operation));
  const building = dataPaths(buildingPath(isInPlace ? join(root, 'keelson') : root, operation));
  const ignored = isInPlace
    ? ['lost+found', basename(building.root), ...movedUp(building.root)]
    : [];
  if (existsSync(root) && readdirSync(root).some((name) => !ignored.includes(name))) {
    throw new CommandError(
      `Data directory ${root} is not empty; nothing was changed. Choose a new --data-dir.`,
    );
  }
  const lock = await takeOver(building.root);
  if (lock === undefined) {
    throw new CommandError(
      `Cannot create ${root}: ${building.root} is in use by another ${operation}, or holds other ` +
        'files. If none is running, move or delete that directory.',
    );
  }
  try {
    makePrivateDirectory(join(building.root, MARKER));
    await clear(building.root);
    const result = await fill(building);
    await syncDirectory(building.root);
    await (isInPlace ? moveUp(building.root, root) : move(building.root, root));
    for (const name of [MARKER, LOCK]) rmSync(join(root, name), { recursive: true, force: true });
    return result;
  } catch (error) {
    // The marker goes last, in case this is interrupted too.
    if (existsSync(building.root)) await clear(building.root);
    rmSync(building.root, { recursive: true, force: true });
    throw error;
  } finally {
    await lock.release();
  }
}

/** The marker records each name first, so that the next build can take it back. */
async function moveUp(building: string, root: string): Promise<void> {
  if (statSync(root).uid === process.geteuid?.()) chmodSync(root, 0o700);
  const names = readdirSync(building).filter((name) => name !== MARKER && name !== LOCK);
  for (const name of names.filter((each) => !IDENTIFYING.includes(each))) {
    makePrivateDirectory(join(building, MARKER, name));
    await move(join(building, name), join(root, name));
  }
  for (const name of names.filter((each) => IDENTIFYING.includes(each))) {
    await move(join(building, name), join(root, name));
  }
  rmSync(building, { recursive: true });
  await syncDirectory(root);
}

/** What an unfinished {@link moveUp} has put beside `building`. */
function movedUp(building: string): readonly string[] {
  const isUnfinished = IDENTIFYING.some((name) => existsSync(join(building, name)));
  const marker = join(building, MARKER);
  return isUnfinished && existsSync(marker) ? readdirSync(marker) : [];
}

/** Locks a directory that is new or was left by an interrupted build; undefined for any other. */
async function takeOver(directory: string): Promise<DirectoryLock | undefined> {
  const found = lstatSync(directory, { throwIfNoEntry: false });
  if (found && (!found.isDirectory() || found.uid !== process.geteuid?.())) return undefined;
  makePrivateDirectory(directory);
  const names = readdirSync(directory);
  if (!names.includes(MARKER) && names.some((name) => name !== LOCK)) return undefined;
  if (found) chmodSync(directory, 0o700);
  const lock = await lockDirectory(directory);
  return 'release' in lock ? lock : undefined;
}

async function clear(directory: string): Promise<void> {
  for (const name of movedUp(directory)) {
    rmSync(join(dirname(directory), name), { recursive: true, force: true });
    await syncDirectory(dirname(directory));
    rmSync(join(directory, MARKER, name), { recursive: true });
  }
  for (const name of readdirSync(directory)) {
    if (name !== MARKER && name !== LOCK) rmSync(join(directory, name), { recursive: true });
  }
  await syncDirectory(directory);
}
