/**
 * Tells the foundings of a cluster apart (S69). Members that start empty from the same settings get
 * the same cluster ID and member IDs each time, but their logs get random IDs, and the cluster
 * records the first log of each member for good. So a founding is known by its members' logs.
 */
import { markIn, memberOfMark, type LogMarks } from '../base/log-marks';

export { markIn, memberOfMark, type LogMarks };

/** How much a store holds. It helps an administrator to choose between two. */
export interface StoreSize {
  readonly revision: number;
  /** Undefined while they are counted after a start. */
  readonly keys?: number | undefined;
}

/** What a member's status says about the founding that it belongs to. */
export interface MemberFounding {
  /** A member without data shows its future log, and then all that it proposes to found with. */
  readonly logs: LogMarks;
  readonly keys?: number;
  /** A sentence for each member of another founding that it has recently met. */
  readonly conflicts: readonly string[];
  /**
   * The digest of its `--initial-cluster-token`, or of the option `cluster`. Empty if its cluster
   * is known to have been founded without one.
   */
  readonly token?: string;
  /** Why a member without data founds no cluster. */
  readonly objection?: string;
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
