/**
 * The container of a loaded image. Its root is an overlay, so the image is never copied or changed:
 *
 *     upper     what the container writes
 *     access    what is not root's, with its owner; or, for a container with one user, what that
 *               user may not use freely, with modes that say so
 *     image     the cache's folder
 */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { markUsed, readOwners, type LoadedImage } from '../archive/image-cache';
import { removeFolder } from '../../command/remove-folder';
import { isWithin, readInRoot, resolveInRoot, statOf } from '../paths';
import type { Mount } from '../volumes';
import { createInVolume } from './file-system';
import type { Recipe, RecipeParts } from './recipe';
import { accessOf, userOf, type User } from './user';

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const OF_KERNEL = ['/proc', '/dev', '/sys'];
/** Paths that can lead to this machine's files while bubblewrap builds a container. */
const KERNEL_LINKS = /^\/(proc|dev\/fd)\//;
/** Programs that drop root. If `setuid` were feigned, an entry point would rerun them forever. */
const USER_SWITCHERS = ['gosu', 'su-exec'];

/**
 * bubblewrap before 0.11 cannot mount an overlay. Nor can Linux before 5.11, or any whose temporary
 * folder is itself an overlay; the image is then copied. Without `volatile`, each exit would wait
 * for the whole disk to be synced.
 */
const MOUNT_ROOT = `umask 022; cd "$0" || exit
  mount -nt overlay overlay root 2>/dev/null \\
    -o lowerdir=access:image,upperdir=upper,workdir=work,userxattr,volatile ||
    { cp -a image/. root && cp -a access/. root; } || exit
  exec "$@"`;

/** Rejects if the container cannot be created. */
export async function loadedRecipe(image: LoadedImage, parts: RecipeParts): Promise<Recipe> {
  const { root, config } = image;
  const { command, args, folder, security = {} } = parts.container;
  if (!markUsed(root)) throw new Error(`Image ${image.name} has left the cache. Load it again.`);
  const accounts = { passwd: readInRoot(root, 'etc/passwd'), group: readInRoot(root, 'etc/group') };
  const user = userOf(config.user, accounts, security);
  const words =
    command.length > 0
      ? [...command, ...args]
      : [...config.entryPoint, ...(args.length > 0 ? args : config.cmd)];
  if (words.length === 0) throw new Error('no command specified');
  const env: Record<string, string> = {
    PATH: DEFAULT_PATH,
    ...Object.fromEntries(config.env.flatMap(variableOf)),
    ...parts.container.env,
  };
  // As in runc, an empty one counts as unset.
  env['HOME'] ||= user.home || '/';
  const workingDir = resolve('/', parts.container.workingDir || config.workingDir);
  const users = usersFor(user, parts.users);
  const access =
    typeof users === 'string'
      ? accessLayer(image, user, parts.serverFolder)
      : await users.ownersLayer(image, parts.serverFolder);
  prepareOverlay(folder, root, access);
  return {
    wrapper: ['unshare', '--mount', '/bin/sh', '-c', MOUNT_ROOT, folder],
    fileOptions: fileOptionsOf(image, parts, workingDir),
    user,
    ...(typeof users === 'string'
      ? withOneUser(image, user, parts, users)
      : { users, feigned: [] }),
    command: words,
    env,
    workingDir,
  };
}

function usersFor({ uid, groups }: User, users: RecipeParts['users']): RecipeParts['users'] {
  if (typeof users === 'string') return users;
  return users.lackOf(Math.max(uid, ...groups)) ?? users;
}

function withOneUser(
  { root }: LoadedImage,
  { uid, capabilities }: User,
  { container }: RecipeParts,
  why: string,
): Pick<Recipe, 'feigned' | 'warnings'> {
  const switcher = USER_SWITCHERS.find((name) =>
    DEFAULT_PATH.split(':').some((each) => statOf(root + resolveInRoot(root, join(each, name)))),
  );
  const warnings: string[] = [];
  if (uid === 0 && switcher !== undefined) {
    warnings.push(
      `The image's ${switcher} fails, unless runAsUser makes it needless. ` +
        `The container has only one user, because ${why}`,
    );
  }
  if (uid !== 0 && container.mounts.some(({ ownVolume }) => ownVolume !== undefined)) {
    warnings.push(
      `User ${uid} owns every file of its volumes, so a cluster may deny what works here. ` +
        `The container has only one user, because ${why}`,
    );
  }
  const feigned = capabilities.filter((each) => each === 'CHOWN' || switcher === undefined);
  return { feigned, warnings };
}

function variableOf(text: string): readonly (readonly [string, string])[] {
  const at = text.indexOf('=');
  return at > 0 ? [[text.slice(0, at), text.slice(at + 1)]] : [];
}

/** Creates an overlay's folders, and links to its layers: mount options cannot name every path. */
function prepareOverlay(folder: string, image: string, access: string): void {
  for (const name of ['upper', 'work', 'root']) fs.mkdirSync(join(folder, name));
  fs.chmodSync(join(folder, 'upper'), fs.statSync(access).mode);
  fs.symlinkSync(image, join(folder, 'image'));
  fs.symlinkSync(access, join(folder, 'access'));
}

/**
 * The user owns every file here, so the owner's bits must deny what a cluster would deny. A file
 * that it may only not write stays writable: all would have to be copied.
 */
function accessLayer(image: LoadedImage, user: User, serverFolder: string): string {
  const isUnchecked = user.capabilities.includes('DAC_OVERRIDE');
  const key = JSON.stringify([image.id, isUnchecked || [user.uid, user.groups]]);
  const layer = join(serverFolder, `access-${createHash('sha256').update(key).digest('hex')}`);
  if (fs.existsSync(layer)) return layer;
  const all = readOwners(image).slice(0, isUnchecked ? 1 : undefined);
  const entries = all.flatMap((entry) => {
    const mode = (entry.mode & 0o3077) | (accessOf(user, entry) << 6);
    const differs = ((mode ^ (entry.mode | 0o400)) & 0o500) !== 0;
    return entry.isFolder || differs ? { ...entry, mode } : [];
  });
  try {
    for (const { path, isFolder } of entries) {
      if (isFolder) fs.mkdirSync(layer + path);
      else fs.copyFileSync(image.root + path, layer + path, fs.constants.COPYFILE_FICLONE);
    }
    for (const { path, mode } of entries.reverse()) fs.chmodSync(layer + path, mode);
  } catch (error) {
    removeFolder(layer);
    throw error;
  }
  return layer;
}

/** The file system options, with the image's links resolved: bubblewrap would use the host root. */
function fileOptionsOf(
  { root, config }: LoadedImage,
  { container, bind }: RecipeParts,
  workingDir: string,
): readonly string[] {
  const own = join(container.folder, 'root');
  const linked = OF_KERNEL.find((path) => resolveInRoot(root, path) !== path);
  if (linked !== undefined) throw new Error(`The image's ${linked} is a symbolic link.`);
  const mounts: Mount[] = [];
  const isCovered = (path: string): boolean =>
    [...OF_KERNEL, ...mounts.map(({ target }) => target)].some((each) => isWithin(path, each));
  const real = (path: string): string => {
    const resolved = resolveInRoot(root, path, isCovered);
    if (KERNEL_LINKS.test(resolved)) throw new Error(`Cannot create ${path}: it is ${resolved}.`);
    return resolved;
  };
  // As mounts, they stay writable in a read-only root.
  const volumes = config.volumes
    .map(real)
    .flatMap((path) => (statOf(root + path) ? ['--bind', own + path, path] : ['--tmpfs', path]));
  for (const mount of container.mounts) mounts.push({ ...mount, target: real(mount.target) });
  mounts.sort((a, b) => a.target.length - b.target.length);
  return [
    ['--bind', own, '/'],
    ...volumes,
    ['--proc', '/proc'],
    ['--dev', '/dev'],
    ['--ro-bind-try', '/sys', '/sys'],
    ...mounts.flatMap((mount, index) => {
      const kind = mount.isFile ? 'file' : 'folder';
      if (createInVolume(mount.target, mounts.slice(0, index), kind)) return bind(mount);
      // The folders that bubblewrap creates for a mount are closed to all but root.
      return ['--dir', dirname(mount.target), ...bind(mount)];
    }),
    ...(createInVolume(real(workingDir), mounts) ? [] : ['--dir', real(workingDir)]),
  ].flat();
}
