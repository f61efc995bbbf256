/**
 * Creates a data directory under a temporary name, so that it appears complete or not at all. One
 * that exists may be a mount point or a link, which a rename cannot replace. It is built inside
 * itself, and gets the file that identifies it last.
 */
import {
  chmodSync,
  existsSync,
  lstatSync,
  readdirSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CommandError } from '../../base/failure';
import { move, syncDirectory } from '../../base/files/durable';
import { isVolumeEntry } from '../../base/files/member-entries';
import { HeldDirectory, lockDirectory, RealDisk } from '../../base/node';
import type { DirectoryLock } from '../../base/ports/disk';
import { dataPaths, holdDirectory, makePrivateDirectory, type DataPaths } from './data-directory';
import { leftByFirstStart, lockMemberDirectory } from './member-file';
import { buildingPath, type BuildOperation } from './unfinished-build';

/** Shows that a directory holds only an unfinished build, which the next one may delete. */
const MARKER = '.keelson-unfinished';
const LOCK = 'lock';
const IDENTIFYING = ['cluster.json', 'member.json'];

/**
 * Runs `fill` on a new directory that then becomes `root`, which must be empty or missing. The
 * paths that `fill` gets are anchored: they are for calls of `fs`, not to be shown or stored.
 * `requireRoom` gets the entries of a `root` that is not empty, and may accept them by returning.
 */
export async function buildDirectory<T>(
  root: string,
  operation: BuildOperation,
  fill: (paths: DataPaths) => Promise<T>,
  requireRoom: Build['requireRoom'] = () => rejectAsNotEmpty(root),
): Promise<T> {
  const isInPlace = existsSync(root) && !existsSync(buildingPath(root, operation));
  const parent = holdDirectory(isInPlace ? root : dirname(root));
  const build = { root, operation, isInPlace, parent, requireRoom };
  return parent.use(() => buildIn(build, fill)).finally(() => parent.close());
}

interface Build {
  readonly root: string;
  readonly operation: BuildOperation;
  readonly isInPlace: boolean;
  /** Where the temporary directory is: `root` itself, or the directory above. */
  readonly parent: HeldDirectory;
  readonly requireRoom: (names: readonly string[]) => void;
}

function rejectAsNotEmpty(root: string): never {
  throw new CommandError(
    `Data directory ${root} is not empty; nothing was changed. Choose a new --data-dir.`,
  );
}

async function buildIn<T>(build: Build, fill: (paths: DataPaths) => Promise<T>): Promise<T> {
  const { root, operation, isInPlace, parent } = build;
  const target = join(parent.anchored, isInPlace ? '' : basename(root));
  const path = buildingPath(isInPlace ? join(target, 'keelson') : target, operation);
  if (isInPlace) await clearFirstStart(parent);
  const ignored = isInPlace ? [basename(path), ...movedUp(path)] : [];
  if (isInPlace && hasOnlyStartLog(join(target, 'logs'))) ignored.push('logs');
  const isIgnored = (name: string): boolean =>
    ignored.includes(name) || (isInPlace && isVolumeEntry(name));
  const others = existsSync(target) ? readdirSync(target).filter((it) => !isIgnored(it)) : [];
  if (others.length > 0) build.requireRoom(others);
  const taken = await takeOver(path);
  if (taken === undefined) {
    throw new CommandError(
      `Cannot create ${root}: ${path} is in use by another ${operation}, or holds other ` +
        'files. If none is running, move or delete that directory.',
    );
  }
  const { building, lock } = taken;
  const release = (): Promise<void> => lock.release().finally(() => building.close());
  if (!isInPlace && others.length > 0) {
    // `root` has got files since an interrupted build beside it, so no rename can replace it.
    await discard(building, parent).finally(release);
    return buildDirectory(root, operation, fill, build.requireRoom);
  }
  try {
    makePrivateDirectory(join(building.anchored, MARKER));
    await clear(building, parent);
    const result = await building.use((at) => fill(dataPaths(at)));
    await building.use(syncDirectory);
    for (const each of [parent, building]) each.confirm();
    if (isInPlace && others.length === 0) restrictToOwner(parent);
    await (isInPlace ? moveUp(building, parent) : moveWhole(building, target));
    parent.confirm();
    return result;
  } catch (error) {
    if (building.loss() === undefined) await discard(building, parent);
    throw error;
  } finally {
    await release();
  }
}

/** A `keelson up` that was refused has left this folder. */
function hasOnlyStartLog(logs: string): boolean {
  const isFolder = lstatSync(logs, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder && readdirSync(logs).every((name) => name === 'up.log');
}

/** A member that waited for its peers has left files, but no data. */
async function clearFirstStart(root: HeldDirectory): Promise<void> {
  if (root.useSync(leftByFirstStart).length === 0) return;
  const disk = RealDisk.on(root);
  const lock = await lockMemberDirectory(disk, root.path, 'fill', 'Stop it first.');
  try {
    for (const name of root.useSync(leftByFirstStart)) if (name !== LOCK) await disk.remove(name);
  } finally {
    await lock.release();
  }
}

async function moveWhole(building: HeldDirectory, target: string): Promise<void> {
  await move(building.path, target);
  const moved = HeldDirectory.hold(target, building.id);
  try {
    moved.useSync(unmark);
  } finally {
    moved.close();
  }
}

function unmark(directory: string): void {
  for (const name of [LOCK, MARKER])
    rmSync(join(directory, name), { recursive: true, force: true });
}

/** The marker goes last, in case this is interrupted too. */
async function discard(building: HeldDirectory, parent: HeldDirectory): Promise<void> {
  await clear(building, parent);
  building.useSync(unmark);
  rmdirSync(building.path);
}

function restrictToOwner(root: HeldDirectory): void {
  if (statSync(root.anchored).uid === process.geteuid?.()) chmodSync(root.anchored, 0o700);
}

/** The marker records each name first, so that the next build can take it back. */
async function moveUp(building: HeldDirectory, root: HeldDirectory): Promise<void> {
  const names = readdirSync(building.anchored).filter((name) => name !== MARKER && name !== LOCK);
  for (const name of names.filter((each) => !IDENTIFYING.includes(each))) {
    makePrivateDirectory(join(building.anchored, MARKER, name));
    await move(join(building.anchored, name), join(root.anchored, name));
  }
  for (const name of names.filter((each) => IDENTIFYING.includes(each))) {
    await move(join(building.anchored, name), join(root.anchored, name));
  }
  building.useSync(unmark);
  rmdirSync(building.path);
  await syncDirectory(root.anchored);
}

/** What an unfinished {@link moveUp} has put beside `building`. */
function movedUp(building: string): readonly string[] {
  const isUnfinished = IDENTIFYING.some((name) => existsSync(join(building, name)));
  const marker = join(building, MARKER);
  return isUnfinished && existsSync(marker) ? readdirSync(marker) : [];
}

/** Locks a directory that is new or was left by an interrupted build; undefined for any other. */
async function takeOver(
  directory: string,
): Promise<{ readonly building: HeldDirectory; readonly lock: DirectoryLock } | undefined> {
  const found = lstatSync(directory, { throwIfNoEntry: false });
  if (found && (!found.isDirectory() || found.uid !== process.geteuid?.())) return undefined;
  const building = holdDirectory(directory);
  let lock: Awaited<ReturnType<typeof lockDirectory>> | undefined;
  try {
    const names = readdirSync(building.anchored);
    if (!names.includes(MARKER) && names.some((name) => name !== LOCK)) return undefined;
    if (found) chmodSync(building.anchored, 0o700);
    lock = await building.use(lockDirectory);
    return 'release' in lock ? { building, lock } : undefined;
  } finally {
    if (lock === undefined || 'heldBy' in lock) building.close();
  }
}

async function clear(building: HeldDirectory, parent: HeldDirectory): Promise<void> {
  for (const name of movedUp(building.anchored)) {
    rmSync(join(parent.anchored, name), { recursive: true, force: true });
    await syncDirectory(parent.anchored);
    rmSync(join(building.anchored, MARKER, name), { recursive: true });
  }
  for (const name of readdirSync(building.anchored)) {
    if (name !== MARKER && name !== LOCK)
      rmSync(join(building.anchored, name), { recursive: true });
  }
  await syncDirectory(building.anchored);
}
