/** Turns log IDs and tokens into the digests of `store/founding.ts`. */
import { hexDigest } from '../../../base/digest';
import { NO_ID } from '../../../base/encoding/hex-id';
import { logMark, type MemberLog } from '../../../raft/service';
import type { LogMarks } from '../../founding';

export { logMark };

/** The marks of the members that have had their first contact. */
export function recordedLogs(members: Iterable<MemberLog>): LogMarks {
  const recorded = [...members].filter(({ logId }) => logId !== NO_ID);
  return recorded.map(logMark).sort();
}

/** What a member's status shows of the token in its settings. */
export function tokenDigest(token: string): string {
  return hexDigest('sha256', `token ${token}`).slice(0, 16);
}
