/** Reads and opens `member.json` (docs/internals/identity.md). */
import { join } from 'node:path';
import { parsePlain } from '../../../base/encoding/sealed-json';
import { quoteForShell } from '../../../base/encoding/shell';
import type { Disk } from '../../../base/ports/disk';
import { raftError } from '../../../raft/errors';
import {
  OpenRecord,
  readRecord,
  type RecordFormat,
  type RecordSite,
} from '../../../raft/identity/record';
import type { FirstStartRecord, IdentityRecord, MemberFile } from './identity-record';
import { olderIdentity } from './older-identity';

export const IDENTITY: RecordFormat<IdentityRecord | 'damaged'> = {
  file: 'member.json',
  olderFiles: [
    'auth-seen.json',
    'first-start.json',
    'healing-id',
    'never-started',
    'provisional-revision',
  ],
  fromOlder: olderIdentity,
  ifDamaged: 'damaged',
};

/** The message for a damaged file. No backup has it. */
export function describeCorruptFile(directory: string): string {
  return (
    `${join(directory, IDENTITY.file)} is corrupt. Replace this member if it has peers. ` +
    `Otherwise run keelson repair ${quoteForShell(directory)}`
  );
}

/** Throws if the file is damaged. The caller holds the directory's lock. */
export async function openIdentity(
  site: RecordSite & { readonly directory?: string | undefined },
): Promise<OpenRecord<IdentityRecord>> {
  const value = await readRecord(IDENTITY, site.disk);
  if (value === 'damaged') {
    throw raftError('RAFT_DIRECTORY_UNUSABLE', describeCorruptFile(site.directory ?? 'DIR'));
  }
  // 0.10.0 may have run here since the conversion, and have seen more.
  const older = parsePlain(
    await site.disk.readFile('auth-seen.json'),
  ) as IdentityRecord['authSeen'];
  const isLater = (older?.index ?? 0) > (value.authSeen?.index ?? 0);
  const identity = new OpenRecord(IDENTITY, isLater ? { ...value, authSeen: older } : value, site);
  await identity.convert();
  return identity;
}

/** The record of the first start, unless it is of another member. */
export function firstStartOf(
  { firstStart }: IdentityRecord,
  { clusterId, memberId }: Pick<MemberFile, 'clusterId' | 'memberId'>,
): FirstStartRecord | undefined {
  const isOwn = firstStart?.clusterId === clusterId && firstStart.memberId === memberId;
  return isOwn ? firstStart : undefined;
}

/** Whether the member on `disk` has ever known authentication to be enabled, or may have. */
export async function hasSeenAuth(disk: Pick<Disk, 'readFile'>): Promise<boolean> {
  const record = await readRecord(IDENTITY, disk).catch(() => 'damaged' as const);
  return record === 'damaged' || record.authSeen !== undefined;
}
