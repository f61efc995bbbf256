/** `member.json` in the directory of a member: whose data lies there. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMemberEntry, isVolumeEntry } from '../../base/files/member-entries';
import type { DirectoryLock } from '../../base/ports/disk';
import { systemCode } from '../../base/node/errors';
import type { RealDisk } from '../../base/node/disk/real-disk';
import type { MemberAddress } from '../../store/membership';
import { writePrivateFile } from './data-directory';
import { CommandError } from '../../base/failure';

/** A member of the cluster, as it was at the first start of this directory's member. */
export interface FirstMember extends MemberAddress {
  /** What `address` stands for, if members had several URLs or different schemes. */
  readonly urls?: readonly string[];
}

/** What the file says. */
export interface MemberFile {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** The member has yet to create its log. */
  readonly isNew?: boolean | undefined;
  /** For `keelson etcd`: all members at this member's first start, which no flag repeats. */
  readonly members?: readonly FirstMember[] | undefined;
  /** With `members`: the cluster existed before this member. */
  readonly joins?: boolean | undefined;
  /** With `members`: identifies etcd's database beside the directory, as it was at the restore. */
  readonly etcdDigest?: string | undefined;
  /** With `members`: the clusters that recoveries have replaced with this one. */
  readonly formerClusterIds?: readonly string[] | undefined;
  /** With `members`: a start has left the file `member` beside the directory. */
  readonly hasNotice?: boolean | undefined;
  /** With `members`: its last start had `--force-new-cluster`. */
  readonly wasForced?: boolean | undefined;
}

export function readMemberFile(directory: string): MemberFile | 'missing' | 'damaged' {
  let text: string;
  try {
    text = readFileSync(join(directory, 'member.json'), 'utf8');
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return 'missing';
    throw error;
  }
  try {
    const { clusterId, memberId, name, members, joins, ...rest } = JSON.parse(text) as Record<
      string,
      unknown
    >;
    if (typeof clusterId !== 'string' || typeof memberId !== 'string') return 'damaged';
    const isNew = rest['isNew'] === true;
    const identity = { clusterId, memberId, name: String(name), ...(isNew && { isNew }) };
    if (members === undefined) return identity;
    if (!Array.isArray(members) || !members.every(isMember)) return 'damaged';
    const { etcdDigest, formerClusterIds, hasNotice, wasForced } = rest;
    return {
      ...identity,
      members,
      joins: joins === true,
      ...(typeof etcdDigest === 'string' && { etcdDigest }),
      ...(Array.isArray(formerClusterIds) && { formerClusterIds: formerClusterIds.map(String) }),
      ...(hasNotice === true && { hasNotice }),
      ...(wasForced === true && { wasForced }),
    };
  } catch {
    // Not JSON: the caller says so with the path.
    return 'damaged';
  }
}

/** The message for a file that cannot be parsed. No backup has it. */
export function describeCorruptFile(directory: string): string {
  return (
    `${join(directory, 'member.json')} is corrupt. Replace this member if it has peers. ` +
    'Otherwise save its data with keelson snapshot salvage, and restore that file.'
  );
}

/** Whether a member's directory has neither a log nor a state, with or without `member.json`. */
export function lacksData(directory: string): boolean {
  return ['wal', 'state'].every((name) => isAbsentOrEmpty(join(directory, name)));
}

function entriesOf(directory: string): readonly string[] {
  return readdirSync(directory).filter((entry) => !isVolumeEntry(entry));
}

/** A volume that is not mounted leaves an empty directory. */
function isAbsentOrEmpty(path: string): boolean {
  try {
    return entriesOf(path).length === 0;
  } catch {
    // Whatever cannot be listed may be data, and the start reports it.
    return !existsSync(path);
  }
}

/** Whether parsed JSON names a member. */
export function isMember(
  value: Partial<Record<keyof MemberAddress, unknown>>,
): value is MemberAddress {
  return [value.memberId, value.name, value.address].every((each) => typeof each === 'string');
}

/** Reads the file of a directory that must be a member's. */
export function requireMemberFile(directory: string): MemberFile {
  const found = readMemberFile(directory);
  if (typeof found === 'object') return found;
  if (found === 'damaged') throw new CommandError(describeCorruptFile(directory));
  const ofEtcd = join(directory, 'keelson');
  const example = existsSync(join(ofEtcd, 'member.json')) ? ofEtcd : '.keelson/replica-1';
  throw new CommandError(
    `No member found in ${directory} (no readable member.json). Specify a member directory, ` +
      `such as ${example}.`,
  );
}

/** Locks the directory of a member that must be stopped. `verb` names the operation in errors. */
export async function lockMemberDirectory(
  disk: Pick<RealDisk, 'lock'>,
  directory: string,
  verb: string,
  remedy = 'Stop the replica first.',
): Promise<DirectoryLock> {
  const lock = await disk.lock('');
  if ('release' in lock) return lock;
  throw new CommandError(
    `Cannot ${verb} ${directory}: it is locked by a running replica ` +
      `(${lock.heldBy ?? 'unknown process'}). ${remedy}`,
  );
}

/** Writes `member.json`, which says whose directory it is. */
export function writeMemberFile(directory: string, member: MemberFile): void {
  writePrivateFile(join(directory, 'member.json'), `${JSON.stringify(member, undefined, 2)}\n`);
}

/** The caller must hold the directory's lock. */
export function updateMemberFile(directory: string, changes: Partial<MemberFile>): void {
  writeMemberFile(directory, { ...requireMemberFile(directory), ...changes });
}

/** The clusters that a recovery from this member replaces (S62). */
export function lineageOf(directory: string): readonly string[] {
  const { clusterId, formerClusterIds = [] } = requireMemberFile(directory);
  return [...formerClusterIds, clusterId];
}

/** A crash in the first moment leaves member.json under the name that it is written by. */
const IN_EMPTY_DIRECTORY = /^(lock|(healing-id|first-start\.json)(\.tmp)?)$|^member\.json\./;
/** Marks the data of a cluster or of etcd, or an unfinished restore. */
const OTHER_DATA =
  /^(member|(cluster|up)\.json|keelson\.(restoring|initializing)|\.keelson-unfinished)$/;

/** Whether a new member's directory may have files of others, as a folder of a project does. */
type OtherFiles = 'allowed' | 'rejected';

/** Throws unless the directory is a member's, or can become one. */
export function checkMemberDirectory(directory: string, otherFiles: OtherFiles): void {
  const entries = entriesOf(directory).filter((entry) => !IN_EMPTY_DIRECTORY.test(entry));
  // After the listing, because another process may be creating the member.
  if (existsSync(join(directory, 'member.json'))) return;
  const isInTheWay = (entry: string): boolean =>
    otherFiles === 'rejected' || blocksNewMember(directory, entry);
  const name = hasForeignLock(directory) ? 'lock' : entries.find(isInTheWay);
  if (name === undefined) return;
  const path = join(directory, name);
  const remedy = existsSync(join(path, 'member.json'))
    ? "It holds a member's data, so keep it. Use it as the directory, or move its contents up."
    : "Choose a store's own directory, or a new one.";
  throw new CommandError(
    `${directory} is not a member directory: it is not empty and has no member.json. ` +
      `${path} is in the way. ${remedy}`,
  );
}

/** Whether an entry keeps `directory` from becoming a member's, even if other files are allowed. */
export function blocksNewMember(directory: string, entry: string): boolean {
  return (
    isMemberEntry(entry) ||
    OTHER_DATA.test(entry) ||
    // The path is one level too high, and an empty store would look like lost data.
    ['member.json', 'state'].every((name) => existsSync(join(directory, entry, name)))
  );
}

/** The files of a first start that ended before it had an identity, if there is nothing else. */
export function leftByFirstStart(directory: string): readonly string[] {
  const entries = entriesOf(directory);
  const isLeft = (entry: string): boolean => IN_EMPTY_DIRECTORY.test(entry) && isMemberEntry(entry);
  return entries.every(isLeft) && !hasForeignLock(directory) ? entries : [];
}

/** Whether the file `lock` is a user's own, which a lock would overwrite. */
export function hasForeignLock(directory: string): boolean {
  try {
    return !/^(process \d+, .*\n|\0*)$/.test(readFileSync(join(directory, 'lock'), 'utf8'));
  } catch (error) {
    return systemCode(error) !== 'ENOENT';
  }
}

/** `member.json` says whose directory it is; another member's data is never opened. */
export function checkMemberFile(
  directory: string,
  member: MemberFile,
  otherFiles: OtherFiles = 'rejected',
): void {
  const { clusterId, memberId, name } = member;
  const found = readMemberFile(directory);
  if (found === 'missing') {
    checkMemberDirectory(directory, otherFiles);
    const { members, joins, wasForced } = member;
    writeMemberFile(directory, {
      clusterId,
      memberId,
      name,
      isNew: true,
      members,
      joins,
      wasForced,
    });
    return;
  }
  if (found !== 'damaged' && found.clusterId === clusterId && found.memberId === memberId) return;
  throw new CommandError(
    found === 'damaged'
      ? describeCorruptFile(directory)
      : `Data directory ${directory} belongs to ${found.name} of cluster ${found.clusterId}, ` +
          `not ${name} of cluster ${clusterId}. Use a different directory.`,
  );
}
