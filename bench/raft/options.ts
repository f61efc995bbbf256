import type { PROFILES } from '../../runtime/replica/start-replica';

/** How much the parts of `npm run bench -- raft` measure. */
export interface RaftBenchOptions {
  /** Fail-overs, restarts, partitions and transfers. */
  readonly tries: number;
  /** Full load while elections are counted. */
  readonly minutes: number;
  /** Processes that compete for the CPUs in the part `busy`. */
  readonly spinners: number;
  /** Leader kills per cluster in that part, and the time between them. */
  readonly kills: number;
  readonly killIntervalMs: number;
  /** The one profile whose fail-overs and partitions are measured; default: each, and `up`. */
  readonly profile?: keyof typeof PROFILES | undefined;
}
