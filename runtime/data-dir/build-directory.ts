/** Creates a data directory under a temporary name, so that it appears complete or not at all. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { CommandError } from '../../base/failure';
import { RealDisk } from '../../base/node';
import { dataPaths, makePrivateDirectory, type DataPaths } from './data-directory';

const SUFFIXES = { init: 'initializing', restore: 'restoring' } as const;

/** Where `operation` builds `root`. It remains if the process is killed. */
export function buildingPath(root: string, operation: keyof typeof SUFFIXES): string {
  return `${root}.${SUFFIXES[operation]}`;
}

/** Runs `fill` on a new directory that then becomes `root`, which must be empty or missing. */
export async function buildDirectory<T>(
  root: string,
  operation: keyof typeof SUFFIXES,
  fill: (paths: DataPaths) => Promise<T>,
): Promise<T> {
  const building = dataPaths(buildingPath(root, operation));
  if (existsSync(building.root)) {
    throw new CommandError(
      `Cannot create ${root}: ${building.root} exists, so another ${operation} is running or was ` +
        'interrupted. If none is running, delete that directory.',
    );
  }
  if (existsSync(root) && readdirSync(root).length > 0) {
    throw new CommandError(
      `Data directory ${root} is not empty; nothing was changed. Choose a new --data-dir.`,
    );
  }
  makePrivateDirectory(dirname(root));
  // Not recursive, so that only one of two concurrent commands succeeds.
  mkdirSync(building.root, { mode: 0o700 });
  try {
    const result = await fill(building);
    await new RealDisk(building.root).syncDirectory('');
    renameSync(building.root, root);
    await new RealDisk(dirname(root)).syncDirectory('');
    return result;
  } catch (error) {
    rmSync(building.root, { recursive: true, force: true });
    throw error;
  }
}
