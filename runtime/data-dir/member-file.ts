/** `member.json` in the directory of a member: whose data lies there. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DirectoryLock } from '../../base/ports/disk';
import { systemCode, type RealDisk } from '../../base/node';
import { writePrivateFile } from './data-directory';
import { CommandError } from '../../base/failure';

/** What the file says. */
export interface MemberFile {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
}

/** Reads the file of a member's directory. */
export function readMemberFile(directory: string): MemberFile | 'missing' | 'damaged' {
  let text: string;
  try {
    text = readFileSync(join(directory, 'member.json'), 'utf8');
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return 'missing';
    throw error;
  }
  try {
    const { clusterId, memberId, name } = JSON.parse(text) as Record<string, unknown>;
    if (typeof clusterId !== 'string' || typeof memberId !== 'string') return 'damaged';
    return { clusterId, memberId, name: String(name) };
  } catch {
    // Not JSON: the caller says so with the path.
    return 'damaged';
  }
}

/** Reads the file of a directory that must be a member's. */
export function requireMemberFile(directory: string): MemberFile {
  const found = readMemberFile(directory);
  if (typeof found === 'object') return found;
  throw new CommandError(
    `No member found in ${directory} (no readable member.json). Specify a member directory, ` +
      'such as .keelson/replica-1.',
  );
}

/** Locks the directory of a member that must be stopped. `verb` names the operation in errors. */
export async function lockMemberDirectory(
  disk: RealDisk,
  directory: string,
  verb: string,
): Promise<DirectoryLock> {
  const lock = await disk.lock('');
  if ('release' in lock) return lock;
  throw new CommandError(
    `Cannot ${verb} ${directory}: it is locked by a running replica ` +
      `(${lock.heldBy ?? 'unknown process'}). Stop the replica first.`,
  );
}

/** Says whose directory it is. */
export function writeMemberFile(directory: string, member: MemberFile): void {
  writePrivateFile(join(directory, 'member.json'), `${JSON.stringify(member, undefined, 2)}\n`);
}
