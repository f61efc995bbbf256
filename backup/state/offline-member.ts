/** What restore, verify and WAL repair operate on. */
import type { Clock } from '../../base/ports/clock';
import type { Disk } from '../../base/ports/disk';
import { nullLogger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { createLog } from '../../raft';
import type { EngineSet } from '../../store/engine';
import type { StoreTuning } from '../../store/tuning';

/** The storage of a stopped member. The caller has exclusive access to it, and closes it. */
export interface OfflineMember {
  readonly clusterId: string;
  readonly memberId: string;
  /** The member's directory, for messages. */
  readonly location: string;
  /** Rooted at the member's directory, which holds `wal/` and `state/`. */
  readonly disk: Disk;
  readonly engines: EngineSet;
  readonly tuning?: StoreTuning;
  readonly clock: Clock;
  readonly random: Random;
}

/** The options with which `raft` creates or repairs the member's WAL. */
export function walOptions(
  member: Omit<OfflineMember, 'engines'>,
): Parameters<typeof createLog>[0] {
  const { disk, clusterId, memberId, clock, random } = member;
  return { disk, directory: 'wal', clusterId, memberId, clock, random, logger: nullLogger };
}
