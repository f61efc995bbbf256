/** `member.json` in the directory of a member: whose data lies there. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { moveSync } from '../../base/files/durable';
import { isMemberEntry, isVolumeEntry } from '../../base/files/member-entries';
import type { DirectoryLock } from '../../base/ports/disk';
import { systemCode } from '../../base/node/errors';
import type { RealDisk } from '../../base/node/disk/real-disk';
import { quoteForShell } from '../../base/encoding/shell';
import { seal } from '../../base/encoding/sealed-json';
import { decodeRecord, type RecordFormat } from '../../raft/identity/record';
import { describeCorruptFile, IDENTITY } from '../../store/replica/records/identity';
import type {
  FirstMember,
  IdentityRecord,
  MemberFile,
} from '../../store/replica/records/identity-record';
import { writePrivateFile } from './data-directory';
import { CommandError } from '../../base/failure';

export { describeCorruptFile, type FirstMember, type MemberFile };

/** The files that a copy of a member needs beside its data, whichever release has written it. */
export const IDENTITY_FILES: readonly string[] = [IDENTITY.file, ...IDENTITY.olderFiles];

/** Reads one of the two records. A directory that does not exist has no files. */
export function readRecordIn<Value>(directory: string, format: RecordFormat<Value>): Value {
  return decodeRecord(format, (name) => {
    try {
      return readFileSync(join(directory, name));
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw error;
    }
  });
}

/** `missing` also for a member that has yet to get its IDs. */
export function readMemberFile(directory: string): MemberFile | 'missing' | 'damaged' {
  const record = readRecordIn(directory, IDENTITY);
  if (record === 'damaged') return record;
  return record.memberId === undefined ? 'missing' : (splitRecord(record).member as MemberFile);
}

/** Whether the directory has a member's IDs, even damaged ones. */
export function hasMemberFile(directory: string): boolean {
  if (!existsSync(join(directory, IDENTITY.file))) return false;
  try {
    return readMemberFile(directory) !== 'missing';
  } catch {
    // A file that cannot be read may have them.
    return true;
  }
}

/** Whether a founder has offered a log to the others, and has yet to create it. */
export function hasOfferedLog(directory: string): boolean {
  const record = lacksData(directory) ? readRecordIn(directory, IDENTITY) : undefined;
  return typeof record === 'object' && record.firstStart?.unusedLogId !== undefined;
}

/** Separates whose directory it is from what its starts have noted. */
function splitRecord({ firstStart, provisionalRevision, authSeen, ...member }: IdentityRecord): {
  readonly member: Partial<MemberFile>;
  readonly notes: Partial<IdentityRecord>;
} {
  return { member, notes: { firstStart, provisionalRevision, authSeen } };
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

/** Reads the file of a directory that must be a member's. */
export function requireMemberFile(directory: string): MemberFile {
  const found = readMemberFile(directory);
  if (typeof found === 'object') return found;
  if (found === 'damaged') throw new CommandError(describeCorruptFile(directory));
  const ofEtcd = join(directory, 'keelson');
  const example = hasMemberFile(ofEtcd) ? ofEtcd : '.keelson/replica-1';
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

/** Says whose directory it is. No replica may run there, since that writes the file itself. */
export function writeMemberFile(directory: string, member: MemberFile): void {
  const stored = readRecordIn(directory, IDENTITY);
  if (stored === 'damaged') throw new CommandError(describeCorruptFile(directory));
  const phase = member.phase ?? (stored.phase === 'empty' ? 'running' : stored.phase);
  const record = { ...member, phase, ...splitRecord(stored).notes };
  writePrivateFile(join(directory, IDENTITY.file), seal(record));
}

/** Renames a damaged file, if there is one, so that a new one can be written. */
export function setMemberFileAside(directory: string, target: string): void {
  if (readMemberFile(directory) === 'damaged') moveSync(join(directory, IDENTITY.file), target);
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

/** What a first start leaves before the member has IDs, also in 0.10.0, and after a crash. */
const IN_EMPTY_DIRECTORY =
  /^(lock|(healing-id|first-start\.json)(\.tmp)?)$|^member(-hints)?\.json($|\.)/;
/** Marks the data of a cluster or of etcd, or an unfinished restore. */
const OTHER_DATA =
  /^(member|(cluster|up)\.json|keelson\.(restoring|initializing)|\.keelson-unfinished)$/;

/** Whether a new member's directory may have files of others, as a folder of a project does. */
type OtherFiles = 'allowed' | 'rejected';

/** Throws unless the directory is a member's, or can become one. */
export function checkMemberDirectory(directory: string, otherFiles: OtherFiles): void {
  const entries = entriesOf(directory).filter((entry) => !IN_EMPTY_DIRECTORY.test(entry));
  // After the listing, because another process may be creating the member.
  if (hasMemberFile(directory)) return;
  const isInTheWay = (entry: string): boolean =>
    otherFiles === 'rejected' || blocksNewMember(directory, entry);
  const name = hasForeignLock(directory) ? 'lock' : entries.find(isInTheWay);
  if (name === undefined) return;
  const path = join(directory, name);
  const remedy = hasMemberFile(path)
    ? "It holds a member's data, so keep it. Use it as the directory, or move its contents up."
    : lacksData(directory)
      ? "Choose a store's own directory, or a new one."
      : `If a single member has lost that file, run keelson repair ${quoteForShell(directory)}`;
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
  const isEmpty = entries.every(isLeft) && !hasMemberFile(directory);
  return isEmpty && !hasForeignLock(directory) ? entries : [];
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
      phase: 'new',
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
