/**
 * A run as an explicit list: limits, timed faults and the members to heal. It is equivalent to the
 * seed that it came from, but its faults do not depend on what a later version would draw, so it
 * can serve as a regression test. The seed still drives everything else: delays, clients,
 * elections.
 */
import type { Fault } from './fault';
import type { Healing } from './fault-plan';
import type { Swarm } from './swarm';

/** What is kept as `regressions/<name>.json`. */
export interface Schedule {
  /** What went wrong, as a file name. */
  readonly name: string;
  /** Why it is kept: the bug, and what prevents it now. */
  readonly why: string;
  readonly seed: string;
  readonly swarm: Swarm;
  readonly faults: readonly Fault[];
  readonly healing: Healing;
}
