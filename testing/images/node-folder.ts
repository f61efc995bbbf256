/**
 * The files of a simulated Node, which `hostPath` volumes show. They are in a folder that ends with
 * the server. A path leads to this machine's files only through one of the Node's `mounts`.
 *
 * Containers can leave links there at any time. So a link is followed with the Node's folder as the
 * root, and each mount is confined to the folder that it was found in.
 */
import { chmodSync, constants, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import type { ContainerMount } from '../../workloads';
import type { NodeMount, NodePath } from '../../workloads/node-options';
import { createBelow, fileTypeOf, isWithin, namesOf, realPathOf, resolveInRoot } from './paths';
import type { Mount } from './volumes';

/** Where a path of the Node is on this machine. */
interface Place {
  /** On the Node, without links. */
  readonly path: string;
  readonly root: string;
  /** Relative to `root`. */
  readonly inner: string;
  readonly mount: NodeMount | undefined;
}

const OF_KERNEL = ['/proc', '/sys', '/dev'];
/** Folders in which a real Node has files. An empty stand-in could hide the files of the image. */
const OF_SYSTEM = [
  '/bin',
  '/boot',
  '/etc',
  '/kind',
  '/lib',
  '/lib64',
  '/opt/cni',
  '/run',
  '/sbin',
  '/usr',
  '/var/lib/containerd',
  '/var/lib/etcd',
  '/var/lib/kubelet',
  '/var/log',
  '/var/run',
  ...OF_KERNEL,
];
const EMPTY_FOLDERS = ['home', 'media', 'mnt', 'opt', 'root', 'srv', 'var/lib', 'var/local'];
const TEMPORARY_FOLDERS = ['tmp', 'var/tmp'];
const HOSTS = '127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n';

/** By `type` without `OrCreate`: the kubelet's name for it, and its bits. */
const TYPES: Readonly<Record<string, readonly [string, number]>> = {
  Directory: ['directory', constants.S_IFDIR],
  File: ['file', constants.S_IFREG],
  Socket: ['socket file', constants.S_IFSOCK],
  CharDevice: ['character device', constants.S_IFCHR],
  BlockDevice: ['block device', constants.S_IFBLK],
};

/** Whether the operating system, kubelet or container runtime of a real Node has this path. */
export function isOfSystem(path: string): boolean {
  return OF_SYSTEM.some((each) => isWithin(path, each) || isWithin(each, path));
}

/** One `hostPath` volume. */
export class NodeVolume {
  readonly #folder: string;
  readonly #source: NodePath;

  /** The path of `serverFolder` has no symbolic link. */
  constructor(serverFolder: string, source: NodePath) {
    this.#folder = join(serverFolder, `node-${source.node}`);
    this.#source = source;
  }

  /**
   * Creates what its type asks for, and throws if it has another type. Returns false for what only
   * a real Node has.
   */
  setUp(): boolean {
    this.#createNode();
    const { path, type } = this.#source;
    const place = this.#locate(path);
    const exists = fileTypeOf(join(place.root, place.inner)) !== undefined;
    const isCreated = type.endsWith('OrCreate');
    if (place.mount === undefined && isOfSystem(place.path)) {
      const isWholeTree = OF_SYSTEM.some((each) => isWithin(each, place.path));
      if (isWholeTree || OF_KERNEL.some((each) => isWithin(place.path, each))) return false;
      if (!exists && !isCreated) return false;
    }
    if (!exists && type === 'FileOrCreate') this.#createFile(place);
    // Without a type, the container runtime creates the folder.
    else if (!exists && (isCreated || type === '')) create(place, 'folder');
    const found = fileTypeOf(join(place.root, place.inner));
    const [name, wanted] = TYPES[type.replace('OrCreate', '')] ?? ['file', found];
    if (found !== undefined && found === wanted) return true;
    throw new Error(`hostPath type check failed: ${path} is not a ${name}`);
  }

  /** The mount of the volume, and those of the Node's mounts that lie within it. */
  mountsOf({ volume, mountPath, subPath = '', isReadOnly }: ContainerMount): readonly Mount[] {
    const target = resolve('/', mountPath);
    if (target === '/') throw new Error(`The volume ${volume} cannot be mounted at /.`);
    const { path: whole } = this.#locate(this.#source.path);
    const outer = this.#locate(join(whole, ...namesOf(subPath)));
    if (!isWithin(outer.path, whole))
      throw new Error(`The subPath ${subPath} leads out of the volume ${volume}.`);
    const nested = this.#source.mounts
      .filter(({ containerPath: path }) => path !== outer.path && isWithin(path, outer.path))
      .map(({ containerPath }) => this.#locate(containerPath));
    return [outer, ...nested].map((place) => {
      const { path, root, inner, mount } = place;
      const source = join(root, inner);
      const type = fileTypeOf(source);
      if (type === undefined) create(place, 'folder');
      return {
        target: join(target, relative(outer.path, path)),
        source,
        isFile: type !== undefined && type !== constants.S_IFDIR,
        isReadOnly: isReadOnly || mount?.readOnly === true,
        isSealed: mount?.readOnly === true,
        confinedTo: root,
      };
    });
  }

  #createNode(): void {
    if (mkdirSync(this.#folder, { recursive: true }) === undefined) return;
    for (const each of EMPTY_FOLDERS) createBelow(this.#folder, each, 'folder');
    for (const each of TEMPORARY_FOLDERS)
      chmodSync(createBelow(this.#folder, each, 'folder'), 0o1777);
    writeFileSync(createBelow(this.#folder, 'etc/hosts', 'file'), HOSTS);
  }

  /** Creates a file. k8s: its folder must exist. The folders of the system count as present. */
  #createFile(place: Place): void {
    const { path, root, inner } = place;
    if (!isOfSystem(dirname(path)) && fileTypeOf(dirname(join(root, inner))) === undefined)
      throw new Error(`open ${path}: no such file or directory`);
    create(place, 'file');
  }

  #locate(given: string): Place {
    const mountAt = (path: string): NodeMount | undefined =>
      this.#source.mounts
        .filter(({ containerPath }) => isWithin(path, containerPath))
        .sort((a, b) => a.containerPath.length - b.containerPath.length)
        .at(-1);
    const path = resolveInRoot(this.#folder, given, (each) => mountAt(each) !== undefined);
    const mount = mountAt(path);
    if (mount === undefined) return { path, root: this.#folder, inner: path.slice(1), mount };
    const root = mount.hostPath;
    const inner = relative(mount.containerPath, path);
    if (!isWithin(realPathOf(join(root, inner)), root))
      throw new Error(`${path} is a link that leads out of the Node's mount of ${root}`);
    // As with Docker, a missing source becomes a folder.
    if (fileTypeOf(root) === undefined) mkdirSync(root, { recursive: true });
    return { path, root, inner, mount };
  }
}

function create({ path, root, inner, mount }: Place, kind: 'folder' | 'file'): void {
  if (mount?.readOnly === true) throw new Error(`create ${path}: read-only file system`);
  createBelow(root, inner, kind);
}
