/**
 * The record of a run's faults and leaders over time. All times are `performance.now()` in the
 * harness's process, as in histories.
 */
import type { MemberStatus } from '../../../store';
import type { FaultGroup as SharedGroup } from '../../../testing/faults/injection';

/** The groups of the fault catalogue. */
export type FaultGroup = SharedGroup | 'chores';

/** A fault from injection to healing. */
export interface FaultSpan {
  /** The fault's name in the catalogue: `kill-leader`. */
  readonly name: string;
  readonly group: FaultGroup;
  /** What it did this time: `replica-2 (leader) killed`. */
  readonly what: string;
  /** The affected processes. */
  readonly targets: readonly string[];
  readonly startMs: number;
  /** Infinity while it is active. */
  readonly endMs: number;
}

/** The status that one replica reported. */
export interface MemberSighting {
  readonly name: string;
  /** `unreachable` if it was dead, paused or too slow to respond. */
  readonly role: MemberStatus['role'] | 'unreachable';
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
}

/** One sample of all replicas. */
export interface Sighting {
  readonly atMs: number;
  readonly members: readonly MemberSighting[];
}

/** The faults and samples of a whole run. It grows as the run proceeds. */
export interface TimeLine {
  /** Replays the choice of faults and operations; the operating system decides the rest. */
  readonly seed: string;
  readonly startMs: number;
  /** In order of start time. */
  readonly faults: readonly FaultSpan[];
  /** Several per second, in time order. */
  readonly sightings: readonly Sighting[];
  /** Faults of the schedule that this machine does not allow, each with its reason. */
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
}
