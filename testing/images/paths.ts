/** Path operations that keep a Pod's files inside its folder. */
import {
  closeSync,
  constants,
  fchmodSync,
  openSync,
  readFileSync,
  readlinkSync,
  lstatSync,
  mkdirSync,
  realpathSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { hasSubordinateGroup, retryAsRoot } from '../command/user-namespace';

/** Linux's flag that opens only a file's place, whatever its type and mode. */
export const O_PATH = 0o10000000;
const NO_LINK = constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** Linux's limit for one path. */
const LINKS_MAX = 40;
/** {@link createBelow}, with the arguments ROOT, KIND, MODE and the names. */
const CREATE_BELOW = `cd "$0"; kind=$1 mode=$2; shift 2; umask 022; set -C
  refuse() { echo "Cannot mount in a volume: $name is a symbolic link." >&2; exit 1; }
  while name=./$1; shift; do
    if [ -L "$name" ]; then refuse; elif [ -e "$name" ]; then :
    elif [ $#$kind = 0file ]; then : > "$name"; else mkdir -m $mode "$name"; fi
    [ $# != 0 ] || exit 0
    exec 3<.; cd -P "$name"; [ .. -ef /proc/self/fd/3 ] || refuse
  done`;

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

/** The `S_IFMT` bits, also in a folder that a container's user has closed. Else as `statOf`. */
export function fileTypeOf(path: string): number | undefined {
  try {
    return statSync(path).mode & constants.S_IFMT;
  } catch (error) {
    try {
      return parseInt(retryAsRoot(error, 'stat -Lc %f "$0"', [path]), 16) & constants.S_IFMT;
    } catch {
      // It does not exist for root either.
      return undefined;
    }
  }
}

/** Throws if the folder exists, and another user could write to it. */
export function createPrivateFolder(folder: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { uid, gid, mode } = statSync(folder);
  // Many systems give each user a group of their own, and let it write.
  const others = gid === uid ? 0o002 : 0o022;
  if (uid !== process.getuid?.() || (mode & others) !== 0) {
    throw new Error('other users can write to it');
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
 * a container may have left in a volume, and which may lead anywhere. `mode` is that of a new
 * folder, whatever the umask.
 */
export function createBelow(
  root: string,
  path: string,
  kind: 'folder' | 'file',
  mode = 0o755,
): string {
  const names = namesOf(path);
  const opened: number[] = [];
  const asRoot = (error: unknown): string =>
    retryAsRoot(error, CREATE_BELOW, [root, kind, mode.toString(8), ...names]);
  try {
    let at = root;
    for (const [index, name] of names.entries()) {
      if (process.platform === 'linux') {
        // By descriptor, because a running container may replace a folder after its check.
        opened.unshift(openSync(at, O_PATH | (index === 0 ? 0 : NO_LINK)));
        at = `/proc/self/fd/${String(opened[0])}`;
      }
      at = join(at, name);
      const stats = lstatSync(at, { throwIfNoEntry: false });
      if (stats?.isSymbolicLink() === true) {
        throw new Error(`Cannot mount at ${path} in a volume: ${name} is a symbolic link.`);
      }
      if (stats !== undefined) continue;
      // The caller's `chmod` would clear the set-group-ID bit that comes from `fsGroup`.
      if (hasSubordinateGroup(statSync(dirname(at)))) asRoot({ code: 'EACCES' });
      else if (kind === 'file' && index === names.length - 1) writeFileSync(at, '', { flag: 'wx' });
      else createFolder(at, mode);
    }
  } catch (error) {
    asRoot(error);
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
  return join(root, ...names);
}

function createFolder(path: string, mode: number): void {
  mkdirSync(path);
  const descriptor = openSync(path, NO_LINK);
  try {
    fchmodSync(descriptor, mode);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Follows the links of a path as a process would whose root is `root`, but none where `isCovered`.
 * The result is absolute within that root, and need not exist. If there are mounts, `root` is a
 * function that finds a path's file.
 */
export function resolveInRoot(
  root: string | ((path: string) => string),
  path: string,
  isCovered: (path: string) => boolean = () => false,
): string {
  const names = path.split('/');
  let at = '/';
  let links = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = join(at, name);
    const target = isCovered(next)
      ? ''
      : linkTargetOf(typeof root === 'string' ? root + next : root(next));
    if (target === '') {
      at = next;
      continue;
    }
    if (++links > LINKS_MAX) throw new Error(`${path} has too many levels of symbolic links`);
    if (target.startsWith('/')) at = '/';
    names.unshift(...target.split('/'));
  }
  return at;
}

/** The text of a file, as a process with that root would read it. Empty if there is none. */
export function readInRoot(root: string, path: string): string {
  const file = root + resolveInRoot(root, path);
  return statOf(file)?.isFile() === true ? readFileSync(file, 'utf8') : '';
}

/** Empty unless it is a link. Throws if it cannot tell, as for a path that is too long. */
function linkTargetOf(path: string): string {
  try {
    const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
    return isLink ? readlinkSync(path) : '';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return '';
    return retryAsRoot(error, 'readlink -n "$0" || :', [path]);
  }
}
