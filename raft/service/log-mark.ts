/** Turns the ID of a log into its mark (`base/log-marks.ts`). */
import { hexDigest } from '../../base/digest';

/** A member, and the ID of its log. */
export interface MemberLog {
  readonly memberId: string;
  readonly logId: string;
}

/** Marks are stored and compared between members, so this digest must never change. */
export function logMark({ memberId, logId }: MemberLog): string {
  return `${memberId}=${hexDigest('sha256', `log ${logId}`).slice(0, 16)}`;
}
