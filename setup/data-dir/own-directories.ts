/**
 * The directories that this thread has locked. Small files are written by their paths, from many
 * places and long after the lock. Their writers ask here, so that such a path cannot lead them into
 * a directory that has taken the place of the locked one.
 */
import { resolve, sep } from 'node:path';
import { HeldDirectory } from '../../base/node/disk/held-directory';
import type { Cancel } from '../../base/ports/clock';

/** The newest first. */
let owned: readonly HeldDirectory[] = [];

/** Until it is cancelled, paths in `directory` lead nowhere else. Cancel before closing it. */
export function ownDirectory(directory: HeldDirectory): Cancel {
  owned = [directory, ...owned];
  return () => {
    owned = owned.filter((each) => each !== directory);
  };
}

/** Holds and owns an existing directory while `use` runs. */
export async function withOwnDirectory<T>(
  path: string,
  use: (held: HeldDirectory) => Promise<T>,
): Promise<T> {
  const held = HeldDirectory.hold(path);
  const disown = ownDirectory(held);
  try {
    return await use(held);
  } finally {
    disown();
    held.close();
  }
}

/**
 * Runs `work` on a path that stays in the locked directory that has `path`, and throws if that is
 * lost. Any other path is passed on unchanged.
 */
export function atOwnPath<T>(path: string, work: (anchored: string) => T): T {
  const whole = resolve(path);
  const owner = ownerOf(whole);
  if (owner === undefined) return work(path);
  return owner.useSync((anchored) => work(anchored + whole.slice(owner.path.length)));
}

/** Like {@link atOwnPath}, for work that is asynchronous. */
export function useOwnPath<T>(path: string, work: (anchored: string) => Promise<T>): Promise<T> {
  const whole = resolve(path);
  const owner = ownerOf(whole);
  if (owner === undefined) return work(path);
  return owner.use((anchored) => work(anchored + whole.slice(owner.path.length)));
}

/** Like {@link atOwnPath} for cleaning up, which is left out after a loss. */
export function unlessLost(path: string, work: (anchored: string) => void): void {
  if (ownerOf(resolve(path))?.loss() === undefined) atOwnPath(path, work);
}

/** Throws if `path` is in a locked directory that is lost. */
export function confirmOwnPath(path: string): void {
  ownerOf(resolve(path))?.confirm();
}

/** Whether `path` is in a locked directory. */
export function isOwnPath(path: string): boolean {
  return ownerOf(resolve(path)) !== undefined;
}

function ownerOf(path: string): HeldDirectory | undefined {
  return owned.find((each) => `${path}${sep}`.startsWith(`${each.path}${sep}`));
}
