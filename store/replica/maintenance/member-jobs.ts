/**
 * The maintenance that only a cluster's member has: it compares its state with the others', checks
 * it, and enforces the quota. Corruption ends the member, and is recorded for its next start (S7).
 */
import { delay } from '../../../base/ports/clock';
import { automaticAlarms, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import type { StoreError } from '../../errors';
import { corrupt } from '../../mvcc';
import { AlarmCompactor } from './alarm-compactor';
import { AlarmKeeper } from './alarm-keeper';
import type { ReplicaState } from '../replica-state';
import {
  asCheck,
  receivedCheckJob,
  scrubJob,
  tableCheckJob,
  type CheckOptions,
} from './check-jobs';
import { RetentionKeeper } from './retention-keeper';
import type { MaintenanceScheduler } from './scheduler';
import { SpaceKeeper } from './space-keeper';
import { StateComparison } from './state-comparison';
import { backlogJob, countIndexJob, idleFlushJob } from './state-jobs';

/** The state, settings and callbacks of a member's jobs. */
export interface MemberJobsOptions extends Omit<CheckOptions, 'onCorruption'> {
  readonly memberId: string;
  /** For messages: where the state lies. */
  readonly location: string;
  readonly state: ReplicaState;
  readonly quotaBytes: number;
  readonly undeleteKeptMs: number;
  readonly freeBytes: () => Promise<number>;
  readonly isLeader: () => boolean;
  readonly commitIndex: () => number;
  readonly submit: (body: CommandBody) => Promise<unknown>;
  /** Sends to one member, or to all others (N10). */
  readonly send: (data: Uint8Array, to?: string) => void;
  /** Called on corruption, after it was recorded. */
  readonly onDamage: (error: StoreError) => void;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** How other parts of a member report to its jobs. */
export interface MemberJobs {
  readonly comparison: Pick<StateComparison, 'receive' | 'applied'>;
  /** Records corruption for the next start, and then notifies the owner. */
  readonly damaged: (error: StoreError) => void;
}

/** A failing disk may also hang, and the member must not serve corrupt data while it waits. */
const NOTE_TIMEOUT_MS = 1_000;

/** Creates the jobs, which run until the scheduler stops. */
export function addMemberJobs(
  scheduler: MaintenanceScheduler,
  options: MemberJobsOptions,
): MemberJobs {
  const { memberId, location, state, clock, onDamage } = options;
  const damaged = (error: StoreError): void => {
    const isNoted = new AbortController();
    const timeout = delay(clock, NOTE_TIMEOUT_MS, isNoted.signal);
    void Promise.race([state.markIfCorrupt(error), timeout]).then(() => {
      isNoted.abort();
      onDamage(error);
    });
  };
  // A sole voter keeps running so that its data can be salvaged, but any read may be stale.
  const onCorruption = (error: StoreError): void => {
    const { voters } = state.current.applied().confState;
    if (voters.length === 1 && voters[0] === memberId) comparison.markCorrupt();
    damaged(error);
  };
  // A manual alarm is never cleared here, and costs no history.
  const automatic = (): Alarms =>
    automaticAlarms(state.current.alarms(), state.current.members().members);
  const alarms = new AlarmKeeper({ ...options, alarms: automatic });
  const onOutvoted = (what: string): void => damaged(corrupt(location, what));
  const comparison = new StateComparison({ ...options, alarms, onOutvoted });
  scheduler.add({
    ...new SpaceKeeper({ ...options, alarms }).jobs(),
    alarmCompaction: new AlarmCompactor({ ...options, alarms: automatic }),
    comparison,
    retention: new RetentionKeeper(options),
    idleFlush: idleFlushJob(state, damaged),
    backlog: backlogJob(state, options.commitIndex),
    countIndex: asCheck(countIndexJob(state), { ...options, onCorruption }),
    tableCheck: tableCheckJob({ ...options, onCorruption }),
    receivedCheck: receivedCheckJob({ ...options, onCorruption }),
    scrub: scrubJob({ ...options, onCorruption }),
  });
  return { comparison, damaged };
}
