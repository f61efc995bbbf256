/** Names the logs of a cluster's members without giving their IDs away. */

/**
 * `MEMBER=DIGEST` for each member whose log is known, sorted. The digest stands for the log's ID,
 * which only members and root may know.
 */
export type LogMarks = readonly string[];

/** The member whose log a mark stands for. */
export function memberOfMark(mark: string): string {
  return mark.slice(0, mark.indexOf('='));
}

/** The mark of one member's log, if `logs` has it. */
export function markIn(logs: LogMarks, memberId: string): string | undefined {
  return logs.find((mark) => memberOfMark(mark) === memberId);
}

/** Checks marks from a file or a peer. */
export function areLogMarks(value: unknown): value is LogMarks {
  const isMark = (each: unknown): boolean =>
    typeof each === 'string' && /^[0-9a-f]{16}=[0-9a-f]{16}$/.test(each);
  return Array.isArray(value) && value.every(isMark);
}
