import type { PROFILES } from '../../runtime/replica/start-replica';

/** How much the parts of `npm run bench -- raft` measure. */
export interface RaftBenchOptions {
  /** Fail-overs, restarts, partitions and transfers. */
  readonly tries: number;
  /** Full load while elections are counted. */
  readonly minutes: number;
  /** The one profile whose fail-overs and partitions are measured; default: each, and `up`. */
  readonly profile?: keyof typeof PROFILES | undefined;
}
