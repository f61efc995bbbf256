/**
 * The volumes of one Pod. Those with files have the kubelet's layout, on which programs that watch
 * a mount rely: one rename of `..data` changes all files.
 *
 *     ..1/tls.crt     the current files
 *     ..data          -> ..1
 *     tls.crt         -> ..data/tls.crt
 *
 * All calls are synchronous, so that a start or a removal never sees half of an update.
 */
import {
  chmodSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ContainerMount, VolumeFile } from '../../workloads';
import { createBelow, isWithin, namesOf, realPathOf, resolveInRoot, statOf } from './paths';

/** A mount, with the file or folder behind it. */
export interface Mount {
  /** Absolute and normalized. */
  readonly target: string;
  /** In the Pod's folder. It may lead through `..data`. */
  readonly source: string;
  readonly subPath?: string;
  readonly isFile: boolean;
  readonly isReadOnly: boolean;
  /** For a `subPath` that containers can change: the volume's folder, which it must not leave. */
  readonly confinedTo?: string | undefined;
  /** The folder of an `emptyDir` or a claim, to which `fsGroup` applies. */
  readonly ownVolume?: string | undefined;
  /** Whether no mount point may be created in it: an image, or a Node's read-only mount. */
  readonly isSealed?: boolean;
  /** The files that the mount shows, if its volume has files. */
  readonly files?: readonly VolumeFile[] | undefined;
}

interface Volume {
  readonly version: number;
  /** The folder of a volume that outlives the Pod. */
  readonly folder?: string;
  /** Undefined for an `emptyDir`. */
  readonly files: readonly VolumeFile[] | undefined;
}

/** Gives files to `UID:GID`, where that is possible. */
type SetOwner = (owner: string, paths: readonly string[]) => void;

const DATA = '..data';

/** Writes volumes below a folder, whose path has no symbolic link. */
export class Volumes {
  readonly #folder: string;
  readonly #setOwner: SetOwner;
  readonly #volumes = new Map<string, Volume>();

  constructor(folder: string, setOwner: SetOwner = () => undefined) {
    this.#folder = folder;
    this.#setOwner = setOwner;
    mkdirSync(folder);
  }

  /** Creates a volume or replaces its files. Throws for a path that would leave it. */
  write(name: string, files: readonly VolumeFile[] | undefined): void {
    const previous = this.#volumes.get(name);
    if (previous !== undefined && isDeepStrictEqual(previous.files, files)) return;
    const names = topNamesOf(files);
    const folder = createBelow(this.#folder, name, 'folder');
    if (previous === undefined) chmodSync(folder, 0o777);
    const version = (previous?.version ?? 0) + 1;
    if (files !== undefined) {
      remove(join(folder, `..${version}`));
      this.#writeFiles(createBelow(folder, `..${version}`, 'folder'), files);
      link(`..${version}`, join(folder, `${DATA}_tmp`));
      renameSync(join(folder, `${DATA}_tmp`), join(folder, DATA));
      const oldNames = topNamesOf(previous?.files);
      for (const each of oldNames) if (!names.has(each)) remove(join(folder, each));
      for (const each of names) if (!oldNames.has(each)) link(join(DATA, each), join(folder, each));
      remove(join(folder, `..${version - 1}`));
    }
    this.#volumes.set(name, { version, files });
  }

  /** Makes a folder outside the Pod's a volume, and creates it if it is missing. */
  share(name: string, folder: string): void {
    if (mkdirSync(folder, { recursive: true }) !== undefined) chmodSync(folder, 0o777);
    this.#volumes.set(name, { version: 1, files: undefined, folder });
  }

  folderOf(volume: string): string {
    return this.#volumes.get(volume)?.folder ?? join(this.#folder, volume);
  }

  /**
   * Creates a missing `subPath` as a folder, as the kubelet does. Throws if it leads outside.
   * `seenAt` leads to a volume that is mounted only in the Pod.
   */
  resolve({ volume, mountPath, subPath = '', isReadOnly }: ContainerMount, seenAt?: string): Mount {
    const written = this.#volumes.get(volume);
    if (written === undefined) throw new Error(`The volume ${volume} does not exist.`);
    const target = resolve('/', mountPath);
    if (target === '/') throw new Error(`The volume ${volume} cannot be mounted at /.`);
    const folder = this.folderOf(volume);
    const source = join(seenAt ?? folder, ...namesOf(subPath));
    if (!isWithin(realPathOf(source), folder)) {
      throw new Error(`The subPath ${subPath} leads out of the volume ${volume}.`);
    }
    const stats = statOf(source);
    if (stats === undefined)
      createBelow(seenAt ?? folder, subPath, 'folder', statSync(seenAt ?? folder).mode & 0o7777);
    const isFile = stats?.isDirectory() === false;
    // k8s: a `subPath` file does not follow its source. A link to it would.
    const copy = isFile && written.files && join(this.#folder, '..copies', volume, subPath);
    if (copy) {
      // A new file at the same path: a running container keeps its mount, and a restart its link.
      remove(copy);
      mkdirSync(dirname(copy), { recursive: true });
      const path = namesOf(subPath).join('/').replace(`${DATA}/`, '');
      const originals = written.files.filter((each) => namesOf(each.path).join('/') === path);
      // From memory, because the source may be another user's.
      this.#writeFiles(
        dirname(copy),
        originals.map((each) => ({ ...each, path: basename(copy) })),
      );
    }
    return {
      target,
      source: copy || source,
      subPath,
      isFile,
      isReadOnly: isReadOnly || written.files !== undefined,
      confinedTo: subPath === '' || written.files ? undefined : folder,
      files: written.files?.filter(({ path }) => isWithin(`/${path}`, join('/', subPath))),
      ownVolume: written.files ? undefined : folder,
    };
  }

  #writeFiles(folder: string, files: readonly VolumeFile[]): void {
    const pathsByOwner = new Map<string, string[]>();
    // Of two sources of a projected volume with the same path, the last applies.
    for (const file of new Map(files.map((each) => [each.path, each])).values()) {
      const { content, mode, uid = 0, gid = 0 } = file;
      const path = join(folder, file.path);
      createBelow(folder, dirname(file.path), 'folder');
      writeFileSync(path, content);
      // For a container with one user, who owns the file and may count on root or a group.
      chmodSync(path, (mode & 0o777) | 0o400);
      if (uid + gid > 0 && pathsByOwner.get(`${uid}:${gid}`)?.push(path) === undefined)
        pathsByOwner.set(`${uid}:${gid}`, [path]);
    }
    for (const [owner, paths] of pathsByOwner) this.#setOwner(owner, paths);
  }
}

/** Orders mounts as containerd does: by the number of names, before any link is followed. */
export function byDepth(a: Mount, b: Mount): number {
  return a.target.split('/').length - b.target.split('/').length;
}

/** The mount of an `image` volume, whose file system is at `root`. */
export function imageMount(
  root: string,
  { volume, mountPath, subPath = '' }: ContainerMount,
): Mount {
  const target = resolve('/', mountPath);
  const source = root + resolveInRoot(root, subPath);
  if (target === '/') throw new Error(`The volume ${volume} cannot be mounted at /.`);
  if (statOf(source)?.isDirectory() !== true) {
    throw new Error(`The image of the volume ${volume} has no folder /${subPath}.`);
  }
  return { target, source, isFile: false, isReadOnly: true, isSealed: true };
}

function topNamesOf(files: readonly VolumeFile[] = []): ReadonlySet<string> {
  const names = files.map(({ path }) => {
    const [name = '..'] = namesOf(path);
    if (name.startsWith('..')) throw new Error(`A volume cannot have the file "${path}".`);
    return name;
  });
  return new Set(names);
}

function link(target: string, path: string): void {
  remove(path);
  symlinkSync(target, path);
}

function remove(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
