/**
 * Containers whose users are real: root is the caller, and each other id a subordinate one.
 *
 *     subordinate ids     the network, the Pods and the stages; root there prepares files
 *      └─ launchers       bubblewrap builds a container's process, and waits for it here
 *          └─ containers  so that no container is a peer of a process with this machine's files
 *
 * All three have the same ids. An image need not have a program that changes the user, so
 * bubblewrap must. It starts as the owner of `launchers`, who is not root: that gives it every
 * capability there, and unlike root it keeps them for its mounts when it takes the user's id.
 */
import { constants, type Stats } from 'node:fs';
import { chmod, copyFile, mkdir, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { discardFolder } from '../../command/remove-folder';
import {
  openUserNamespace,
  runProgram,
  runProgramSync,
  subordinateIds,
  type SubordinateIds,
  type UserNamespace,
} from '../../command/user-namespace';
import { readOwners, type LoadedImage } from '../archive/image-cache';
import { isWithin } from '../paths';
import type { Mount } from '../volumes';
import type { User } from './user';

type Nested = Readonly<Record<'launchers' | 'containers', UserNamespace>>;

const AS_OWNER = ['setpriv', '--reuid', '1'];
/** A script that chowns the standard streams, as runc does, so nginx can reopen /dev/stdout. */
const GIVE_STREAMS = `for at in 0 1 2; do
    if [ -p /proc/self/fd/$at ] || [ -t $at ]; then chown "$0" /proc/self/fd/$at; fi
  done; exec "$@"`;
/** k8s: `fsGroup`, with the policy `OnRootMismatch`. */
const GIVE_GROUP = `for at; do
    [ -g "$at" ] && [ "$(stat -c %g "$at")" = "$0" ] && continue
    chgrp -hR "$0" "$at" && chmod -R g+rwX "$at" && find "$at" -type d -exec chmod g+s {} + || exit
  done`;
/**
 * A script that changes the owner of unused `subPath` folders. Another container may replace a part
 * of a `subPath` with a link at any time, so this enters the folder first, and then checks that it
 * is in its volume.
 */
const GIVE_UNUSED = `while [ $# -gt 0 ]; do
    cd -P "$1" || exit; volume=$PWD
    if cd -P "$2" 2> /dev/null; then case $PWD/ in "$volume"/*)
      find . -maxdepth 0 -uid 0 -perm -777 -exec chown "$0" {} + || exit
    esac; fi
    shift 2
  done`;

let nested: Nested | undefined;

/** Opens the namespaces for real users. Rejects with the reason if this system or user cannot. */
export async function openRealUsers(): Promise<RealUsers> {
  const ids = await subordinateIds();
  const nest = ({ enter }: UserNamespace): Promise<UserNamespace> => {
    // A line cannot span two of the parent's.
    const script =
      'for map in uid_map gid_map; do printf "0 0 1\\n1 1 $1\\n" > /proc/$0/$map; done';
    return openUserNamespace([...enter, ...AS_OWNER], (pid) =>
      runProgram([...enter, '/bin/sh', '-ec', script, String(pid), String(ids.idMax)]),
    );
  };
  if (nested === undefined) {
    const launchers = await nest(ids);
    nested = { launchers, containers: await nest(launchers) };
  }
  return new RealUsers(ids, nested);
}

/** The namespaces, and what only their root can do. */
export class RealUsers {
  /** The words before a command that runs as root of the subordinate ids. */
  readonly enter: readonly string[];
  /** The words before a command that runs as root of the containers' namespace. */
  readonly enterContainers: readonly string[];
  /** For bubblewrap's `--userns` and `--userns2`. */
  readonly descriptors: readonly [number, number];
  readonly #idMax: number;
  readonly #first: Pick<SubordinateIds, 'firstUid' | 'firstGid'>;
  readonly #layers = new Map<string, Promise<void>>();

  constructor({ enter, idMax, ...first }: SubordinateIds, { launchers, containers }: Nested) {
    this.enter = enter;
    this.enterContainers = containers.enter;
    this.#idMax = idMax;
    this.#first = first;
    this.descriptors = [launchers.descriptor, containers.descriptor];
  }

  /** Says why an id cannot be real, if it cannot. */
  lackOf(id: number): string | undefined {
    if (id <= this.#idMax) return undefined;
    return `the id ${id} needs a larger range in /etc/subuid and /etc/subgid`;
  }

  /**
   * The words, in a stage, before the bubblewrap that starts a process of this user. Without
   * `groups`, it keeps the caller's.
   */
  launcher({ uid, gid }: Pick<User, 'uid' | 'gid'>, groups?: User['groups']): readonly string[] {
    const joined = groups ? ['--groups', [...new Set(groups)].join()] : ['--keep-groups'];
    return [
      ...(uid === 0 ? [] : ['/bin/sh', '-c', GIVE_STREAMS, String(uid)]),
      ...AS_OWNER,
      '--regid',
      String(gid),
      ...joined,
      '--',
    ];
  }

  /** Rejects unless bubblewrap, with its further `words`, can start a user's process in a stage. */
  tryUser(stage: readonly string[], bwrap: string, words: readonly string[]): Promise<void> {
    const launcher = this.launcher({ uid: 0, gid: 2 }, [3]);
    const asUser = [bwrap, '--userns', '3', '--userns2', '4', '--uid', '2', '--gid', '2'];
    return runProgram([...stage, ...launcher, ...asUser, ...words], {
      descriptors: this.descriptors,
    });
  }

  /** Changes the owner of files. It is synchronous because a volume's update is. */
  chownSync(owner: string, paths: readonly string[]): void {
    runProgramSync([...this.enter, 'xargs', '-0', 'chown', '-h', owner], paths.join('\0'));
  }

  /** `enter` is the words that enter the Pod, where a folder may be a tmpfs. */
  giveToGroup(gid: number, folders: readonly string[], enter: readonly string[]): Promise<void> {
    return runProgram([...enter, '/bin/sh', '-c', GIVE_GROUP, String(gid), ...folders]);
  }

  /**
   * Gives a user the folders of these mounts, except one whose owner or mode a container has set. A
   * database must own its folder, and a mapped one lacks the entry point that would chown it.
   * `enter` is as for `giveToGroup`.
   */
  async giveIfUnused(
    uid: number,
    mounts: readonly Mount[],
    enter: readonly string[],
  ): Promise<void> {
    const pairs = mounts.flatMap(({ ownVolume, source }) =>
      ownVolume === undefined ? [] : [ownVolume, isWithin(source, ownVolume) ? source : ownVolume],
    );
    if (pairs.length > 0)
      await runProgram([...enter, '/bin/sh', '-c', GIVE_UNUSED, String(uid), ...pairs]);
  }

  /** The owner that containers see. An id that is no subordinate one counts as root. */
  ownerOf({ uid, gid }: Stats): Pick<User, 'uid' | 'gid'> {
    const inner = (id: number, first: number): number =>
      id >= first && id < first + this.#idMax ? id - first + 1 : 0;
    return { uid: inner(uid, this.#first.firstUid), gid: inner(gid, this.#first.firstGid) };
  }

  /**
   * Resolves with a layer that has the image's folders, and a copy of each file that is not root's,
   * with their owners. In the cache, all belong to the caller, who must be able to remove them.
   */
  async ownersLayer(image: LoadedImage, serverFolder: string): Promise<string> {
    const layer = join(serverFolder, `owners-${image.id.replace(/\W/g, '-')}`);
    const writing =
      this.#layers.get(layer) ??
      this.#writeLayer(image, layer).catch(async (error: unknown) => {
        await discardFolder(layer);
        this.#layers.delete(layer);
        throw error;
      });
    this.#layers.set(layer, writing);
    await writing;
    return layer;
  }

  async #writeLayer(image: LoadedImage, layer: string): Promise<void> {
    const entries = readOwners(image).filter(({ isFolder, uid, gid }) => isFolder || uid + gid > 0);
    const pathsByOwner = new Map<string, string[]>();
    for (const { path, isFolder, uid, gid } of entries) {
      if (isFolder) await mkdir(layer + path);
      else await copyFile(image.root + path, layer + path, constants.COPYFILE_FICLONE);
      // As in a user namespace of Kubernetes, an id that it lacks becomes the overflow id.
      const owner = [uid, gid].map((id) => (id > this.#idMax ? 65_534 : id)).join(':');
      if (pathsByOwner.get(owner)?.push(layer + path) === undefined)
        pathsByOwner.set(owner, [layer + path]);
    }
    for (const { path, isFolder, mode } of entries.reverse()) {
      const { atime, mtime } = await stat(image.root + path);
      await utimes(layer + path, atime, mtime);
      await chmod(layer + path, isFolder ? mode : mode & 0o777);
    }
    pathsByOwner.delete('0:0');
    for (const [owner, paths] of pathsByOwner)
      await runProgram([...this.enter, 'xargs', '-0', 'chown', owner], { input: paths.join('\0') });
  }
}
