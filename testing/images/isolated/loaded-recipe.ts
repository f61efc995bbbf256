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
import { ContainerStartError } from '../../../workloads';
import type { Ownership } from '../archive/file-tree';
import { markUsed, readOwners, type LoadedImage } from '../archive/image-cache';
import { removeFolder } from '../../command/remove-folder';
import { isWithin, readInRoot, resolveInRoot, statOf } from '../paths';
import { deniedWrites } from './denied-writes';
import { fileOptionsOf } from './loaded-mounts';
import { missingCapabilities, privilegeWarnings } from './privileges';
import type { Recipe, RecipeParts } from './recipe';
import { accessOf, userOf, type User } from './user';

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** Programs that drop root. If `setuid` were feigned, an entry point would rerun them forever. */
const USER_SWITCHERS = ['gosu', 'su-exec'];

/**
 * bubblewrap before 0.11 cannot mount an overlay. Nor can Linux before 5.11, or any whose temporary
 * folder is itself an overlay; the image is then copied. Without `volatile`, each exit would wait
 * for the whole disk to be synced. The arguments before `--` are files that must not be executed.
 */
const MOUNT_ROOT = `umask 022; cd "$0" || exit
  mount -nt overlay overlay root 2>/dev/null \\
    -o lowerdir=access:image,upperdir=upper,workdir=work,userxattr,volatile ||
    { cp -a image/. root && cp -a access/. root; } || exit
  while at=$1; shift; [ "$at" != -- ]; do mount -n --bind -o noexec "root$at" "root$at"; done
  exec "$@"`;

/** The entries of the images by path. A large image has too many to read them at each start. */
const entriesByImage = new WeakMap<LoadedImage, ReadonlyMap<string, Ownership>>();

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
  const whyOneUser = typeof users === 'string' ? users : undefined;
  const entries = entriesOf(image);
  const privileged = [...entries.values()].filter(
    ({ isFolder, mode, capabilities }) =>
      !isFolder && (mode >= 0o2000 || capabilities !== undefined),
  );
  const blocked = privileged.filter((file) => missingCapabilities(file, security).length > 0);
  if (blocked.length > 0) checkProgram(root, { command: words, env, workingDir }, blocked, parts);
  const { warnings, warningsOf } = privilegeWarnings(privileged, {
    root,
    user,
    security,
    whyOneUser,
  });
  const own =
    typeof users === 'string'
      ? withOneUser(image, user, parts, users)
      : { users, feigned: [], warnings: [] };
  const closed = closedWorkingDir(image, user, workingDir, parts);
  const mountRoot = [MOUNT_ROOT, folder, ...blocked.map(({ path }) => path), '--'];
  return {
    ...own,
    wrapper: ['unshare', '--mount', '/bin/sh', '-c', ...mountRoot],
    fileOptions: fileOptionsOf(
      image,
      parts,
      workingDir,
      whyOneUser === undefined || user.uid === 0 ? undefined : { user, entries },
    ),
    user,
    warnings: [...(own.warnings ?? []), ...warnings, ...closed],
    warningsOf,
    command: words,
    env,
    workingDir: closed.length > 0 ? '/' : workingDir,
  };
}

function entriesOf(image: LoadedImage): ReadonlyMap<string, Ownership> {
  return entriesByImage.getOrInsertComputed(
    image,
    () => new Map(readOwners(image).map((each) => [each.path, each])),
  );
}

/** Throws with the cause if the command is a `blocked` file. bubblewrap would not name it. */
function checkProgram(
  root: string,
  { command: [name = ''], env, workingDir }: Pick<Recipe, 'command' | 'env' | 'workingDir'>,
  blocked: readonly Ownership[],
  { container: { security = {}, mounts } }: RecipeParts,
): void {
  const isMounted = (path: string): boolean => mounts.some(({ target }) => isWithin(path, target));
  const program = (name.includes('/') ? [''] : (env['PATH'] ?? '').split(':'))
    .map((each) => resolveInRoot(root, resolve(workingDir, each, name), isMounted))
    .find((path) => isMounted(path) || statOf(root + path));
  const file = blocked.find(({ path }) => path === program && !isMounted(path));
  if (file === undefined) return;
  throw new ContainerStartError(
    `exec ${name}: operation not permitted. Its file capabilities need ` +
      `${missingCapabilities(file, security).join(', ')} in securityContext.capabilities.add`,
  );
}

/** A warning if the user may not enter the folder. runc enters it as root; bubblewrap cannot. */
function closedWorkingDir(
  image: LoadedImage,
  user: User,
  workingDir: string,
  { container }: RecipeParts,
): readonly string[] {
  const targets = container.mounts.map(({ target }) => resolveInRoot(image.root, target));
  for (let at = resolveInRoot(image.root, workingDir); at !== '/'; at = dirname(at)) {
    const entry = targets.some((each) => isWithin(at, each)) ? undefined : entriesOf(image).get(at);
    if (entry?.isFolder === true && (accessOf(user, entry) & 0o1) === 0)
      return [`The container starts in /, because user ${user.uid} may not enter ${workingDir}`];
  }
  return [];
}

function usersFor({ uid, groups }: User, users: RecipeParts['users']): RecipeParts['users'] {
  if (typeof users === 'string') return users;
  return users.lackOf(Math.max(uid, ...groups)) ?? users;
}

function withOneUser(
  image: LoadedImage,
  user: User,
  { container }: RecipeParts,
  why: string,
): Pick<Recipe, 'feigned' | 'warnings' | 'deniedWrites'> {
  const { root } = image;
  const { uid, capabilities } = user;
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
  if (['DAC_OVERRIDE', 'FOWNER'].every((each) => capabilities.includes(each)))
    return { feigned, warnings };
  const subject = { folder: container.folder, entries: entriesOf(image), user };
  return { feigned, warnings, deniedWrites: () => deniedWrites(subject, why) };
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
 * that it may only not write stays writable, as all would have to be copied.
 * See `denied-writes.ts`.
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
