/** The result of an exploration. `keelson explore --output json` prints it as it is. */
import type { Plan } from '../model/plans';
import type { Symptom, TimelineEntry } from '../model/recording';

/** How a plan ended. */
export type PlanStatus =
  /** The operator recovered. */
  | 'passed'
  /** The operator recovered, but only after a pause longer than the patience. */
  | 'slow'
  /** The operator did not recover. The plan belongs to a finding. */
  | 'failed'
  /** The operator did not recover, but no replay confirmed that. */
  | 'unconfirmed'
  /** The write to disturb did not occur in this run. */
  | 'unreached'
  /** Each of its runs differed from the baseline in a way that its disturbance did not cause. */
  | 'unstable'
  /** The plan was not run. */
  | 'skipped';

export interface PlanResult {
  readonly id: string;
  readonly disturbance: Plan['disturbance'];
  /** What keelson does, as a sentence. */
  readonly trigger: string;
  readonly status: PlanStatus;
  /** Without replays. */
  readonly durationMs: number;
  /** Set if it is `slow`: how long the operator was idle before it recovered. */
  readonly pauseMs?: number;
  readonly symptoms: readonly Symptom[];
}

/** One cause, confirmed by a replay. */
export interface ExploreFinding {
  /** The ids of the plans that show it; none if the clean runs do. The rest describes the first. */
  readonly plans: readonly string[];
  readonly trigger: string;
  /** Where the run was judged, such as `step 2 (apply site.yaml)`. */
  readonly step?: string;
  readonly symptoms: readonly Symptom[];
  /** The events around the disturbance. */
  readonly timeline: readonly TimelineEntry[];
  /** A shell command that runs the plan again, and holds its last state. */
  readonly replay: string | undefined;
}

/** An object or kind that was compared in part, or not at all. */
export interface NotCompared {
  readonly kind: string;
  /** The object, such as `Secret default/a`. Absent for every object of the kind. */
  readonly object?: string;
  /** Empty if it is the whole object. */
  readonly fields: readonly string[];
  /** The cause: clean runs differ in it, the scenario ignores it, or it runs the operator. */
  readonly reason: 'varies' | 'ignored' | 'operator';
}

/** How a run without a disturbance differed from the first clean runs. It is no finding. */
export interface Race {
  /** The step of the scenario, such as `step 2 (apply site.yaml)`. */
  readonly step: string;
  readonly symptoms: readonly Symptom[];
  /** Whether that run waited in this step as long as a replay does. */
  readonly isLate: boolean;
}

/** What an exploration found. */
export interface ExploreReport {
  readonly scenario: string;
  readonly findings: readonly ExploreFinding[];
  readonly races: readonly Race[];
  readonly plans: readonly PlanResult[];
  readonly baseline: {
    readonly runs: number;
    /** The fields that differ between clean runs in some object of a kind. */
    readonly varying: readonly string[];
    /** The objects whose number differs between clean runs. They are not compared either. */
    readonly unstable: readonly string[];
    /** The varying fields by object, and what else is left out. */
    readonly notCompared: readonly NotCompared[];
  };
  /** Set if most plans were unstable, which ends the search: what varied, and what helps. */
  readonly stopped?: string;
  readonly warnings: readonly string[];
  readonly durationMs: number;
}

const LINES_BEFORE = 2;
const LINES_MAX = 10;

/** The part of a timeline from shortly before the disturbance. */
export function shortTimeline(timeline: readonly TimelineEntry[]): readonly TimelineEntry[] {
  const distinct = timeline.filter(({ text }, index) => text !== timeline[index - 1]?.text);
  const trigger = distinct.findIndex((each) => each.actor === 'keelson' || each.isDisturbed);
  const step = distinct.slice(0, trigger).findLastIndex(({ actor }) => actor === 'step');
  const isBetweenSteps = distinct[trigger + 1]?.actor === 'step' && !distinct[trigger]?.isDisturbed;
  if (isBetweenSteps) return distinct.slice(trigger, trigger + LINES_MAX);
  const start = Math.max(step + 1, trigger - LINES_BEFORE);
  return [...distinct.slice(step, step + 1), ...distinct.slice(start)].slice(0, LINES_MAX);
}
