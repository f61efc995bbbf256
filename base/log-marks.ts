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

/** How much a store holds. It helps an administrator to choose between two. */
export interface StoreSize {
  readonly revision: number;
  /** Undefined while they are counted after a start. */
  readonly keys?: number | undefined;
}

/** `unknown`: no member's log is known to both, as before a first election. */
export function compareFoundings(a: LogMarks, b: LogMarks): 'same' | 'other' | 'unknown' {
  const shared = a.filter((mark) => markIn(b, memberOfMark(mark)) !== undefined);
  if (shared.length === 0) return 'unknown';
  return shared.every((mark) => b.includes(mark)) ? 'same' : 'other';
}

/** A text such as `revision 12 with 3 keys`. */
export function describeSize({ revision, keys }: StoreSize): string {
  if (keys === undefined) return `revision ${revision}`;
  return `revision ${revision} with ${keys} ${keys === 1 ? 'key' : 'keys'}`;
}

/** What to do about two foundings. Either may hold the only copy of acknowledged writes. */
export const TWO_FOUNDINGS_REMEDY =
  'Keep both until you know which has the data that you need. Then stop the members of the other, ' +
  'and move their directories aside';
