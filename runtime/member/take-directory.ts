/** Takes a member's directory: creates it, holds it whatever happens to its path, and locks it. */
import { CommandError } from '../../base/failure';
import { makeDirectory } from '../../base/files/durable';
import { UNKNOWN_HOLDER } from '../../base/node/disk/directory-lock';
import { systemCode } from '../../base/node/errors';
import { HeldDirectory } from '../../base/node/disk/held-directory';
import { RealDisk, type RealDiskOptions } from '../../base/node/disk/real-disk';
import { delay, type Clock } from '../../base/ports/clock';
import type { DirectoryLock } from '../../base/ports/disk';
import { describeUncreatable } from '../../setup/data-dir/data-directory';
import { confirmOwnPath, ownDirectory, useOwnPath } from '../../setup/data-dir/own-directories';
import type { Defer } from '../service';

const LOCK_RETRY_MS = 50;

/** The directory that a member wants, and how it gets the lock. */
export interface DirectoryClaim {
  /** An absolute path. */
  readonly directory: string;
  /** The `id` of the directory, if the caller has looked at it and still holds it. */
  readonly directoryId?: string | undefined;
  /**
   * How long to wait for a predecessor that is still stopping, and what to tell the user then.
   * `held` if the caller has the lock.
   */
  readonly lock:
    | {
        readonly waitMs: number | ((holder: string | undefined) => number);
        readonly remedy: string;
      }
    | 'held';
  /** Throws if the files are no member's. It runs before the lock, which overwrites a file. */
  readonly checkFiles: (anchored: string) => void;
  readonly disk?: RealDiskOptions;
}

/** A directory that no other member has. */
export interface TakenDirectory {
  readonly held: HeldDirectory;
  readonly disk: RealDisk;
}

/** Defers the release of all that it takes. */
export async function takeDirectory(
  claim: DirectoryClaim,
  clock: Clock,
  defer: Defer,
): Promise<TakenDirectory> {
  const { directory, directoryId } = claim;
  if (directoryId === undefined) await createDirectory(directory);
  const held = HeldDirectory.hold(directory, directoryId);
  defer(() => held.close());
  // It must be inside the directory that a supervisor has locked, if its path is.
  confirmOwnPath(directory);
  defer(ownDirectory(held));
  // A stop just after a loss must not pass for a clean one.
  defer(() => held.confirm());
  held.useSync(claim.checkFiles);
  const disk = RealDisk.on(held, claim.disk);
  if (claim.lock !== 'held') {
    const lock = await waitForLock(disk, claim.lock, clock);
    defer(() => lock.release());
  }
  defer(() => disk.close());
  return { held, disk };
}

async function createDirectory(directory: string): Promise<void> {
  try {
    await useOwnPath(directory, makeDirectory);
  } catch (error) {
    // The error keeps its code, which programs may test.
    if (error instanceof Error && systemCode(error)?.startsWith('E') === true) {
      error.message = describeUncreatable(directory, error);
    }
    throw error;
  }
}

async function waitForLock(
  disk: RealDisk,
  { waitMs, remedy }: Exclude<DirectoryClaim['lock'], 'held'>,
  clock: Clock,
): Promise<DirectoryLock> {
  const startMs = clock.monotonicMs();
  for (;;) {
    const lock = await disk.lock('');
    if ('release' in lock) return lock;
    const limitMs = typeof waitMs === 'number' ? waitMs : waitMs(lock.heldBy);
    if (clock.monotonicMs() >= startMs + limitMs) {
      const holder = lock.heldBy ?? UNKNOWN_HOLDER;
      throw new CommandError(
        `Cannot use the directory ${disk.directory.path}: it is locked by ${holder}. ${remedy}`,
      );
    }
    await delay(clock, LOCK_RETRY_MS);
  }
}
