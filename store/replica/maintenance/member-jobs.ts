/**
 * The maintenance that only a cluster's member has: it compares its state with the others', checks
 * it, and enforces the quota. What corruption leads to is decided in `damage-policy.ts`.
 */
import { automaticAlarms, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import type { StoreError } from '../../errors';
import { corrupt } from '../../mvcc';
import { AlarmCompactor } from './alarm-compactor';
import { AlarmKeeper } from './alarm-keeper';
import type { ReplicaState } from '../replica-state';
import {
  damageSearchJob,
  receivedCheckJob,
  scrubJob,
  verificationJob,
  type CheckOptions,
} from './check-jobs';
import { FillMeter } from './fill-meter';
import type { EraseLog, FindOtherCopies } from './other-copies';
import { OvertakeJob } from './overtake-job';
import { ReleaseJob } from './release-job';
import type { MaintenanceScheduler } from './scheduler';
import { SpaceKeeper } from './space-keeper';
import { StateComparison } from './state-comparison';
import { backlogJob, idleFlushJob } from './state-jobs';

/** The state, settings and callbacks of a member's jobs. */
export interface MemberJobsOptions extends Omit<CheckOptions, 'onCorruption'> {
  readonly memberId: string;
  /** For messages: where the state lies. */
  readonly location: string;
  readonly state: ReplicaState;
  readonly quotaBytes: number;
  /** The memory budget of the index. */
  readonly indexBytes: number;
  /** See `MemoryBudget.heapBytes`. */
  readonly heapBytes?: number;
  readonly undeleteKeptMs: number;
  readonly otherCopies: FindOtherCopies;
  /** Absent if the state has no log. */
  readonly eraseLog?: EraseLog;
  readonly isLeader: () => boolean;
  readonly hasLeader: () => boolean;
  readonly commitIndex: () => number;
  readonly clusterCommitIndex: () => number;
  readonly submit: (body: CommandBody) => Promise<unknown>;
  /** Sends to one member, or to all others (N10). */
  readonly send: (data: Uint8Array, to?: string) => void;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** How other parts of a member report to its jobs. */
export interface MemberJobs {
  readonly comparison: Pick<StateComparison, 'receive' | 'applied'>;
  readonly space: Pick<SpaceKeeper, 'indexCause'>;
}

/** Creates the jobs, which run until the scheduler stops. */
export function addMemberJobs(
  scheduler: MaintenanceScheduler,
  options: MemberJobsOptions,
): MemberJobs {
  const { location, state } = options;
  const { damage } = state;
  const onCorruption = (error: StoreError): void => void damage.report(error);
  const onWhole = (): Promise<void> => {
    damage.passedScrub();
    return options.onWhole();
  };
  // A manual alarm is never cleared here, and costs no history.
  const automatic = (): Alarms =>
    automaticAlarms(state.current.alarms(), state.current.members().members);
  const alarms = new AlarmKeeper({ ...options, alarms: automatic });
  const onOutvoted = (what: string): void => onCorruption(corrupt(location, what));
  const comparison = new StateComparison({ ...options, alarms, onOutvoted });
  damage.onAlarm = () => comparison.markCorrupt();
  // Before the first write, if the start has found damage.
  damage.review();
  const checks = { ...options, onCorruption, onWhole };
  const meter = new FillMeter(state, options);
  const space = new SpaceKeeper({ ...options, alarms, meter });
  scheduler.add({
    ...space.jobs(),
    alarmCompaction: new AlarmCompactor({ ...options, meter, alarms: automatic }),
    // A comparison that a sole voter makes with itself would clear its alarm.
    comparison: { step: () => (damage.isSuspected ? damage.review() : comparison.step()) },
    release: new ReleaseJob({ ...options, meter }),
    overtake: new OvertakeJob({ ...options, meter, alarms: automatic }),
    verification: verificationJob(options),
    idleFlush: idleFlushJob(state),
    backlog: backlogJob(state, options.commitIndex),
    damageSearch: damageSearchJob(checks, () => damage.found !== undefined),
    receivedCheck: receivedCheckJob(checks),
    scrub: scrubJob(checks),
  });
  return { comparison, space };
}
