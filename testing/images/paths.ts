/** Path operations that keep a Pod's files inside its folder. */
import { lstatSync, mkdirSync, realpathSync, statSync, writeFileSync, type Stats } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** Whether `path` is `folder` or lies below it. Both are absolute. */
export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(folder.endsWith('/') ? folder : `${folder}/`);
}

/** The names in a relative path. Throws if it is absolute or has `..`. */
export function namesOf(path: string): readonly string[] {
  const names = path.split('/').filter((name) => name !== '' && name !== '.');
  if (path.startsWith('/') || names.includes('..') || path.includes('\0')) {
    throw new Error(`The path ${JSON.stringify(path)} must be relative and must not contain "..".`);
  }
  return names;
}

/** Undefined for a path that does not exist or cannot be reached. */
export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** Follows the symbolic links in the part of a path that exists. */
export function realPathOf(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    const absolute = resolve(path);
    return absolute === '/' ? '/' : join(realPathOf(dirname(absolute)), basename(absolute));
  }
}

/**
 * Creates what is missing of a path below `root`, and returns it. Throws at a symbolic link, which
 * a container may have left in a volume, and which may lead anywhere.
 */
export function createBelow(root: string, path: string, kind: 'folder' | 'file'): string {
  const names = namesOf(path);
  let at = root;
  for (const [index, name] of names.entries()) {
    at = join(at, name);
    const stats = lstatSync(at, { throwIfNoEntry: false });
    if (stats?.isSymbolicLink() === true) {
      throw new Error(`Cannot mount at ${path} in a volume: ${name} is a symbolic link.`);
    }
    if (stats !== undefined) continue;
    if (kind === 'file' && index === names.length - 1) writeFileSync(at, '', { flag: 'wx' });
    else mkdirSync(at);
  }
  return at;
}
