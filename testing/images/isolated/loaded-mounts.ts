/** The mounts of a loaded image's container, which are made or fail as under runc. */
import { dirname, join, relative } from 'node:path';
import { ContainerStartError } from '../../../workloads';
import type { Ownership } from '../archive/file-tree';
import type { LoadedImage } from '../archive/image-cache';
import { fileTypeOf, isWithin, resolveInRoot, statOf } from '../paths';
import { byDepth, type Mount } from '../volumes';
import { createInVolume } from './file-system';
import type { RecipeParts } from './recipe';
import { accessOf, type User } from './user';

const OF_KERNEL = ['/proc', '/dev', '/sys'];
/** Paths that can lead to this machine's files while bubblewrap builds a container. */
const KERNEL_LINKS = /^\/(proc|dev\/fd)\//;
/** Files to which entry points add an unknown user, if they can. */
const ACCOUNTS = ['/etc/passwd', '/etc/group'];
const OF_POD = ['/etc/hostname', '/etc/hosts', '/etc/resolv.conf'];

/** A mount whose target has no links, with the path that the Pod has given. */
type Resolved = Mount & { readonly given: string };

/** A container's only user, if that is not root. It owns what root would own in a cluster. */
interface SoleUser {
  readonly user: User;
  readonly entries: ReadonlyMap<string, Ownership>;
}

/** The file system options, with all links resolved: bubblewrap would use the host's root. */
export function fileOptionsOf(
  { root, config }: LoadedImage,
  { container, bind }: RecipeParts,
  workingDir: string,
  sole: SoleUser | undefined,
): readonly string[] {
  const own = join(container.folder, 'root');
  const linked = OF_KERNEL.find((path) => resolveInRoot(root, path) !== path);
  if (linked !== undefined) throw new Error(`The image's ${linked} is a symbolic link.`);
  const mounts: Resolved[] = [];
  const outerOf = (path: string) => mounts.findLast(({ target }) => isWithin(path, target));
  const fileOf = (path: string): string => {
    const { source = root, target = '/' } = outerOf(path) ?? {};
    return join(source, relative(target, path));
  };
  const isCovered = (path: string): boolean =>
    outerOf(path)?.target === path || OF_KERNEL.some((each) => isWithin(path, each));
  const real = (path: string): string => {
    const resolved = resolveInRoot(fileOf, path, isCovered);
    if (KERNEL_LINKS.test(resolved)) throw new Error(`Cannot create ${path}: it is ${resolved}.`);
    return resolved;
  };
  // As mounts, they stay writable in a read-only root.
  const volumes = config.volumes.map(real);
  const options = [
    ['--bind', own, '/'],
    ...volumes.map((path) =>
      statOf(root + path) ? ['--bind', own + path, path] : ['--tmpfs', path],
    ),
    ...ACCOUNTS.filter((path) => sole && isProtected(path, sole)).map((path) => [
      '--ro-bind',
      own + path,
      path,
    ]),
    ['--proc', '/proc', '--dev', '/dev', '--ro-bind-try', '/sys', '/sys'],
  ];
  const created = new Set(['/dev']);
  const create = (path: string, kind: 'file' | 'folder', folder: string, exists = false): void => {
    const outer = outerOf(path);
    if (outer?.isFile === true && outer.target !== path)
      throw new ContainerStartError(`Cannot create ${path}: ${outer.given} is not a directory.`);
    // A real Node may have a folder that a `hostPath` lacks here.
    const isClosed = outer?.isReadOnly === true && (outer.files ?? outer.ownVolume) !== undefined;
    if (isClosed && !exists && fileTypeOf(fileOf(path)) === undefined)
      throw new ContainerStartError(
        `Cannot create ${path}: the volume at ${outer.given} is read-only.`,
      );
    if (createInVolume(path, mounts, kind)) return;
    // The folders that bubblewrap creates for a mount are closed to all but root.
    options.push(['--dir', folder]);
    for (let at = folder; !isCovered(at) && !statOf(root + at); at = dirname(at)) created.add(at);
  };
  for (const mount of [...container.mounts].sort(byDepth)) {
    const { target: given, isFile, source } = mount;
    const hasFolder = hasKubeletFolder(mount, mounts);
    const target = real(given);
    if (!OF_KERNEL.some((each) => isWithin(target, each))) checkType(mount, fileOf(target));
    create(target, isFile ? 'file' : 'folder', dirname(target), hasFolder);
    const isRoots =
      sole !== undefined && dirname(source) === container.folder && OF_POD.includes(given);
    options.push([...bind({ ...mount, target, isReadOnly: mount.isReadOnly || isRoots })]);
    mounts.push({ ...mount, target, given });
  }
  create(real(workingDir), 'folder', real(workingDir));
  const closed = [...created].filter((path) => sole !== undefined && outerOf(path) === undefined);
  return [...options, ...closed.map((path) => ['--chmod', '0555', path])].flat();
}

/** Throws if a file would cover a folder, or the reverse. bubblewrap would name another path. */
function checkType({ source, target }: Mount, covered: string): void {
  const [isFolder, coversFolder] = [source, covered].map((each) => statOf(each)?.isDirectory());
  if (isFolder === undefined || coversFolder !== !isFolder) return;
  const what = isFolder ? 'a folder on the file' : 'a file on the folder';
  throw new ContainerStartError(`Cannot mount ${what} ${target}: not a directory.`);
}

/** k8s: in a ConfigMap or the like, the kubelet makes a folder for each mount below its path. */
function hasKubeletFolder({ target: given, isFile }: Mount, mounts: readonly Resolved[]): boolean {
  const parent = mounts.findLast((each) => isWithin(given, each.given));
  const hasFolder = parent?.files !== undefined && parent.subPath === '';
  if (hasFolder && isFile) {
    throw new ContainerStartError(
      `Cannot mount a file at ${given}, in the volume at ${parent.given}: not a directory. ` +
        'Combine the two in a projected volume.',
    );
  }
  return hasFolder;
}

/** Whether the user could neither change nor replace a file. */
function isProtected(path: string, { user, entries }: SoleUser): boolean {
  return [entries.get(path), entries.get(dirname(path))].every(
    (entry) => entry !== undefined && entry.uid !== user.uid && (accessOf(user, entry) & 0o2) === 0,
  );
}
