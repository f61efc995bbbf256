/**
 * The directory of a shared store, as one process sees it. Its folder `shared` has the host's
 * socket and the files of `lock-owners.ts` and `deadline-file.ts`, none of which need to survive.
 * A sole member without `shared` uses the folder too, but opens no socket.
 */
import { existsSync, statfsSync, statSync } from 'node:fs';
import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory } from '../../../../base/files/durable';
import { HeldDirectory } from '../../../../base/node/disk/held-directory';
import { PATH_BYTES_MAX } from '../../../../base/node/network/unix-socket';
import { realMachine, textFileAt } from '../../../../base/node/real-machine';
import { describeWithCauses } from '../../../../base/thrown';
import { raftError } from '../../../../raft';
import type { LeaseJournal } from '../../../../store/replica';
import { checkMemberDirectory } from '../../../../setup/data-dir/member-file';
import { DeadlineFile } from '../../../../store/replica/leases/deadline-file';

const FOLDER = 'shared';
const SOCKET = 'socket';
const DEADLINES = 'deadlines';
const DESCRIPTORS = '/proc/self/fd';

/** The names of network file systems, by the type that Linux's statfs reports. */
const NETWORK_FILE_SYSTEMS = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff534d42, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0x00c36400, 'Ceph'],
  [0x5346414f, 'AFS'],
  [0x6b414653, 'AFS'],
  [0x0bd00bd0, 'Lustre'],
]);

export interface SharedDirectory {
  readonly path: string;
  readonly held: HeldDirectory;
  /** The folder, by a path that is valid until `held` is closed. */
  readonly folder: string;
  readonly socketPath: string;
}

/** Creates the directory if it is missing, and rejects one that cannot be shared. */
export async function openSharedDirectory(path: string): Promise<SharedDirectory> {
  if (process.platform === 'win32') throw unshareable(path, 'Windows is not supported');
  if (!hasProc() && Buffer.byteLength(join(path, FOLDER, SOCKET)) > PATH_BYTES_MAX) {
    throw unshareable(path, 'its path is too long for a socket. Pass a symbolic link to it');
  }
  await makeDirectory(path);
  if (process.platform === 'linux') checkFileSystem(path, statfsSync(path).type);
  const owner = otherOwnerOf(path);
  // As the host, root would leave files that the owner cannot open.
  if (owner !== undefined) {
    throw unshareable(path, `it belongs to user ${owner}. Run all its processes as that user`);
  }
  try {
    // Before the lock, which would overwrite a foreign file of its name.
    checkMemberDirectory(path, 'allowed');
  } catch (error) {
    throw raftError('RAFT_DIRECTORY_UNUSABLE', describeWithCauses(error));
  }
  return holdSharedDirectory(path);
}

/** The id of the user whose store is in `path`, unless this process runs as that user. */
export function otherOwnerOf(path: string): number | undefined {
  const ownerOf = (name: string): number | undefined =>
    statSync(join(path, name), { throwIfNoEntry: false })?.uid;
  const owner = ownerOf(FOLDER) ?? ownerOf('member.json');
  return owner === process.geteuid?.() ? undefined : owner;
}

function hasProc(): boolean {
  const { permission } = process as Partial<NodeJS.Process>;
  if (permission?.has('fs.read', DESCRIPTORS) === false) return false;
  return process.platform === 'linux' && existsSync(DESCRIPTORS);
}

/** Opens an existing directory, and changes nothing in it. */
export function holdSharedDirectory(path: string): SharedDirectory {
  const held = HeldDirectory.hold(path);
  // This path is short enough for a socket, and never leads to a directory that replaces this one.
  const folder = join(held.anchored, FOLDER);
  return { path, held, folder, socketPath: join(folder, SOCKET) };
}

/** The folder, as the member that has the directory's lock sees it. */
export interface HostFolder {
  readonly path: string;
  readonly socketPath: string;
  readonly deadlines: DeadlineFile;
}

/** Prepares the folder for a new host, which has the directory's lock. */
export async function takeSharedFolder(directory: string): Promise<HostFolder> {
  const path = join(directory, FOLDER);
  // A socket is created with the mode of the umask, so its folder must keep others out.
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) await mkdir(path, 0o700);
  await chmod(path, 0o700);
  const deadlines = deadlinesAt(join(path, DEADLINES));
  return { path, socketPath: join(path, SOCKET), deadlines };
}

/** Prepares the folder for a store without `shared`, which can do without it, as on a full disk. */
export function takeFolderOf(directory: string): Promise<HostFolder | undefined> {
  return takeSharedFolder(directory).catch(() => undefined);
}

/**
 * The deadlines that a member of a cluster inherits from its time as a sole store. It records none,
 * since its successor may run elsewhere, so they count only in its first term.
 */
export function inheritedDeadlines(directory: string): LeaseJournal | undefined {
  const path = join(directory, FOLDER, DEADLINES);
  if (!existsSync(path)) return undefined;
  const ignore = (): void => undefined;
  const recover: LeaseJournal['recover'] = (term) => deadlinesAt(path).recover(term);
  return { recover, begin: ignore, extend: ignore, forget: ignore, onExpiry: ignore };
}

function deadlinesAt(path: string): DeadlineFile {
  return new DeadlineFile(textFileAt(path), realMachine());
}

/** Throws for a network file system, which may ignore the lock and so allow two hosts. */
export function checkFileSystem(path: string, type: number): void {
  const name = NETWORK_FILE_SYSTEMS.get(type);
  if (name === undefined) return;
  throw unshareable(path, `it is on ${name}. Use a local disk, or "members" for several machines`);
}

function unshareable(path: string, why: string): Error {
  return raftError('RAFT_DIRECTORY_UNUSABLE', `Cannot share ${path}: ${why}.`);
}
