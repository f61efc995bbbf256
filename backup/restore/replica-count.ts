/** How many replicas a restored cluster gets by default. */
import { DEFAULT_REPLICAS } from '../../setup/settings/cluster-settings';

/** The sizes that `--replicas` allows, largest first. */
const REPLICATED_SIZES = [7, 5, 3];

/**
 * `memberCount` is that of the old cluster, or 0 if it is unknown. An even number is a replacement
 * that was in progress. Two members had a second copy of the data, so they do not become one.
 */
export function replicasFor(memberCount: number): number {
  if (memberCount === 1) return 1;
  return REPLICATED_SIZES.find((size) => size <= memberCount) ?? DEFAULT_REPLICAS;
}
