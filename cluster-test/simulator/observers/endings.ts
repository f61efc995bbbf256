/**
 * Classifies member exits. A member may exit only because of injected disk faults or crashes, or
 * its removal, and only with the matching error. Any other exit is a bug.
 */

/** What has been done to a member so far. */
export interface Injuries {
  /** Synced data was damaged: it may reject its log (R66). Losing unsynced data is no damage. */
  isDamaged: boolean;
  /** The damage is in the member's state: it may exit on reading it, and rebuild it (S7). */
  isStateDamaged: boolean;
  /** The member is permanently out of service and is not restarted. */
  isFailed: boolean;
  /** The operator has requested its removal; it exits when it learns of that (R55, R56). */
  isToLeave: boolean;
  /**
   * The member lost all its data and was restarted under its old id; peers must reject it (R66).
   */
  isWiped: boolean;
}

/** The meaning of an exit: the member is lost, was removed, is to be restarted, or hit a bug. */
export type Ending = 'refused' | 'left' | 'restart' | 'bug';

/** Classifies the error that ended a member. `isOpening` means it was not serving yet. */
export function judgeEnding(
  error: unknown,
  { injuries }: { readonly injuries: Injuries },
  isOpening: boolean,
): Ending {
  const codes = codesOf(error);
  if (codes.includes('RAFT_LOG_DAMAGED')) return injuries.isDamaged ? 'refused' : 'bug';
  // On restart it rebuilds its state from its peers.
  if (codes.includes('STORE_CORRUPT')) return injuries.isStateDamaged ? 'restart' : 'bug';
  if (codes.includes('STORE_MEMBER_REMOVED')) return injuries.isToLeave ? 'left' : 'bug';
  // Only an injected disk fault produces EIO.
  if (codes.includes('EIO')) return 'restart';
  // A running member waits for free space (R67); a starting one exits.
  return codes.includes('ENOSPC') && isOpening ? 'restart' : 'bug';
}

/** The codes of an error and its chain of causes. */
function codesOf(error: unknown): string[] {
  const codes: string[] = [];
  for (let each = error; each instanceof Error; each = each.cause) {
    if ('code' in each && typeof each.code === 'string') codes.push(each.code);
  }
  return codes;
}
