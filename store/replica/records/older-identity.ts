/** Reads a member's identity from the files of 0.10.0 and older, which have no checksums. */
import { bytesId } from '../../../base/encoding/bytes';
import { isHexId } from '../../../base/encoding/hex-id';
import { parsePlain } from '../../../base/encoding/sealed-json';
import { areLogMarks } from '../../../base/log-marks';
import { isPeerAddress } from '../../../raft/identity/hints';
import type { FileBytes } from '../../../raft/identity/record';
import type { FirstStartRecord, IdentityRecord, MemberFile } from './identity-record';

/** Only `member.json` itself counts as damaged. Those releases ignored damage in the others. */
export function olderIdentity(read: FileBytes): IdentityRecord | 'damaged' {
  const bytes = read('member.json');
  const member = bytes && memberIn({ ...parsePlain(bytes) });
  if (bytes !== undefined && member === undefined) return 'damaged';
  const provisional = read('provisional-revision');
  const revision = provisional && Number(bytesId(provisional));
  const auth = read('auth-seen.json');
  return {
    ...member,
    phase: read('never-started') ? 'restored' : (member?.phase ?? 'empty'),
    firstStart: firstStartIn(read),
    provisionalRevision: Number.isSafeInteger(revision) ? revision : undefined,
    authSeen: auth && { clusterId: '', index: 0, ...parsePlain(auth) },
  };
}

function memberIn(fields: Record<string, unknown>): MemberFile | undefined {
  const { clusterId, memberId, name, isNew, members, joins, ...rest } = fields;
  if (typeof clusterId !== 'string' || typeof memberId !== 'string') return undefined;
  const phase = isNew === true ? 'new' : 'running';
  const member = { clusterId, memberId, name: String(name), phase } as const;
  if (members === undefined) return member;
  if (!Array.isArray(members) || !members.every(isPeerAddress)) return undefined;
  const { etcdDigest, formerClusterIds, hasNotice, wasForced } = rest;
  return {
    ...member,
    members,
    joins: joins === true,
    ...(typeof etcdDigest === 'string' && { etcdDigest }),
    ...(Array.isArray(formerClusterIds) && { formerClusterIds: formerClusterIds.map(String) }),
    ...(hasNotice === true && { hasNotice }),
    ...(wasForced === true && { wasForced }),
  };
}

function firstStartIn(read: FileBytes): FirstStartRecord | undefined {
  const record = parsePlain(read('first-start.json')) as FirstStartRecord | undefined;
  if (record === undefined || !areLogMarks(record.logs)) return undefined;
  if (record.unusedLogId !== undefined) return isHexId(record.unusedLogId) ? record : undefined;
  // It was written second, so a crash may have left the ID of an earlier attempt.
  const healingId = read('healing-id');
  return healingId ? { ...record, memberId: bytesId(healingId), isHealing: true } : record;
}
