/**
 * Mounts without a mount namespace. Each is a link below the container's folder, at its own path,
 * and that folder is put in front of the path wherever an argument or a variable has it.
 */
import { lstatSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { createBelow, isWithin, realPathOf, statOf } from '../paths';
import type { Mount } from '../volumes';

/** Where a path can start and end in an argument, a list or a script. */
const BEFORE = String.raw`(?<=^|[\s=,:;'"(<>@[]|file://|unix://)`;
const AFTER = String.raw`(?![\w.-])`;

/** The mounts of one container. */
export class MountPaths {
  readonly #root: string;
  readonly #mounts: readonly Mount[];
  readonly #pattern: RegExp | undefined;
  /** The paths that were rewritten. */
  readonly #used = new Set<string>();

  /** Creates the links. Outer mounts come first. */
  constructor(root: string, mounts: readonly Mount[]) {
    this.#root = root;
    this.#mounts = mounts;
    for (const [index, mount] of mounts.entries()) this.#link(mount, mounts.slice(0, index));
    // A program may be given the folder of a mounted file.
    const parents = mounts.map(({ target }) => dirname(target)).filter((each) => !statOf(each));
    const paths = [...mounts.map(({ target }) => target), ...parents]
      .sort((a, b) => b.length - a.length)
      .map((path) => RegExp.escape(path));
    if (paths.length > 0)
      this.#pattern = new RegExp(`${BEFORE}(?:${paths.join('|')})${AFTER}`, 'g');
  }

  /** Replaces the mount paths in a text. */
  rewrite(text: string): string {
    if (this.#pattern === undefined) return text;
    return text.replace(this.#pattern, (path) => {
      this.#used.add(path);
      return this.#root + path;
    });
  }

  /** Creates a folder of the container, and returns where it is. */
  folder(path: string): string {
    this.#used.add(path);
    this.#create(path, this.#mounts);
    return join(this.#root, path);
  }

  /** The mount paths to which no rewritten text or folder leads. Not all programs use `TMPDIR`. */
  unreached(): readonly string[] {
    const used = [...this.#used].filter((path) => path !== '/');
    return this.#mounts
      .map(({ target }) => target)
      .filter(
        (target) =>
          !used.some((path) => (path === '/tmp' ? target === path : isWithin(target, path))),
      );
  }

  #link({ target, source }: Mount, outer: readonly Mount[]): void {
    const path = join(this.#create(dirname(target), outer), basename(target));
    if (lstatSync(path, { throwIfNoEntry: false }) === undefined) symlinkSync(source, path);
    // An earlier start may have left the same link in a volume.
    else if (realPathOf(path) !== realPathOf(source)) {
      throw new Error(
        `The mount at ${target} would hide a file of another volume, which needs bubblewrap.`,
      );
    }
  }

  #create(path: string, mounts: readonly Mount[]): string {
    const outer = mounts.findLast(({ target }) => isWithin(path, target));
    const { source = this.#root, target = '/' } = outer ?? {};
    return createBelow(source, relative(target, path), 'folder');
  }
}
