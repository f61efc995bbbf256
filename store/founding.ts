/**
 * Tells the foundings of a cluster apart (S69). Members that start empty from the same settings get
 * the same cluster ID and member IDs each time, but their logs get random IDs, and the cluster
 * records the first log of each member for good. So a founding is known by its members' logs.
 */
import type { LogMarks } from '../base/log-marks';

export {
  compareFoundings,
  describeSize,
  markIn,
  memberOfMark,
  TWO_FOUNDINGS_REMEDY,
  type LogMarks,
  type StoreSize,
} from '../base/log-marks';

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
