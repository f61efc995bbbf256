/**
 * Why a member may end by itself: only for what was done to its disk, and only with the error that
 * is made for it. Anything else that ends a member is a bug.
 */

/** What was done to a member so far. */
export interface Injuries {
  /** Stored bytes were changed: it may refuse its log, or end when it reads its state (S7, R66). */
  isDamaged: boolean;
  /** It has refused, and counts as failed from then on. */
  isFailed: boolean;
  /** The operator has asked for its removal: when it hears of that it ends (R55, R56). */
  isToLeave: boolean;
  /** It lost all that it had, and was started as if it were new: nobody may hear it (R66). */
  isWiped: boolean;
}

/** What an ending means: the member is lost, was removed, or its supervisor starts it again. */
export type Ending = 'refused' | 'left' | 'restart' | 'bug';

/** Judges the error with which a member ended; `isOpening` if it had not begun to serve. */
export function judgeEnding(error: unknown, injuries: Injuries, isOpening: boolean): Ending {
  const codes = codesOf(error);
  if (codes.includes('RAFT_LOG_DAMAGED')) return injuries.isDamaged ? 'refused' : 'bug';
  // Its next start takes a new state from the others.
  if (codes.includes('STORE_CORRUPT')) return injuries.isDamaged ? 'restart' : 'bug';
  if (codes.includes('STORE_MEMBER_REMOVED')) return injuries.isToLeave ? 'left' : 'bug';
  // Only the simulated disk gives these, where it was told to.
  if (codes.includes('EIO')) return 'restart';
  // A running member waits for space (R67), a starting one has nothing to wait for.
  return codes.includes('ENOSPC') && isOpening ? 'restart' : 'bug';
}

/** The code of an error and of everything that caused it. */
function codesOf(error: unknown): string[] {
  const codes: string[] = [];
  for (let each = error; each instanceof Error; each = each.cause) {
    if ('code' in each && typeof each.code === 'string') codes.push(each.code);
  }
  return codes;
}
