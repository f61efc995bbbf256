/**
 * A run as an explicit list: limits, faults with their times, who is healed. It says the same as
 * the seed it came from, but what it breaks no longer depends on what a later version would draw,
 * so it is what a found bug leaves behind (spec: testing 1.7). The seed still gives the streams of
 * everything that is not a fault: delays, clients, elections.
 */
import type { Fault } from './fault';
import type { Healing } from './fault-plan';
import type { Swarm } from './swarm';

/** What is kept as `regressions/<name>.json`. */
export interface Schedule {
  /** What went wrong, as a file name. */
  readonly name: string;
  /** Why it is kept: the bug, and what keeps it away. */
  readonly why: string;
  readonly seed: string;
  readonly swarm: Swarm;
  readonly faults: readonly Fault[];
  readonly healing: Healing;
}
